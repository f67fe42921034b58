/** An attacker asks for models and positions without a pause, on links of 1 Mbit/s. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkClaims } from '../scenarios/consortium/claims.ts'
import type { Accident, Site } from '../scenarios/consortium/consortium.ts'
import { largeDimension } from '../scenarios/consortium/draw-return.ts'
import { type PlayedRun, playOnDaemons } from '../scenarios/consortium/on-daemons.ts'
import { checkReturns, returnChecks } from '../scenarios/consortium/returns.ts'

function play(seed: number, lastRole: Site['role'], accidents: Accident[] = []): Promise<PlayedRun> {
  const roles = ['trainer', 'trainer', 'trainer', lastRole] as const
  return playOnDaemons({
    seed,
    f: 1,
    rounds: 6,
    dimension: largeDimension,
    isLarge: true,
    mbitPerSecond: 1,
    saveEverySteps: 1,
    attackers: 'flooder',
    sites: roles.map((role) => ({ role, trainingMs: 1_500, size: 100 })),
    accidents,
  })
}

/** The mean virtual time in which the victim's updates arrive during the attack. */
function deliveryMs({ traffic }: PlayedRun): number {
  const deliveries = traffic.deliveries.filter(({ origin, round }) => origin === 0 && round > 1 && round < 6)
  return deliveries.reduce((sum, { ms }) => sum + ms, 0) / deliveries.length
}

test('a flood of requests does not delay honest updates', async (t) => {
  const total = { calm: 0, flooded: 0 }
  // A run has few deliveries, so its mean varies by a tenth from seed to seed.
  for (const seed of [1, 2, 3]) {
    const [calm, flooded] = [await play(seed, 'trainer'), await play(seed, 'attacker')]
    t.diagnostic(`${deliveryMs(calm)} ms without the attack, and ${deliveryMs(flooded)} ms with it`)
    t.diagnostic(`the attacker takes ${flooded.traffic.shareOf(3, 0)} shares`)
    const taken = ({ traffic }: PlayedRun) => traffic.copies('to', 3, 0, Number.POSITIVE_INFINITY)
    assert.ok(taken(flooded) > 3 * taken(calm), 'the attack has not taken place')
    assert.ok((await checkReturns(flooded)).includes('checked: uplinks under attack'))
    assert.ok(checkClaims(flooded.log).includes('checked: rounds under claim 1'))
    total.calm += deliveryMs(calm)
    total.flooded += deliveryMs(flooded)
  }
  // A piece that is already on the link cannot give way.
  assert.ok(total.flooded < 1.25 * total.calm)
})

test('a site that has lost its checkpoint gets the model in time during a flood', async () => {
  const run = await play(1, 'attacker', [
    { kind: 'restart', sites: [1], round: 3, afterMs: 500, damage: 'cut' },
  ])
  const { backInTime, damageNamed } = returnChecks
  assert.deepEqual(await checkReturns(run, { backInTime, damageNamed }), [
    'checked: returns within two rounds',
    'checked: damaged checkpoints',
  ])
})
