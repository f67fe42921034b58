import assert from 'node:assert/strict'
import { test } from 'node:test'
import { largeDimension } from '../scenarios/consortium/draw-return.ts'
import { playOnDaemons } from '../scenarios/consortium/on-daemons.ts'
import { checkReturns, returnChecks } from '../scenarios/consortium/returns.ts'

test('sites that have just restarted wait for the next one as long as the others do', async () => {
  const { log } = await playOnDaemons({
    ...{ seed: 1, f: 1, rounds: 4, dimension: 8, roundLimitMs: 60_000 },
    sites: [1_000, 1_000, 1_000, 10_000].map((trainingMs) => ({ role: 'trainer', trainingMs, size: 100 })),
    accidents: [
      { kind: 'restart', sites: [1, 2], round: 2, afterMs: 9_000, forMs: 500 },
      { kind: 'restart', sites: [0], round: 3, afterMs: 5_000, forMs: 16_000 },
    ],
  })
  for (const site of log.trainers) assert.deepEqual(log.result(site, 3)?.arrived, [0, 1, 2, 3])
})

test("a site that restarts seven times gets exactly the others' model each time", async () => {
  const restartRounds = [2, 4, 6, 8, 10, 12, 14]
  const run = await playOnDaemons({
    ...{ seed: 1, f: 1, rounds: 16, dimension: largeDimension },
    sites: Array.from({ length: 4 }, () => ({ role: 'trainer', trainingMs: 3_000, size: 100 })),
    accidents: restartRounds.map((round) => ({
      kind: 'restart',
      sites: [3],
      round,
      afterMs: 500,
      forMs: 500,
    })),
  })
  const comparedRounds = await checkReturns(run, { sameModel: returnChecks.sameModel })
  assert.equal(comparedRounds.length, 16)
  for (const round of restartRounds) assert.ok(run.log.hasTrained(3, round + 1), `round ${round + 1}`)
  assert.deepEqual(run.traffic.positions, [])
})
