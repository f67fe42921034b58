/** Columns and rows of a table from which training learns nothing. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { checkData } from '../../../src/data/check-data.ts'
import { dataSettings } from '../../../src/data/data-settings.ts'
import { tableLayout } from '../../../src/data/kinds/table-dataset.ts'
import { combineSummaries, emptySummary, type Moments } from '../../../src/data/shared-facts.ts'
import { numberEncoder } from '../../../src/data/tables/cell-encoders.ts'
import { makeTemporaryDirectorySync } from '../../../src/util/temporary-directory.ts'

const settings = dataSettings.parse({ kind: 'table', target: 'outcome', predict: 'number' })
const constant = { mean: 100, deviation: 0 }

/** Returns the model's input for the dose 150, after four members have reported these moments. */
function inputAfter(doses: readonly Moments[]): number {
  const summaries = doses.map((dose) => ({
    ...emptySummary,
    numbers: new Map(Object.entries({ dose, outcome: constant })),
  }))
  const facts = combineSummaries(summaries, 1, { ...settings, hasSpread: true, hasSparseColumns: true })
  assert.deepEqual(facts.numbers.get('outcome'), constant)
  const [scale = assert.fail()] = tableLayout(settings, facts).numbers
  return numberEncoder('dose', scale, settings).encode(150)
}

test('a column that was constant at all members has no influence', () => {
  assert.ok(Math.abs(inputAfter(new Array(4).fill(constant))) < 1e-20)
})

test('a column that varies at one member keeps its influence', () => {
  assert.equal(inputAfter([constant, constant, constant, { mean: 101, deviation: 5 }]), 50)
})

test('rows without a target are not counted as samples', async (t) => {
  const folder = makeTemporaryDirectorySync('medoid-test-')
  t.after(folder.remove)
  const rows = Array.from({ length: 60 }, (_, i) => `${(7 * i) % 23},${i % 6 === 0 ? 'NA' : (5 * i) % 17}`)
  const file = join(folder.path, 'rows.csv')
  await writeFile(file, `dose,outcome\n${rows.join('\n')}\n`)
  assert.equal((await checkData(settings, file)).train?.samples, 50)
})
