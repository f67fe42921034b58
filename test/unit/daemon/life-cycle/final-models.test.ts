import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runFinalModels } from './final-models.ts'

test('members that finish with different models end with one, and never with a forged one', async () => {
  let taken = 0
  for (let seed = 1; seed <= 100; seed++)
    taken += await runFinalModels(seed).catch((cause) => {
      throw new Error(`again: npm run life-cycle -- --schedules 1 --seed ${seed}`, { cause })
    })
  assert.ok(taken > 0)
})
