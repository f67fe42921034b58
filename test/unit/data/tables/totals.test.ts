import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkData } from '../../../../src/data/check-data.ts'
import { dataSettings } from '../../../../src/data/data-settings.ts'
import { save } from '../saved-files.ts'
import { csv, lines } from './table-forms.ts'

const settings = dataSettings.parse({ kind: 'table', target: 'dose', predict: 'number' })

/** More rows than the reader uses to find the layout. */
const rows = Array.from({ length: 250 }, (_, i) => `${i % 2 ? 'Partial' : 'None'},${i},${i / 8}`)

const checkWith = async (...last: string[]) =>
  checkData(settings, await save(csv(lines('surgery,age,dose', rows, last))))

test('a final total below a column of categories is left out, and named', async () => {
  const { train, findings } = await checkWith('Total,31125,3890.625')
  assert.equal(train?.samples, 250)
  assert.match(findings.map(({ text }) => text).join(), /line 252: Total/)
})

test('a category named Total stays, even in the last rows', async () => {
  assert.equal((await checkWith('Total,61,2', 'Total,47,3')).train?.samples, 252)
  assert.equal((await checkWith('Total,61,2', 'None,47,3')).train?.samples, 252)
})
