import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { basename } from 'node:path'
import { test } from 'node:test'
import { findPictures } from '../../../../src/data/kinds/picture-files.ts'
import { guessKind } from '../../../../src/data/open-data.ts'
import { openNewData } from '../../../../src/data/unlabelled-data.ts'
import { nameLabels } from '../../../../src/data/values/terms.ts'
import { readSaved, rowsIn, save, tableSettings } from '../saved-files.ts'
import { clean, csv, forms, header, lines, right, rows, tabbed } from './table-forms.ts'

const fixture = (name: string) => readFile(new URL(`../../../fixtures/data/${name}`, import.meta.url))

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

const png = await fixture('pictures/red/a.png')

for (const [name, [files]] of Object.entries(forms))
  test(`pictures get the same classes from a table with ${name}`, async () => {
    // The ages are the names of the pictures.
    const folder = await save({ ...files, ...Object.fromEntries(right.map(([age]) => [`${age}.png`, png])) })
    const settings = tableSettings({ kind: 'images' })
    const { train } = await findPictures(folder, settings, {})
    const { labels } = nameLabels(train.labels, settings)
    assert.deepEqual(
      train.files.map((file, i) => [basename(file), labels[i]]),
      right.map(([age, , , outcome]) => [`${age}.png`, outcome]),
    )
  })

test('a table of only words keeps its first row if its target is a position', async () => {
  const files = csv('p,x,n\ne,b,y\ne,x,w\np,b,n\n')
  assert.deepEqual((await readSaved(files, { target: 1 })).classes, { p: 2, e: 2 })
  assert.match((await readSaved(files, { target: 'p' })).said, /Line 1 .* looks like a sample.*data\.target/)
  const { said } = await readSaved(csv('smoker,outcome\nsmoker,ill\nnever,well\n'))
  assert.equal(said, '')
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

test('a table in another encoding is refused with a remedy that needs no setting', async () => {
  const long = lines(
    header,
    Array.from({ length: 70_000 }, () => '61,3.5,east,Grün'),
  )
  for (const files of [
    csv(Buffer.from(clean, 'latin1')),
    csv(Buffer.from(`\ufeff${clean}`, 'utf16le')),
    csv(Buffer.from('x,outcome\n1,a\n2,b\n', 'utf16le').swap16()),
    csv(Buffer.concat([Buffer.from(long), Buffer.from(lines(rows), 'latin1')])),
    csv(Buffer.from('x,outcome\n1,ü').subarray(0, -1)),
    { 'a.jsonl': Buffer.from('{"x": 1, "outcome": "Grün"}', 'latin1') },
  ]) {
    const refusal = {
      code: 'DATA_WRONG_ENCODING',
      message: /a\.\w+ is not text in UTF-8.* Save it as UTF-8.* iconv/,
    }
    await assert.rejects(readSaved(files), refusal)
  }
  await assert.rejects(readSaved(csv(Buffer.from(clean, 'latin1')), { charset: 'windows-1252' }), {
    code: 'DATA_WRONG_ENCODING',
  })
})

test('a character may lie across two pieces of a file', async () => {
  const start = `x,note,outcome\n1,a,b\n2,`
  const text = `${start}${'a'.repeat(2 ** 20 - start.length - 2)},€\n`
  assert.deepEqual((await readSaved(csv(text))).classes, { b: 1, '€': 1 })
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
  await refused(
    lines(header, rows, 'crp,age,ward,outcome', rows),
    /line 6 is a second header, .*\. Move that line and the rows below it to a file of their own, put both files in one folder, and name that folder as the data\.$/,
  )
  await refused(lines(header, rows, '61,3.5'), /line 6 has 2 cells/)
  await refused(lines(header, '61,3,"east,a', '47,2,"west",b', rows), /quote in line 2 is not closed/)
})

test('a second header is refused also if it renames, adds or lacks a column', async () => {
  for (const second of [
    'crp,years,ward,outcome',
    'crp,age,unit,result',
    'age,crp,outcome,unit',
    'age,crp,ward,outcome,sex',
    'age,crp,outcome',
  ])
    await assert.rejects(
      readSaved(csv(lines(header, rows, second, rows))),
      {
        code: 'DATA_TABLE_BAD_ROW',
        message: /line 6 is a second header, .* name that folder as the data\.$/,
      },
      second,
    )
})

test('a second header is refused also if most of its columns have kept their place', async () => {
  const rows = ['1,2,3,4,5,ill', '6,7,8,9,0,well']
  await assert.rejects(readSaved(csv(lines('a,b,c,d,e,outcome', rows, 'b,a,c,d,e,outcome', rows))), {
    code: 'DATA_TABLE_BAD_ROW',
    message: /line 4 is a second header/,
  })
})

test('a comment that names columns is skipped, as is a repeated header with a final separator', async () => {
  for (const line of ['# sorted by ward,age,crp', `${header},`]) {
    const { train } = await readSaved(csv(lines(header, rows.slice(0, 2), line, rows.slice(2))))
    assert.deepEqual(train, right, line)
  }
})

test('a sample whose values are names of columns is no second header', async () => {
  for (const [first, others, sample] of [
    ['fever,cough,first,second,outcome', ['1,0,flu,gout,a', '0,1,gout,flu,b'], 'NA,NA,cough,fever,a'],
    ['red,green,blue,outcome', ['dark,pale,dim,a', 'pale,dim,dark,b'], 'green,red,blue,a'],
  ] as const) {
    const { train } = await readSaved(csv(lines(first, [...others], sample)))
    assert.equal(train.length, 3, sample)
  }
})

test('a name in a column of numbers gets a warning, unless the row shows that columns have moved', async () => {
  for (const row of ['crp,unknown,east,Grün', 'crp,12,age,Grün', 'years,crp,ward,Grün']) {
    const { train, said } = await readSaved(csv(lines(header, rows, rows, row)))
    assert.equal(train.length, 9, row)
    assert.match(said, /"age" is not a number in 1 of 9/, row)
  }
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
