import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { openTable, openTables } from '../../../../src/data/tables/open-table.ts'
import { type Cell, numberOf, type TableReader } from '../../../../src/data/values/table-reader.ts'

const fileOf = (name: string) => fileURLToPath(new URL(`../../../fixtures/data/${name}`, import.meta.url))
const directory = await mkdtemp(join(tmpdir(), 'medoid-tables-'))
after(() => rm(directory, { recursive: true }))

async function cellsOf(table: TableReader, columns = table.columns): Promise<Cell[][]> {
  const rows: Cell[][] = []
  for await (const block of table.blocks(columns)) rows.push(...block)
  await table.close()
  return rows
}

/** The rows that files/make.py wrote, numbers as numbers. */
const people = [
  [39, 'clerk', 40.5, 'low'],
  [50, 'manager, retired', 13, 'high'],
  [undefined, 'cleaner', 40, 'low'],
  [53, undefined, 40, 'low'],
  [28, 'Bäcker', 40, 'high'],
  [37, 'the "boss"\nof all', 100, 'high'],
]
const readable = (rows: Cell[][]) => rows.map((row) => row.map((cell) => numberOf(cell) ?? cell))

for (const name of [
  'people.csv',
  'people.tsv.gz',
  'people-german.csv',
  'people-snappy.parquet',
  'people-zstd.parquet',
  'people-gzip.parquet',
  'people-none.parquet',
  'people.xlsx',
  'people.jsonl',
])
  test(`${name} has the rows that Python wrote`, async () => {
    const table = await openTable(fileOf(name))
    assert.deepEqual(table.columns, ['age', 'job', 'hours', 'income'])
    assert.deepEqual(readable(await cellsOf(table)), people)
  })

test('columns are read in the order in which they are asked for', async () => {
  for (const name of ['people.csv', 'people-snappy.parquet']) {
    const rows = await cellsOf(await openTable(fileOf(name)), ['income', 'age'])
    assert.deepEqual(readable(rows)[0], ['low', 39])
  }
})

test('a table without a header has numbered columns, and its first row is data', async () => {
  const table = await openTable(fileOf('people-no-header.csv'))
  assert.deepEqual(table.columns, ['1', '2', '3', '4'])
  assert.deepEqual(readable(await cellsOf(table)), people)
})

test('several files are one table, also of different formats', async () => {
  const table = await openTables([fileOf('people.csv'), fileOf('people-zstd.parquet')])
  assert.deepEqual(readable(await cellsOf(table)), [...people, ...people])
})

test('a table that is none is refused with its file and line', async () => {
  const write = async (content: string | Uint8Array) => {
    const file = join(directory, 'table.csv')
    await writeFile(file, content)
    return file
  }
  await assert.rejects(openTable(await write('')), { code: 'DATA_TABLE_BAD_HEADER' })
  await assert.rejects(openTable(await write('a,b,a\n1,2,3')), {
    code: 'DATA_TABLE_BAD_HEADER',
    message: /"a"/,
  })
  const short = await openTable(await write('a,b\n1,2\n3\n'))
  await assert.rejects(cellsOf(short), { code: 'DATA_TABLE_BAD_ROW', message: /line 3/ })
  const open = await openTable(await write(`a,b\n1,"${'x'.repeat(5_000_000)}`))
  await assert.rejects(cellsOf(open), { code: 'DATA_TABLE_BAD_ROW' })
  await assert.rejects(openTable(await write('PAR1 and then nothing of the kind PAR1')), {
    code: 'DATA_UNREADABLE',
  })
})

test('text counts as a number only if all of it is one', () => {
  assert.deepEqual(['1', '-2.5', '.5', '1e3', '+7.'].map(numberOf), [1, -2.5, 0.5, 1000, 7])
  assert.deepEqual(['', '0x10', '1 2', 'Infinity', '1,5', 'e5'].map(numberOf), new Array(6).fill(undefined))
})
