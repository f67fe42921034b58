/** A table is parsed once, and its kept rows are those of the file. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { keepRows } from '../../../../src/data/kept/keep-rows.ts'
import { keepTables, keptTables } from '../../../../src/data/kept/kept-tables.ts'
import { openKeptTable } from '../../../../src/data/kept/open-kept-table.ts'
import { openTable } from '../../../../src/data/tables/open-table.ts'
import { isValueTable } from '../../../../src/data/values/cell-values.ts'
import type { Cell, TableReader } from '../../../../src/data/values/table-reader.ts'
import { readSaved, type Settings, save, tableSettings } from '../saved-files.ts'

const columns = ['id', 'dose', 'crp', 'stage', 'part', 'outcome']

/** Three blocks of rows. Only the last shows that `stage` has words. */
function table(first = 1): string {
  const rows = Array.from({ length: 2500 }, (_, row) => [
    `${Math.floor(row / 2)}`.padStart(4, '0'),
    row % 7 === 0 ? 'NA' : (first + row / 8).toFixed(3),
    `"${row % 50},5"`,
    row < 2400 ? `${row % 4}.0` : '4a',
    row % 10 < 8 ? 'train' : 'test',
    row % 3 ? 'ill' : 'well',
  ])
  return [columns, ...rows].map((cells) => cells.join()).join('\n')
}

const settings = (given: Settings = {}) => tableSettings({ group: 'id', ...given })

async function rowsOf(reader: TableReader, asText: readonly string[]): Promise<Cell[][]> {
  const rows: Cell[][] = []
  for await (const block of reader.blocks(columns, asText)) rows.push(...block)
  return rows
}

test('every column has the cells of the file in both forms, whether it was kept or not', async () => {
  const file = join(await save({ 'a.csv': table() }), 'a.csv')
  using _ = keepTables()
  for (const given of [settings(), settings({ inputs: ['dose'] }), settings({ categories: ['stage'] })]) {
    const [kept, plain] = [await openKeptTable(file, given), await openTable(file, given)]
    for (const asText of [['id', 'outcome'], columns, []])
      assert.deepEqual(await rowsOf(kept, asText), await rowsOf(plain, asText))
    await plain.close()
  }
})

test("the founder's rows serve the settings that it signs, until nobody keeps them", async () => {
  const folder = await save({ 'a.csv': table() })
  {
    using _ = keepTables()
    const rowsAfter = async (given: Settings) => {
      await readSaved(folder, { group: 'id', ...given })
      return keptTables.get(join(folder, 'a.csv'))?.rows ?? assert.fail('nothing was kept')
    }
    const first = await rowsAfter({})
    assert.equal(await rowsAfter({ inputs: ['crp', 'dose'], classes: ['ill', 'well'] }), first)
    assert.notEqual(await rowsAfter({ decimal: 'comma' }), first)
  }
  assert.equal(keptTables.size, 0)
})

test('a file that has changed is read again', async () => {
  const folder = await save({ 'a.csv': table() })
  using _ = keepTables()
  const firstDose = async () => (await readSaved(folder, { group: 'id', inputs: ['dose'] })).train[1]?.[0]
  assert.equal(await firstDose(), 1.125)
  await writeFile(join(folder, 'a.csv'), table(2))
  assert.equal(await firstDose(), 2.125)
})

test('a table beyond the limit is not kept', async () => {
  const reader = await openTable(join(await save({ 'a.csv': table() }), 'a.csv'), settings())
  assert.ok(isValueTable(reader))
  const { bytes } = (await keepRows(reader, settings(), Number.POSITIVE_INFINITY)) ?? assert.fail()
  assert.equal(await keepRows(reader, settings(), bytes - 1), undefined)
  await reader.close()
})
