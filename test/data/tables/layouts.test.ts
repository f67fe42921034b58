import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { test } from 'node:test'
import { guessKind } from '../../../src/data/open-data.ts'
import { openNewData } from '../../../src/data/unlabelled-data.ts'
import { type Files, readSaved, rowsIn, save, tableSettings } from '../saved-files.ts'

const header = 'age,crp,ward,outcome'
const rows = ['61,3.5,east,Grün', '47,12,west,Grän', '55,0.25,east,Grün', '70,8,west,Grän']
const right = [
  [61, 3.5, 1, 'Grün'],
  [47, 12, 2, 'Grän'],
  [55, 0.25, 1, 'Grün'],
  [70, 8, 2, 'Grän'],
]
const lines = (...parts: (string | string[])[]) => `${parts.flat().join('\n')}\n`
const clean = lines(header, rows)
const tabbed = clean.replaceAll(',', '\t')
const csv = (content: string | Uint8Array): Files => ({ 'a.csv': content })
const fixture = (name: string) => readFile(new URL(`../files/${name}`, import.meta.url))

/** Each form, and what the check must say about it. */
const forms: Record<string, readonly [Files, RegExp?]> = {
  'a byte order mark': [csv(`\ufeff${clean}`)],
  'Windows-1252': [csv(Buffer.from(clean, 'latin1')), /Windows-1252\. If "Grün".*data\.charset/],
  'UTF-8 and Windows-1252 in one file': [
    csv(
      Buffer.concat([
        Buffer.from(lines(header, rows.slice(0, 2))),
        Buffer.from(lines(rows.slice(2)), 'latin1'),
      ]),
    ),
    /Windows-1252/,
  ],
  "Excel's Unicode text": [{ 'a.txt': Buffer.from(`\ufeff${tabbed}`, 'utf16le') }],
  'UTF-16 without a mark, high byte first': [csv(Buffer.from(clean, 'utf16le').swap16())],
  'mixed line ends': [csv(`${header}\r\n${rows[0]}\n${rows[1]}\r${rows[2]}\r\n${rows[3]}`)],
  'blank lines': [csv(lines('', header, rows.slice(0, 2), '   ', ',,,', rows.slice(2), ',,,', ''))],
  'a rule below the header': [csv(lines(header, '---,---,---,---', rows))],
  'a repeated header': [csv(lines(header, rows.slice(0, 2), header, rows.slice(2)))],
  'a title': [csv(lines('Study 7, autumn', '', header, rows)), /left out: "line 1: Study 7 autumn"/],
  'a padded title': [csv(lines('Study 7,,,', ',,,', header, rows)), /"line 1: Study 7"/],
  'details of the export': [csv(lines('Site,Bonn', 'Target,outcome', header, rows)), /2 in all/],
  'groups above the header': [csv(lines('Patient,Lab,Stay,Result', header, rows)), /line 1: Patient/],
  'a row of units': [csv(lines(header, 'years,mg/l,,', rows)), /line 2: years mg\/l/],
  'dashes for units': [csv(lines(header, '-,-,,', rows)), /line 2/],
  'a total and a note': [csv(lines(header, rows, 'Total,23.75,,', 'Source: registry')), /2 in all/],
  'sep=': [csv(`sep=;\n${clean.replaceAll(',', ';')}`)],
  'semicolons and decimal commas': [csv(clean.replaceAll(',', ';').replaceAll('.', ','))],
  'tabs and decimal commas': [{ 'a.tsv': tabbed.replaceAll('.', ',') }],
  'quoted decimal commas': [csv(clean.replace('3.5', '"3,5"').replace('0.25', '"2,5e-01"'))],
  'a space before a quote': [csv(clean.replaceAll(',east', ', "east"'))],
  'a separator at the end of each row': [
    csv(
      lines(
        header,
        rows.map((row) => `${row},`),
      ),
    ),
  ],
  'empty columns around the table': [csv(lines([header, ...rows].map((row) => `,${row},,`)))],
  'capitals in the header': [csv(lines('age,crp,ward, OUTCOME ', rows))],
  'runs of spaces in a .dat file': [{ 'a.dat': clean.replaceAll(',', '   ') }],
  "Excel's lock file beside it": [{ 'a.csv': clean, '~$a.csv': 'locked', 'Thumbs.db': '' }],
  'a code book beside it': [
    { 'a.csv': clean, 'codes.csv': 'name,unit\nage,years\n' },
    /left out: codes\.csv/,
  ],
  "pandas' index": [
    csv(
      lines(
        `,${header}`,
        rows.map((row, i) => `${i},${row}`),
      ),
    ),
    /row index/,
  ],
  "pandas' index, saved twice": [
    csv(
      lines(
        `Unnamed: 0,${header}`,
        rows.map((row, i) => `${i},${row}`),
      ),
    ),
    /row index/,
  ],
  "R's row names": [
    csv(
      lines(
        header,
        rows.map((row, i) => `"${i + 1}",${row}`),
      ),
    ),
    /row index/,
  ],
  'two files whose headers differ in case': [
    { 'a.csv': lines(header, rows.slice(0, 2)), 'b.csv': lines(header.toUpperCase(), rows.slice(2)) },
  ],
}

for (const [name, [files, expected = /^$/]] of Object.entries(forms))
  test(`a table with ${name} has the same samples as a clean one`, async () => {
    const { train, said } = await readSaved(files)
    assert.deepEqual(train, right)
    assert.match(said, expected)
  })

for (const [name, [files]] of Object.entries(forms))
  test(`predict reads the same inputs from a table with ${name}`, async () => {
    const { facts } = await readSaved(csv(clean))
    const inputs = []
    // For `predict`, a code book is a table that lacks the inputs.
    const { 'codes.csv': _, ...tables } = files
    for await (const { samples } of openNewData(
      { settings: tableSettings(), facts },
      await save(tables),
      assert.fail,
    ))
      inputs.push(...(await rowsIn(samples)))
    assert.deepEqual(
      inputs,
      right.map((row) => row.slice(0, -1)),
    )
  })

test('a row of plus and minus signs is a sample, and no rule', async () => {
  assert.deepEqual((await readSaved(csv('protein,outcome\n+++,+\n-,-\n'))).classes, { '+': 1, '-': 1 })
})

test('a header may have numbers in it', async () => {
  const { facts, train } = await readSaved(csv(lines('age,2023,ward,outcome', rows)))
  assert.deepEqual([[...facts.numbers.keys()], train.length], [['2023', 'age'], 4])
  const spectra = await readSaved(csv('400,401,402,outcome\n1,2,3,a\n4,5,6,b\n'))
  assert.deepEqual(spectra.train, [
    [1, 2, 3, 'a'],
    [4, 5, 6, 'b'],
  ])
})

test('a .data file without a header keeps its first row, and its target is a position', async () => {
  const folder = await save({ 'site.data': '63.0,?,.7,0\n41.0,2,1.5,3\n50.0,4,2,1\n', 'README.txt': 'About' })
  assert.equal(await guessKind(folder), 'table')
  const { train } = await readSaved(folder, {
    target: 4,
    inputs: [1, 3],
    merge: { healthy: [0], ill: [1, 2, 3] },
  })
  assert.deepEqual(train, [
    [63, 0.7, 'healthy'],
    [41, 1.5, 'ill'],
    [50, 2, 'ill'],
  ])
})

test('a .txt file is a table if it has rows of cells, and a text if it has sentences', async () => {
  assert.equal(await guessKind(await save({ 'a.txt': Buffer.from(`\ufeff${tabbed}`, 'utf16le') })), 'table')
  assert.equal(
    await guessKind(await save({ 'a.txt': 'To be, or not\nto be, that is\nthe, question 1\n' })),
    'text',
  )
})

test('another encoding is asked for, and data.charset names it', async () => {
  const encoded = (a: number[], b: number[]) =>
    csv(Buffer.from([...Buffer.from('x,outcome\n1,'), ...a, ...Buffer.from('\n2,'), ...b]))
  for (const [charset, files, classes] of [
    ['windows-1251', encoded([0xe4, 0xe0], [0xed, 0xe5, 0xf2]), { да: 1, нет: 1 }],
    ['shift_jis', encoded([0x97, 0x7a, 0x90, 0xab], [0x89, 0x41, 0x90, 0xab]), { 陽性: 1, 陰性: 1 }],
  ] as const) {
    await assert.rejects(readSaved(files), { code: 'DATA_UNKNOWN_CHARSET', message: /data\.charset/ })
    assert.deepEqual((await readSaved(files, { charset })).classes, classes)
  }
  assert.deepEqual((await readSaved(encoded([0x80, 0x61], [0x62]))).classes, { '€a': 1, b: 1 })
})

test('rows that do not fit the header are refused with their line', async () => {
  const refused = (text: string, message: RegExp) =>
    assert.rejects(readSaved(csv(text)), { code: 'DATA_TABLE_BAD_ROW', message })
  await refused(
    lines(
      header,
      rows.map((row) => row.replace('.', ',')),
    ),
    /line 2 has 5 cells/,
  )
  await refused(lines(header, rows, '61,3.5'), /line 6 has 2 cells/)
  await refused(lines(header, '61,3,"east,a', '47,2,"west",b', rows), /quote in line 2 is not closed/)
})

test('a column that one file lacks is missing there, and the file is named', async () => {
  const { train, said } = await readSaved({ 'a.csv': 'x,y,outcome\n1,5,a\n', 'b.csv': 'x,outcome\n2,b\n' })
  assert.deepEqual(train, [
    [1, 5, 'a'],
    [2, 0, 'b'],
  ])
  assert.match(said, /"y" is not in b\.csv/)
})

test('a workbook is read from the sheet with the samples, below its title', async () => {
  const settings = { target: 'income' }
  const { train, said } = await readSaved({ 'a.xlsx': await fixture('people-report.xlsx') }, settings)
  assert.deepEqual(train, (await readSaved({ 'a.csv': await fixture('people.csv') }, settings)).train)
  for (const expected of [
    /Only the sheet "Data".* not "About"/,
    /People of 2024/,
    /"seen" is left out: it has dates/,
  ])
    assert.match(said, expected)
})

test('a workbook beside its export is not read twice', async () => {
  const files = { 'a.xlsx': await fixture('people.xlsx'), 'a.csv': await fixture('people.csv') }
  const { train, said } = await readSaved(files, { target: 'income' })
  assert.equal(train.length, 6)
  assert.match(said, /left out: a\.xlsx/)
})

test('a workbook whose last cell is far away is refused before its cells are allocated', async () => {
  await assert.rejects(readSaved({ 'a.xlsx': await fixture('far-cell.xlsx') }), {
    code: 'DATA_UNREADABLE',
    message: /span over/,
  })
})

test('JSON Lines may lack keys, and have the NaN that Python writes', async () => {
  const text = '{"x": 1, "outcome": "NaN a"}\n\n{"x": NaN, "y": true, "outcome": 1.0}\r\n'
  assert.deepEqual((await readSaved({ 'a.jsonl': text })).train, [
    [1, 0, 'NaN a'],
    [0, 1, '1'],
  ])
  await assert.rejects(readSaved({ 'a.jsonl': '{"x": 1}\n[1]' }), {
    code: 'DATA_TABLE_BAD_ROW',
    message: /line 2/,
  })
})

test("Parquet keeps the class None, nested int64 and its partitions, and loses pandas' index", async () => {
  const file = await fixture('grades.parquet')
  const files = { 'site=Bad%20Ems/0.parquet': file, 'site=valid/0.parquet': file, _SUCCESS: '' }
  const { facts, said, classes } = await readSaved(files, { target: 'grade' })
  assert.deepEqual(classes, { None: 4, Mild: 2 })
  assert.deepEqual([...facts.numbers.keys()], ['smoker'])
  assert.deepEqual(
    [facts.terms.get('site'), facts.terms.get('visits')],
    [
      ['Bad Ems', 'valid'],
      ['[1,2]', '[3]', '[]'],
    ],
  )
  assert.match(said, /^The column "row" is left out[^\n]*$/)
})

test('truth values are the same classes in Parquet and in CSV', async () => {
  const files = {
    'a.parquet': await fixture('grades.parquet'),
    'b.csv': 'smoker,grade\nFalse,Mild\nTRUE,None\n',
  }
  assert.deepEqual((await readSaved(files, { target: 'smoker', inputs: ['grade'] })).classes, { 0: 2, 1: 3 })
})
