import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import {
  limitYoungGeneration,
  maxYoungBytes,
  youngGenerationBytes,
} from '../../../src/daemon/run/heap-growth.ts'

test('the young generation grows to its limit and no further, although many new objects survive', async () => {
  const lift = limitYoungGeneration()
  const kept: object[] = []
  let largest = 0
  for (let i = 0; i < 5e6; i++) {
    kept[i % 100_000] = { i, list: [i] }
    if (i % 10_000 > 0) continue
    await setImmediate()
    largest = Math.max(largest, youngGenerationBytes())
  }
  lift()
  assert.equal(largest, maxYoungBytes)
})
