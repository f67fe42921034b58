import assert from 'node:assert/strict'
import { test } from 'node:test'
import { learnWords } from './own-words.ts'

const everySite = Array(5).fill('words')

test('MDA learns rows that one site uses, without a warning', async () => {
  const { accuracy, held } = await learnWords('mda')
  assert.ok(accuracy > 0.98, `${accuracy}`)
  assert.deepEqual(held, [])
})

test('without leeway, every site reports the table', async () => {
  const { accuracy, held } = await learnWords('mda', { set: ['agreement.tableLeeway=false'] })
  assert.ok(accuracy < 0.6, `${accuracy}`)
  assert.deepEqual(held, everySite)
})

test('under the median, sites report rows that fewer than half of them use', async () => {
  assert.deepEqual((await learnWords('median', { vocabularies: [0, 0, 1, 1, 2] })).held, everySite)
  assert.deepEqual((await learnWords('median', { vocabularies: [0, 0, 0, 1, 1] })).held, ['words', 'words'])
})
