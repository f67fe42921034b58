import assert from 'node:assert/strict'
import { test } from 'node:test'
import { differencesFromFacts } from '../../../../src/data/compare-facts.ts'
import { combineSummaries } from '../../../../src/data/shared-facts.ts'
import { openNewData } from '../../../../src/data/unlabelled-data.ts'
import { readSaved, rowsIn, type Settings, save, tableSettings } from '../saved-files.ts'

const tableOf = (cells: readonly string[], name = 'x') => ({
  'a.csv': `${name};y;outcome\n${cells.map((cell, i) => `${cell};${i % 3};${i % 2}`).join('\n')}`,
})

/** Returns what becomes of a column: its numbers, its categories, or undefined if it is left out. */
async function column(cells: readonly string[], settings: Settings = {}, name = 'x') {
  const { facts, train, said } = await readSaved(tableOf(cells, name), settings)
  const place = [...facts.numbers.keys()].indexOf(name)
  return { values: place === -1 ? facts.terms.get(name) : train.map((row) => row[place]), said }
}

const twelve = Array.from({ length: 12 }, (_, i) => 40 + i)
const thrice = (cells: readonly string[]) => [...cells, ...cells, ...cells]

test('numbers with one unit are numbers, and the unit is named', async () => {
  for (const [cells, values] of [
    [
      ['12 mg', '5mg', '2,5 MG', '12'],
      [12, 5, 2.5, 12],
    ],
    [
      ['45%', '7 %'],
      [45, 7],
    ],
    [
      ['$12', '$1,200.50', '-$3'],
      [12, 1200.5, -3],
    ],
    [
      ['1 year', '45y', '3 yrs'],
      [1, 45, 3],
    ],
    [
      ['50 µg/dL', '<5 ug/dl'],
      [50, 5],
    ],
    [
      ['37,5 °C', '38°C'],
      [37.5, 38],
    ],
    [
      ['90 mL/min/1.73m2', '60 ml/min/1.73 m²'],
      [90, 60],
    ],
    [
      ['72/min', '80 /min'],
      [72, 80],
    ],
  ] as const) {
    const found = await column(cells)
    assert.deepEqual(found.values, values)
    assert.match(found.said, /^"x" has \d values with a bound or a unit[^\n]*$/)
  }
})

test('numbers in different units are never compared', async () => {
  for (const other of ['1 g', '€3', '6 months']) {
    const cells = [...twelve.map((dose) => `${dose} mg`), other]
    const { values, said } = await column(cells)
    assert.equal(values, undefined)
    assert.match(said, /"x" is left out: it has numbers in different units \("40 mg", .*data\.categories/)
    const { data } = await readSaved(tableOf(cells), { inputs: ['x'] })
    assert.match(`${data.train.findings?.find(({ level }) => level === 'error')?.text}`, /different units/)
  }
  const { values, said } = await column(thrice(['500 mg', '1 g']))
  assert.deepEqual(values, ['1 g', '500 mg'])
  assert.match(said, /"x" counts as categories/)
})

test('measurements that are no numbers do not become categories in silence', async () => {
  for (const [write, expected] of [
    [(value: number) => `${80 + value}/${value}`, /two numbers in a cell \("120\/40"/],
    [(value: number) => `9:${value}`, /two numbers in a cell/],
    [(value: number) => `${value} pack-years`, /numbers with a text after them \("40 pack-years"/],
  ] as const) {
    const [many, few] = [await column(thrice(twelve.map(write))), await column(thrice([40, 41].map(write)))]
    assert.deepEqual([many.values, few.values], [undefined, [write(40), write(41)]])
    for (const { said } of [many, few]) assert.match(said, expected)
    assert.equal((await column(twelve.map(write), { categories: ['x'] })).said, '')
  }
})

test('stages, answers and grades are categories although most are numbers', async () => {
  for (const cells of [
    ['1', '2', '1', '2', '3', '4a', '4b'],
    ['1', '2', '3', '4S'],
    ['true', 'false', 'false', 'former'],
    ['<5', '5', '5', '>5'],
    ['0', '1', '1+', '2+', '0'],
  ])
    assert.deepEqual((await column(thrice(cells))).values, [...new Set(cells)].sort())
  for (const [cells, values] of [
    [
      ['0', '1', '2', '3+'],
      [0, 1, 2, 3],
    ],
    [
      ['<5', '5', '12', '30'],
      [5, 5, 12, 30],
    ],
    [
      ['true', 'false', 'unknown'],
      [1, 0, 0],
    ],
    [
      ['1', '2', '3', 'refused'],
      [1, 2, 3, 0],
    ],
    [
      [...twelve.map(String), '4o'],
      [...twelve, 0],
    ],
  ] as const)
    assert.deepEqual((await column(cells)).values, values)
})

test('data.exact keeps genotypes apart: in a file, between members and in predict', async () => {
  const genotypes = ['AA', 'Aa', 'aa']
  assert.match((await column(genotypes)).said, /"AA" = "Aa" = "aa".*data\.exact/)
  const settings = tableSettings({ exact: ['x'], inputs: ['x'] })
  const sites = await Promise.all(
    [genotypes, genotypes, ['AA', 'aA']].map((cells) => readSaved(tableOf(cells), settings)),
  )
  const facts = combineSummaries(
    sites.map(({ data }) => data.summary),
    1,
    settings,
  )
  assert.deepEqual(facts.terms.get('x'), genotypes)
  assert.match(`${sites.map(({ data }) => differencesFromFacts(data, facts, settings))}`, /categories "aA"/)
  const read = []
  for await (const { samples } of openNewData(
    { settings, facts },
    await save(tableOf(['aa', 'aA', 'Aa'])),
    assert.fail,
  ))
    read.push(...(await rowsIn(samples)))
  assert.deepEqual(read, [[3], [0], [2]])
  const { classes } = await readSaved(tableOf(genotypes), { target: 'x', exact: ['x'] })
  assert.deepEqual(classes, { AA: 1, Aa: 1, aa: 1 })
})

test('dates are left out in every form, and codes that only look like dates are kept', async () => {
  for (const cells of [
    ['10-26-26', '01-02-25'],
    ['12-Mar-21', '3-Apr-21'],
    ['2021-03', '2021-04'],
    ['3/12/2021 9:30 AM', '12/31/2021 1:00 PM'],
    ['12MAR2021:09:30:00', '01APR2021:10:00:00'],
    ['March 3rd, 2021', '1st April 2021'],
  ])
    assert.match((await column(cells)).said, /^"x" is left out: it has dates/)
  const codes = ['10-26-26', '14-35-14', '17-17-17', '20-20', 'Urea']
  assert.deepEqual(await column(codes), { values: codes, said: '' })
})

test("a spreadsheet's serial dates are left out like other dates, or reported if only their values tell", async () => {
  const serials = ['45292', '45301', '44927']
  for (const [name, cells] of [
    ['visitDate', serials],
    ['Geburtsdatum', ['21916', '30012']],
    ['date of visit', ['20240101', '20231224']],
  ] as const) {
    const { values, said } = await column(cells, {}, name)
    assert.equal(values, undefined)
    assert.match(said, /is left out: it has dates that are written as numbers.*data\.inputs/)
    assert.equal((await column(cells, { inputs: [name] }, name)).said, '')
  }
  const { values, said } = await column(serials, {}, 'seen')
  assert.deepEqual(values, serials.map(Number))
  assert.match(said, /"seen" is an input, but may have dates/)
  assert.equal((await column(['12', '45292', '700'], {}, 'days to date')).said, '')
})

test('predict reads thousands marks, and warns of different units', async () => {
  const { facts } = await readSaved(tableOf(['1200', '950']))
  for (const [cells, warning] of [
    [['1,200.5', '950'], /^$/],
    [['1.200,5', '950'], /^$/],
    [['1 200,5', '950'], /^$/],
    [['1200.5 mg', '950 g'], /different units .*"1200.5 mg", "950 g"/],
  ] as const) {
    const parts = openNewData({ settings: tableSettings(), facts }, await save(tableOf(cells)), assert.fail)
    const { value } = await parts.next()
    assert.deepEqual(value && (await rowsIn(value.samples)).map(([x]) => x), [1200.5, 950])
    assert.match(`${value?.warnings}`, warning)
    await parts.return()
  }
})

test('numbers that may be codes are named, and stay numbers', async () => {
  const ages = twelve.map(String)
  for (const [cells, expected] of [
    [[...ages, '-999', '999'], /^"x" has -999 and 999, and its other numbers lie between 40 and 51/],
    [['0', '1', '2', '-9'], /^"x" has -9,/],
    [['20', '55', '80', '99'], /^$/],
    [['04103', '10115'], /leading zeros \("04103"\).*data\.categories/],
  ] as const) {
    const { values, said } = await column(cells)
    assert.deepEqual(values, cells.map(Number))
    assert.match(said, expected)
  }
  assert.deepEqual((await column([...ages, '60 H', '12 L'])).values, [...twelve, 60, 12])
  assert.match((await column([...ages, '1e39'])).said, /not a number in 1 of 13 .*"1e39"/)
})

test('values that probably mean the same, garbled letters and nested fields are named', async () => {
  for (const [cells, expected] of [
    [['non-smoker', 'non smoker', 'smoker'], /similar values .*: "non-smoker" and "non smoker"\. /],
    [['benin', 'bénin'], /"benin" and "bénin"/],
    [['ill', "b'ill'"], /"ill" and "b'ill'"/],
    [['yes', 'no', 'Y', 'WAHR'], /"yes" and "Y" and "WAHR"/],
    [['bÃ©nin', 'malin'], /garbled letters.*"bÃ©nin"/],
    [['Gr\ufffdn', 'rot'], /garbled letters/],
    [['{crp: 1}', '{crp: 2}'], /several fields in a cell/],
    [['A+', 'A-', 'A', 'T1', 'N1'], /^$/],
  ] as const)
    assert.match((await column(cells)).said, expected)
  const { classes, said } = await readSaved(tableOf(['1', '1.000000000000000000e+00', '+1', '0']), {
    target: 'x',
  })
  assert.deepEqual(classes, { 0: 1, 1: 2, '+1': 1 })
  assert.match(said, /"1" and "\+1".*data\.merge/)
})

test('a column may have 1,000 categories, and 10 that never repeat', async () => {
  const wards = (length: number) => Array.from({ length }, (_, i) => `ward_${i}`)
  assert.equal((await column(thrice(wards(1000)))).values?.length, 1000)
  assert.equal((await column(thrice(wards(1001)))).values, undefined)
  assert.equal((await column(wards(10))).values?.length, 10)
  assert.equal((await column(wards(11))).values, undefined)
})
