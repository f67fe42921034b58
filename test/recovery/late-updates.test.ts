import assert from 'node:assert/strict'
import { test } from 'node:test'
import { largeDimension } from '../scenarios/consortium/draw-return.ts'
import { playOnDaemons } from '../scenarios/consortium/on-daemons.ts'
import { checkReturns } from '../scenarios/consortium/returns.ts'

test('after a return, nobody downloads the position of a member whose updates are all too late', async () => {
  const roles = ['trainer', 'trainer', 'trainer', 'casualty'] as const
  const { traffic } = await playOnDaemons({
    ...{ seed: 920457, saveEverySteps: 1, f: 1, rounds: 10, dimension: largeDimension, isLarge: true },
    sites: roles.map((role, site) => ({ role, trainingMs: site === 0 ? 1_000 : 500, size: 100 })),
    accidents: [
      { kind: 'restart', sites: [1], round: 3, afterMs: 1_436, forMs: 15_000, damage: 'flip' },
      { kind: 'crash', sites: [3], round: 4, afterMs: 0 },
    ],
  })
  assert.deepEqual(traffic.positions, [])
})

test('a member that ends a round after the others does not use an update that came too late for them', async () => {
  const run = await playOnDaemons({
    ...{ seed: 64, f: 2, rounds: 4, dimension: 24, roundLimitMs: 47_000 },
    sites: [834, 834, 2_350, 834, 834, 2_370, 5_000].map((trainingMs) => ({
      role: 'trainer',
      trainingMs,
      size: 100,
    })),
    // Both have committed. Site 1 keeps its connections, reveals just in time, and still waits when site 5 is back.
    accidents: [
      { kind: 'outage', sites: [5], round: 1, afterMs: 2_742, forMs: 40_000 },
      { kind: 'outage', sites: [1], round: 1, afterMs: 3_395, forMs: 20_000 },
    ],
  })
  assert.ok(run.log.result(0, 1)?.counted.includes(1))
  assert.ok(!run.log.result(0, 1)?.counted.includes(5))
  assert.ok((await checkReturns(run)).includes('checked: rounds from one model'))
})

test('a script that is always a little over the limit counts in every second round', async () => {
  const { log } = await playOnDaemons({
    ...{ seed: 1, f: 1, rounds: 4, dimension: 24, roundLimitMs: 20_000, accidents: [] },
    sites: [15_000, 15_000, 15_000, 34_000].map((trainingMs) => ({ role: 'trainer', trainingMs, size: 100 })),
  })
  const trained = [1, 2, 3, 4].filter((round) => log.hasTrained(3, round))
  assert.deepEqual(trained, [2, 4])
  for (const round of trained) assert.deepEqual(log.result(0, round)?.counted, [0, 1, 2, 3])
})
