import assert from 'node:assert/strict'
import { test } from 'node:test'
import { largeDimension } from '../scenarios/consortium/draw-return.ts'
import { playOnDaemons } from '../scenarios/consortium/on-daemons.ts'
import { checkReturns } from '../scenarios/consortium/returns.ts'

test('a needed site with a damaged checkpoint downloads each position once, also on a slow link', async () => {
  const run = await playOnDaemons({
    ...{ seed: 1, f: 0, rounds: 5, dimension: 4 * largeDimension, isLarge: true, mbitPerSecond: 1 },
    sites: [1_000, 1_000, 1_000, 6_000].map((trainingMs) => ({ role: 'trainer', trainingMs, size: 100 })),
    accidents: [{ kind: 'restart', sites: [3], round: 3, afterMs: 5_000, forMs: 500, damage: 'flip' }],
  })
  await checkReturns(run)
  assert.equal(new Set(run.traffic.positions.map(({ origin }) => origin)).size, 3)
  const copiesTo = (site: number) => run.traffic.copies('to', site, 0, Number(run.log.beginnings.get(5)))
  const extra = copiesTo(3) - copiesTo(0)
  assert.ok(extra < 4.5, `${extra} copies for the model and three positions`)
})
