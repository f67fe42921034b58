import assert from 'node:assert/strict'
import { test } from 'node:test'
import { drawBars, drawDots, drawHeatmap, drawLines } from '../../../src/results/plots/charts.ts'

const x = [10, 20, 30]

/** The texts of a chart, in the order of the file. */
const textsOf = (svg: string) => [...svg.matchAll(/<text[^>]*>([^<]*)<\/text>/g)].map(([, text]) => text)

/** The vertical coordinates of each line in a chart. */
const linesIn = (svg: string) =>
  [...svg.matchAll(/aria-roledescription="line mark" d="([^"]*)"/g)].map(([, path = '']) =>
    [...path.matchAll(/,(-?[\d.]+)/g)].map(([, y]) => Number(y)),
  )

test('the same data give the same file', async () => {
  const draw = () =>
    drawLines({
      title: 'accuracy',
      x: { title: 'step' },
      y: { title: 'accuracy', range: [0, 1] },
      panels: [
        { title: 'nobody attacks', series: [{ name: 'median', x, seeds: [[0.1, 0.2, 0.3]] }] },
        { title: 'ipm', series: [{ name: 'median', x, seeds: [[0.1, 0.1, 0.1]] }] },
      ],
    })
  const svg = await draw()
  assert.ok((await draw()) === svg, 'the second drawing differs')
  for (const text of ['accuracy', 'step', 'nobody attacks', 'ipm'])
    assert.ok(textsOf(svg).includes(text), text)
})

test('a line shows the mean over seeds, and ends at the first point that a seed lacks', async () => {
  const svg = await drawLines({
    title: 'loss',
    x: { title: 'step' },
    y: { title: 'loss', range: [0, 3] },
    panels: [
      {
        title: '',
        series: [
          {
            name: 'a',
            x,
            seeds: [
              [0, 1, 2],
              [2, 1, null],
            ],
            marks: [{ x: 30, text: 'diverged' }],
          },
          { name: 'b', x, seeds: [[1, 1, 1]] },
        ],
      },
    ],
  })
  // The plot is 300 high, so the value 1 is at 200.
  assert.deepEqual(linesIn(svg), [
    [200, 200],
    [200, 200, 200],
  ])
  assert.ok(textsOf(svg).includes('diverged'))
})

test('on a logarithmic axis, the value 0 is below the chart', async () => {
  const svg = await drawLines({
    title: 'distance',
    x: { title: 'step' },
    y: { title: 'distance', scale: 'log' },
    panels: [{ title: '', series: [{ name: 'a', x, seeds: [[1, 0.01, 0]] }] }],
  })
  const [line = []] = linesIn(svg)
  assert.equal(line.length, 3)
  assert.ok(line.every(Number.isFinite) && Number(line[2]) > 300, `${line}`)
})

test('a heatmap shows the text of each cell, its note, and the reason for missing values', async () => {
  const svg = await drawHeatmap({
    title: 'worst accuracy',
    rows: { title: 'rule', labels: ['median', 'krum'] },
    columns: { title: 'f', labels: ['1', '2'] },
    cells: [
      [
        { value: 0, text: '0.000', note: 'alie' },
        { value: 1, text: '1.000' },
      ],
      [{ text: 'refused', reason: 'n is too small' }, null],
    ],
  })
  const texts = textsOf(svg)
  for (const text of [
    '0.000',
    'alie',
    '1.000',
    'refused',
    '\u2013',
    'median',
    'krum',
    'Refused: n is too small.',
  ])
    assert.ok(texts.includes(text), text)
  const fills = [...svg.matchAll(/aria-roledescription="rect mark"[^>]*fill="([^"]*)"/g)].map(
    ([, fill]) => fill,
  )
  assert.equal(new Set(fills).size, 3, 'least, greatest, and no value')
})

test('the length of a bar is proportional to its value, which is printed at its end', async () => {
  const svg = await drawBars({
    title: 'traffic',
    value: { title: 'MB' },
    series: ['mean', 'most'],
    groups: [
      { label: 'a', values: [1, 2] },
      { label: 'b', values: [null, 4] },
    ],
  })
  const lengths = [...svg.matchAll(/aria-roledescription="bar" d="M0,[\d.]+h([\d.]+)/g)].map(([, length]) =>
    Number(length),
  )
  assert.deepEqual(lengths, [120, 240, 480])
  for (const text of ['1', '2', '4', 'a', 'b', 'mean', 'most']) assert.ok(textsOf(svg).includes(text), text)
})

test('dots of one group have separate lanes', async () => {
  const svg = await drawDots({
    title: 'error',
    value: { title: 'error', scale: 'log' },
    series: ['ipm', 'alie'],
    groups: [{ label: 'a', reference: 0.1, values: [0.2, 0.2], notes: ['', 'diverged'] }],
  })
  const places = [...svg.matchAll(/aria-roledescription="circle"[^>]*transform="translate\(([^)]*)\)"/g)]
  assert.equal(new Set(places.map(([, place]) => place)).size, 2)
  assert.ok(textsOf(svg).includes('diverged'))
})
