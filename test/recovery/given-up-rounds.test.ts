/** Rounds of the default protocol that cannot end, because a needed site skips them. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { drawReturn } from '../scenarios/consortium/draw-return.ts'
import { playOnDaemons } from '../scenarios/consortium/on-daemons.ts'
import { checkReturns } from '../scenarios/consortium/returns.ts'

test('all go on from one model if a site announces its update, but restarts before the upload', async () => {
  const run = await playOnDaemons(drawReturn(156), { cheapCrypto: true })
  assert.partialDeepStrictEqual(run.log.consortium.accidents, [
    { kind: 'restart', sites: [0], round: 3, afterMs: 1_901, forMs: 0, damage: 'flip' },
  ])
  await checkReturns(run)
  for (const { name, life } of run.swarm.machines)
    assert.match(life.log, /DAEMON_ROUNDS_LOST .* lacks 1 round \(3\)/, name)
})

test('a script that crashes in the round that a late site lets pass costs only that round', async () => {
  const run = await playOnDaemons(drawReturn(165), { cheapCrypto: true })
  assert.deepEqual(
    run.log.consortium.accidents.map(({ kind, round }) => `${kind} in ${round}`),
    ['lateStart in 2', 'crash in 2'],
  )
  await checkReturns(run)
  assert.match(run.swarm.at(0).life.log, /DAEMON_ROUNDS_LOST .* lacks 1 round \(2\)/)
  for (const site of run.log.trainers)
    assert.ok(run.log.hasTrained(site, 3), `m${site} does not train round 3`)
})
