/** seeded.test.ts runs this file in a process of its own. Its test fails on purpose under seed 5. */
import assert from 'node:assert/strict'
import { seeded, seedsUpTo } from './seeded.ts'
import { exchangeNames, swarm } from './small-swarm.ts'

seeded(
  'holds for every seed',
  async ({ seed, watch }) => {
    await exchangeNames(watch(swarm({ n: 3, seed })))
    assert.notEqual(seed, 5, 'the claim is wrong')
  },
  { seeds: seedsUpTo(8) },
)
