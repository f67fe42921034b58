import assert from 'node:assert/strict'
import { test } from 'node:test'
import { differencesFromFacts } from '../../../../src/data/compare-facts.ts'
import { combineSummaries } from '../../../../src/data/shared-facts.ts'
import { openNewData } from '../../../../src/data/unlabelled-data.ts'
import { readSaved, rowsIn, type Settings, save, tableSettings } from '../saved-files.ts'

/** A table whose column x has these cells, and whose classes alternate. */
const withCells = (cells: readonly string[], separator = ';', other = '1') => ({
  'a.csv': [['x', 'y', 'outcome'], ...cells.map((cell, i) => [`"${cell}"`, other, i % 2 ? 'a' : 'b'])]
    .map((row) => row.join(separator))
    .join('\n'),
})
const valuesOf = async (files: Record<string, string>, settings: Settings = {}) =>
  (await readSaved(files, { inputs: ['x'], ...settings })).train.map(([x]) => x)
const withClasses = (labels: readonly string[]) => ({
  'a.csv': `x,outcome\n${labels.map((label, i) => `${i},${label}`).join('\n')}`,
})

test('numbers are read in the forms that people write', async () => {
  const forms = {
    '1,234.5': 1234.5,
    '1.234,5': 1234.5,
    '1\u00a0234,5': 1234.5,
    "1'234.5": 1234.5,
    '1,234,567': 1234567,
    '1.234.567': 1234567,
    '12,34,567': 1234567,
    '1,5e-06': 1.5e-6,
    '0,125': 0.125,
    '−3': -3,
    '(3.5)': -3.5,
    '3-': -3,
    '１２．５': 12.5,
    '<5': 5,
    '> 89': 89,
    '≤0,5': 0.5,
    '90+': 90,
    '12 %': 12,
    $7: 7,
    True: 1,
    false: 0,
  }
  for (const separator of [',', ';', '\t', '|'])
    assert.deepEqual(await valuesOf(withCells(Object.keys(forms), separator)), Object.values(forms))
})

test('3.900 is decided by its column, its file, its separator or the setting', async () => {
  assert.deepEqual(await valuesOf(withCells(['3.900', '4.25'])), [3.9, 4.25])
  assert.deepEqual(await valuesOf(withCells(['3.900', '1.204,5'])), [3900, 1204.5])
  assert.deepEqual(await valuesOf(withCells(['3.900', '870'], ';', '2,5')), [3900, 870])
  assert.deepEqual(await valuesOf(withCells(['3,900', '870'], ';', '2.5')), [3900, 870])
  assert.deepEqual(await valuesOf(withCells(['3.900', '870'], ','), { decimal: 'comma' }), [3.9, 870])
  assert.deepEqual(await valuesOf(withCells(['3,900', '870'], ',')), [3900, 870])
  assert.deepEqual(await valuesOf(withCells(['3.900', '870']), { decimal: 'comma' }), [3900, 870])
  assert.deepEqual(await valuesOf(withCells(['3.900', '870']), { decimal: 'point' }), [3.9, 870])
  const late = await valuesOf(withCells([...new Array(1100).fill('3.900'), '2,5']))
  assert.deepEqual([late[0], late.at(-1)], [3900, 2.5])
})

test('3.900 is asked for where nothing decides it', async () => {
  for (const files of [
    withCells(['3.900', '4.100']),
    withCells(['3,900', '870']),
    withCells(['3.900', '870'], '\t'),
  ])
    await assert.rejects(valuesOf(files), {
      code: 'DATA_AMBIGUOUS_NUMBER',
      message: /3[.,]900 .*"x".*data\.decimal/,
    })
})

test('a column that is mostly numbers stays numbers, and its other values are named', async () => {
  const ages = Array.from({ length: 12 }, (_, i) => `${40 + i}`)
  for (const [odd, times, expected] of [
    ['.', 4, /"x" is missing in 4 of 16/],
    ['-', 4, /"x" is missing in 4 of 16/],
    ['None', 4, /"x" is missing in 4 of 16/],
    ['>89', 20, /"x" has 20 values with a bound or a unit \(">89"\)/],
    ['not measured', 20, /"x" is not a number in 20 of 32 training rows \("not measured"\)/],
    ['1e999', 1, /"x" is not a number in 1 of 13/],
  ] as const) {
    const { facts, said } = await readSaved(withCells([...ages, ...new Array(times).fill(odd)]))
    assert.ok(facts.numbers.has('x'), odd)
    assert.match(said, expected)
    assert.match(said, /"y" is 1 in every row/)
  }
  assert.deepEqual((await readSaved(withCells(['<30', '>60', '30-60', '<30']))).facts.terms.get('x'), [
    '30-60',
    '<30',
    '>60',
  ])
})

test('dates are no categories, so that they reach no other member', async () => {
  const dates = Array.from({ length: 40 }, (_, i) => `0${1 + (i % 5)}.03.1970`)
  const { facts, said } = await readSaved(withCells(dates))
  assert.deepEqual([...facts.terms.keys()], ['outcome'])
  assert.match(said, /"x" is left out: it has dates/)
})

test('the spellings of a class count as one, under the most frequent', async () => {
  const { classes, said } = await readSaved(
    withClasses(['yes', 'Yes', 'Yes', 'YES.', 'Ｙｅｓ', 'bénin', 'be\u0301nin', 'in  situ', 'in situ\0\0']),
  )
  assert.deepEqual(classes, { Yes: 5, bénin: 2, 'in situ': 2 })
  assert.match(said, /several spellings .* "yes" = "Yes" = "YES\."/)
  assert.deepEqual((await readSaved(withClasses(['1', '1.0', '0.0', '10', '010']))).classes, {
    0: 1,
    1: 2,
    10: 1,
    '010': 1,
  })
})

test("a swarm's classes decide the spelling, and keep apart what they list apart", async () => {
  assert.deepEqual((await readSaved(withClasses(['YES', 'no']), { classes: ['Yes', 'No'] })).classes, {
    Yes: 1,
    No: 1,
  })
  const { classes, said } = await readSaved(withClasses(['a', 'A']), { classes: ['A', 'a'] })
  assert.deepEqual([classes, said], [{ A: 1, a: 1 }, ''])
})

test('None and a dash are classes or missing values, as the other values show', async () => {
  const classesOf = async (labels: string[], settings?: Settings) =>
    Object.keys((await readSaved(withClasses(labels), settings)).classes)
  assert.deepEqual(await classesOf(['None', 'Mild', 'Severe']), ['None', 'Mild', 'Severe'])
  assert.deepEqual(await classesOf(['None', '1', '2']), ['1', '2', 'None'])
  assert.deepEqual(await classesOf(['+', '-']), ['+', '-'])
  assert.deepEqual(await classesOf(['yes', 'no', '-', 'NA']), ['yes', 'no'])
  assert.deepEqual(await classesOf(['EU', 'NA'], { classes: ['EU', 'NA'] }), ['EU', 'NA'])
  const { classes, said } = await readSaved(withClasses(['None', '0', '1']))
  assert.deepEqual(classes, { 0: 1, 1: 1 })
  assert.match(said, /"None" counts as a missing value.*data\.classes/)
})

test('predict reads new rows as training did, and names the values that it cannot use', async () => {
  const { facts } = await readSaved({ 'a.csv': 'crp,ward,outcome\n1.5,east,a\n2,Süd,b\n' })
  const path = await save({
    'new.csv': 'Export\nID;WARD;CRP\n007;EAST;1.234,5\n1.000;su\u0308d;high\n9;north;\n',
  })
  const results = []
  for await (const { samples, nameOf, warnings } of openNewData(
    { settings: tableSettings(), facts },
    path,
    assert.fail,
    { id: 'id' },
  ))
    results.push({ rows: await rowsIn(samples), ids: [0, 1, 2].map(nameOf), said: warnings?.join('\n') })
  assert.deepEqual(
    results.map(({ rows, ids }) => [rows, ids]),
    [
      [
        [
          [1234.5, 2],
          [0, 1],
          [0, 0],
        ],
        ['007', '1.000', '9'],
      ],
    ],
  )
  for (const expected of [
    /"crp" is missing in 1 row/,
    /"crp" is not a number in 1 row .*"high"/,
    /"ward" .* does not know in 1 row .*"north"/,
  ])
    assert.match(`${results[0]?.said}`, expected)
})

test('members agree across spellings, and each learns where its data differ', async () => {
  const site = (rows: string) =>
    readSaved({ 'a.csv': `crp,ward,extra,outcome\n${rows}` }, { inputs: ['crp', 'ward'] })
  const sites = await Promise.all([
    site('1,East,0,a\n3,attic,0,b\n'),
    site('1,east,0,a\n3,east,0,c\n'),
    site('100,east,0,a\n300,EAST,0,C\n'),
    site('?,West,0,a\n?,west,0,b\n'),
  ])
  const facts = combineSummaries(
    sites.map(({ data }) => data.summary),
    1,
    {},
  )
  assert.deepEqual(facts.terms.get('ward'), ['east'])
  assert.deepEqual(facts.numbers.get('crp'), { mean: 2, deviation: 1 })
  const settings = tableSettings({ inputs: ['crp', 'ward'], classes: ['a', 'b'] })
  const [founder, , third] = sites.map(({ data }) => differencesFromFacts(data, facts, settings).join('\n'))
  assert.match(`${founder}`, /classes "C", which the swarm does not have.*data\.classes/)
  assert.match(`${founder}`, /does not learn from the columns "extra"/)
  assert.match(`${founder}`, /does not know the categories "attic" of "ward"/)
  assert.match(`${third}`, /"crp" has the mean 200 here, and 2 in the swarm/)
  assert.doesNotMatch(`${third}`, /categories/)
})

test('another column does not make 1.025 a thousand times as large in a comma-separated file', async () => {
  const beside = (other: string) => withCells(['1.005', '1.025'], ',', other)
  for (const other of ['192.168.100.101', '12.345.100'])
    assert.deepEqual(await valuesOf(beside(other)), [1.005, 1.025])
  await assert.rejects(valuesOf(beside('"1,2"')), { code: 'DATA_AMBIGUOUS_NUMBER' })
  assert.deepEqual(await valuesOf(beside('"1,2"'), { decimal: 'point' }), [1.005, 1.025])
  assert.deepEqual(await valuesOf(withCells(['950', '1.005'], ',', '"1,2"')), [950, 1005])
})

test('classes such as 2.1 and 2.10 are not joined in silence', async () => {
  assert.match((await readSaved(withClasses(['2.1', '2.10', '3']))).said, /"2\.1" = "2\.10"/)
})

test('predict warns if a short file makes 2,125 a thousand times as large as in training', async () => {
  const { facts } = await readSaved({ 'a.csv': 'x,outcome\n"2,5",a\n"1,75",b\n' })
  const path = await save({ 'new.csv': 'x,note\n"2,125",\n"2,375",\n' })
  const said = []
  for await (const { samples, warnings } of openNewData(
    { settings: tableSettings({ normalise: 'numbers' }), facts },
    path,
    assert.fail,
  )) {
    await rowsIn(samples)
    said.push(...(warnings ?? []))
  }
  assert.match(said.join(), /"x" is far from its mean of 2\.125 in 2 rows.*2125.*data\.decimal/)
})
