/** From a user's file to a founded swarm: drafts, the kind of data, genotypes, wide tables and raw series. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { parse } from 'yaml'
import { data } from '../../../../src/cli/models/data.ts'
import {
  openFounderData,
  requireRoomForColumns,
  withKindOfData,
} from '../../../../src/daemon/learner/founder-data.ts'
import { dataSettings } from '../../../../src/data/data-settings.ts'
import { decodeSummary } from '../../../../src/data/decode-facts.ts'
import { combineSummaries, emptySummary, encodeSummary } from '../../../../src/data/shared-facts.ts'
import { openNewData } from '../../../../src/data/unlabelled-data.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { formatSwarmDescription, formatSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { floatArray, greyPicture } from '../../data/private-files.ts'
import { type Files, readSaved, rowsIn, save } from '../../data/saved-files.ts'
import { lines } from '../../data/tables/table-forms.ts'

const times = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i))
const ownSwarm = (...set: string[]) => newSwarm(['task.data=own', ...set])

async function draftOf(files: Files, ...set: string[]): Promise<string> {
  let draft = ''
  await data({ path: await save(files), set, draft: true, json: false }, (text) => {
    draft = text
  })
  return draft
}

test('a draft names no class, category or numeric column that fewer than 10 patients have', async () => {
  const rows = [
    ...times(20, (i) => `p${i},${i},,east,c${i % 2}`),
    ...times(27, (i) => `q${i % 9},5,77,rare-ward,rare-class`),
    ...times(12, () => ',5,77,rare-ward,rare-class'),
  ]
  const draft = await draftOf(
    { 'a.csv': lines('patient,age,rare-dose,ward,outcome', rows) },
    'target=outcome',
    'group=patient',
  )
  const { classes, levels, scales } = parse(draft).data
  assert.deepEqual([classes, levels, Object.keys(scales)], [['c0', 'c1'], { ward: ['east'] }, ['age']])
  assert.match(draft, /fewer than 10 values of "patient" are left out, as some are here/)
  assert.doesNotMatch(draft, /rare/)
})

test('a draft counts the patients of pictures, and the samples of arrays', async () => {
  const picture = await greyPicture(200)
  const names = [...times(20, (i) => `c${i % 2}/p${i}/1.png`), ...times(12, (i) => `rare/q/${i}.png`)]
  const pictures = await draftOf(Object.fromEntries(names.map((name) => [name, picture])), 'group=folder')
  assert.deepEqual(parse(pictures).data.classes, ['c0', 'c1'])
  const labels = times(29, (i) => Math.floor(i / 10))
  const arrays = await draftOf({
    'x.npy': floatArray([29, 1], labels),
    'label.npy': floatArray([29], labels),
  })
  assert.deepEqual(parse(arrays).data.classes, ['0', '1'])
})

test('genotypes stay apart in a draft and in a new swarm, and a stored swarm keeps its settings', async () => {
  const pick = (i: number, ...values: string[]) => values[i % values.length]
  const rows = times(
    60,
    (i) =>
      `${pick(i, 'AA', 'Aa', 'aa')},${pick(i, 'AA', 'Aa', 'BB', 'bb')},${pick(i, 'yes', 'Yes', 'no')},c${i % 2}`,
  )
  const files = { 'a.csv': lines('one,two,smoker,outcome', rows) }
  const { exact, levels } = parse(await draftOf(files, 'target=outcome')).data
  assert.deepEqual(
    [exact, levels.one, levels.smoker],
    [
      ['one', 'two'],
      ['AA', 'Aa', 'aa'],
      ['no', 'yes'],
    ],
  )

  const [swarm, path] = [ownSwarm('model=table', 'data.target=outcome'), await save(files)]
  const exactAfter = async (stored?: string) => {
    const { own, samples } = await openFounderData(swarm, path, stored)
    await own.close()
    return samples.exact
  }
  assert.deepEqual(await exactAfter(), exact)
  assert.equal(await exactAfter(formatSwarmDescription(swarm.settings)), undefined)
  assert.deepEqual(await exactAfter(JSON.stringify({ data: { exact } })), exact)
})

test('the model or the files imply the kind of data, unless the stated kind can be read', async () => {
  assert.deepEqual(
    ['table:hidden=4', 'gpt', 'mlp'].map((model) => ownSwarm(`model=${model}`).settings.data.kind),
    ['table', 'text', 'images'],
  )
  const table = { 'a.csv': lines('age,label', '1,a', '2,b') }
  const arrays = { 'x.npy': floatArray([2, 1], [1, 2]), 'label.npy': floatArray([2], [0, 1]) }
  for (const [set, files, kind, normalise] of [
    [['model=mlp'], table, 'table', 'all'],
    [['model=table', 'data.kind=images'], table, 'table', 'all'],
    [['model=gpt', 'data.kind=images'], { 'a.txt': 'Some prose.' }, 'text', 'all'],
    [['model=mlp'], arrays, 'arrays', 'arrays'],
    [['model=table'], arrays, 'arrays', 'arrays'],
    [['model=own.onnx'], arrays, 'arrays', 'numbers'],
    [['model=cnn'], table, 'images', 'all'],
    [['model=table'], { ...table, 'plot.png': await greyPicture(1) }, 'table', 'numbers'],
  ] as const) {
    const { settings } = await withKindOfData(ownSwarm(...set), await save(files))
    assert.deepEqual([settings.data.kind, settings.data.normalise], [kind, normalise], `${set}`)
  }
})

test('20,000 gene columns fit into the signed settings and into a summary, and 30,000 are refused', () => {
  const { settings } = ownSwarm('model=table')
  const genes = (count: number) => {
    const inputs = times(count, (i) => `ENSG${`${i}`.padStart(11, '0')}`)
    const numbers = new Map(
      inputs.map((name, i) => [name, { mean: 8 + Math.sin(i), deviation: 1 + Math.cos(i) / 3 }]),
    )
    return [
      { ...settings, data: { ...settings.data, inputs } },
      { ...emptySummary, numbers },
    ] as const
  }
  const [wide, summary] = genes(20_000)
  requireRoomForColumns(wide, summary)
  const received = decodeSummary(encodeSummary(summary)) ?? assert.fail()
  assert.deepEqual(combineSummaries([received], 0), combineSummaries([summary], 0))
  assert.throws(
    () => requireRoomForColumns(...genes(30_000)),
    /SWARM_BAD_VALUE.*30000 columns.*signed settings/,
  )
  assert.throws(() => requireRoomForColumns(settings, genes(25_000)[1]), /SWARM_BAD_VALUE.*means/)
})

test('too many classes are not blamed on the columns', () => {
  const { settings } = ownSwarm('model=table')
  const classes = times(24_000, (i) => `the species number ${i}`)
  assert.throws(
    () =>
      requireRoomForColumns(
        { ...settings, data: { ...settings.data, inputs: ['a', 'b'], classes } },
        undefined,
      ),
    /SWARM_BAD_VALUE: data\.classes is 24000 classes of "label".* Shorten their names/,
  )
})

test('medoid data --swarm refuses a table whose names do not fit', async () => {
  const names = times(2200, (i) => `${i}`.padStart(250, 'g'))
  const path = await save({
    'data/a.csv': lines(
      `${names},label`,
      times(4, (row) => `${names.map(() => row)},c${row % 2}`),
    ),
  })
  const swarm = join(path, 'swarm.yaml')
  await writeFile(swarm, formatSwarmFile(ownSwarm('model=table').settings))
  let report = ''
  const print = (text: string) => {
    report = text
  }
  await assert.rejects(data({ path: join(path, 'data'), swarm, set: [], json: false }, print), {
    code: 'DAEMON_UNFIT_DATA',
  })
  assert.match(report, /error: SWARM_BAD_VALUE.*2200 columns/)
})

test('arrays are scaled by feature or channel only with data.normalise: arrays, and raw ones get a warning', async () => {
  const files = { 'x.npy': floatArray([2, 2], [500, 1, 700, 3]), 'label.npy': floatArray([2], [10, 30]) }
  const settings = { kind: 'arrays', target: 'label', predict: 'number' } as const
  const scaled = await readSaved(files, { ...settings, normalise: 'arrays' })
  assert.deepEqual(
    [scaled.train, scaled.said],
    [
      [
        [-1, -1, -1],
        [1, 1, 1],
      ],
      '',
    ],
  )
  for (const normalise of ['numbers', 'all'] as const) {
    const { train, said } = await readSaved(files, { ...settings, normalise })
    assert.deepEqual(train, [
      [500, 1, 10],
      [700, 3, 30],
    ])
    assert.match(said, /"x" has values from 1 to 700, and is not scaled/)
  }
  for (const [shape, values, expected] of [
    [
      [1, 2, 4],
      [0, 0, 2, 2, 10, 30, 10, 30],
      [-1, -1, 1, 1, -1, 1, -1, 1],
    ],
    [
      [1, 4, 2],
      [0, 10, 0, 30, 2, 10, 2, 30],
      [-1, -1, -1, 1, 1, -1, 1, 1],
    ],
  ] as const) {
    const { train } = await readSaved(
      { 'x.npy': floatArray(shape, values), 'label.npy': floatArray([1], [5]) },
      { ...settings, normalise: 'arrays' },
    )
    assert.deepEqual(train, [[...expected, 0]])
  }
  const normaliseOf = (...set: string[]) => ownSwarm('data.kind=arrays', ...set).settings.data.normalise
  assert.deepEqual(
    [normaliseOf(), normaliseOf('model=own.onnx'), normaliseOf('privacy.epsilon=3')],
    ['arrays', 'numbers', 'numbers'],
  )
})

test('one or two new rows of known words need no header', async () => {
  const settings = dataSettings.parse({ kind: 'table', target: 3, classes: ['ill', 'well'] })
  const facts = {
    ...emptySummary,
    terms: new Map([
      ['1', ['high', 'low']],
      ['2', ['big', 'small']],
    ]),
  }
  for (const [text, expected] of [
    [
      'low,small\nhigh,big\n',
      [
        [2, 2],
        [1, 1],
      ],
    ],
    ['Low,new\n', [[2, 0]]],
  ] as const) {
    const rows = []
    for await (const { samples } of openNewData(
      { settings, facts },
      await save({ 'new.csv': text }),
      assert.fail,
    ))
      rows.push(...(await rowsIn(samples)))
    assert.deepEqual(rows, expected)
  }
})
