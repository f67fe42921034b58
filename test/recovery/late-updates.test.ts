import assert from 'node:assert/strict'
import { test } from 'node:test'
import { largeDimension } from '../consortium/draw-return.ts'
import { playOnDaemons } from '../consortium/on-daemons.ts'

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
