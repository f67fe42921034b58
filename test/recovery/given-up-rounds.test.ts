/** Rounds of the default protocol that cannot end, because a needed site skips them. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { drawReturn } from '../scenarios/consortium/draw-return.ts'
import { playOnDaemons } from '../scenarios/consortium/on-daemons.ts'
import { checkReturns } from '../scenarios/consortium/returns.ts'

// Within milliseconds, the restart decides whether nobody completes round 3, or a single site does.
for (const afterMs of [1_901, 1_902])
  test(`all go on from one model if a needed site loses its checkpoint during its upload, after ${afterMs} ms`, async (t) => {
    const accidents = [{ kind: 'restart', sites: [0], round: 3, afterMs, forMs: 0, damage: 'flip' }] as const
    const run = await playOnDaemons({ ...drawReturn(156), accidents }, { cheapCrypto: true })
    await checkReturns(run)

    const completed = run.log.trainers.filter((site) => run.log.result(site, 3))
    t.diagnostic(`these sites have completed round 3: ${completed}`)
    for (const { name, life } of run.swarm.machines)
      assert.equal(/DAEMON_ROUNDS_LOST .* lacks 1 round \(3\)/.test(life.log), completed.length === 0, name)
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
