/** The public test files of csv-spectrum: quotes, line breaks in cells, empty cells and UTF-8. */
import assert from 'node:assert/strict'
import { readdir, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { openTable } from '../../../../src/data/tables/open-table.ts'

const root = dirname(fileURLToPath(import.meta.resolve('csv-spectrum')))

test('the files of csv-spectrum have the cells that it states', async () => {
  // The stated cells of this file have another phone number than the file.
  const files = (await readdir(join(root, 'csvs'))).filter((file) => file !== 'location_coordinates.csv')
  assert.equal(files.length, 11)
  for (const file of files) {
    const expected = JSON.parse(await readFile(join(root, 'json', file.replace(/csv$/, 'json')), 'utf8'))
    const table = await openTable(join(root, 'csvs', file))
    const blocks = []
    for await (const block of table.blocks(table.columns, table.columns)) blocks.push(block)
    await table.close()
    const rows = blocks
      .flat()
      .map((row) => Object.fromEntries(table.columns.map((name, i) => [name, row[i] ?? ''])))
    assert.deepEqual(rows, expected, file)
  }
})
