/** What accidents and attackers cost four daemons whose rounds take an hour, under a limit of two hours. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { assertAllCount, checkClaims } from '../scenarios/consortium/claims.ts'
import { type Consortium, hour, minute, type Site } from '../scenarios/consortium/consortium.ts'
import { playOnDaemons } from '../scenarios/consortium/on-daemons.ts'
import { shortOrFull } from './length.ts'

const siteOf = (role: Site['role']): Site => ({ role, trainingMs: role === 'attacker' ? 1 : hour, size: 100 })

/** Plays a run whose last site has `role`, and checks the claims and its length. */
async function assertTakes(
  t: TestContext,
  maxHours: number,
  role: Site['role'],
  changes: Pick<Consortium, 'rounds'> & Partial<Consortium>,
) {
  const sites = (['trainer', 'trainer', 'trainer', role] as const).map(siteOf)
  const usual = { seed: 1, sites, f: 1, dimension: 24, roundLimitMs: 2 * hour, accidents: [] }
  const { log } = await playOnDaemons({ ...usual, ...changes })
  checkClaims(log)
  const hours = log.clock.now() / hour
  t.diagnostic(`${changes.rounds} rounds took ${hours.toFixed(2)} hours`)
  assert.ok(hours <= maxHours, `${hours} hours`)
  return log
}

for (const [kind, subject] of [
  ['death', 'a site that dies'],
  ['hang', 'a script that hangs'],
] as const)
  for (const round of shortOrFull([2], [1, 5]))
    test(`${subject} in round ${round} does not cost the limit in every round`, async (t) => {
      const accidents = [{ kind, sites: [3], round, afterMs: 30 * minute }]
      await assertTakes(t, shortOrFull(5.5, 45), 'casualty', { rounds: shortOrFull(4, 40), accidents })
    })

const allAttackers = ['staller', 'splitter', 'discreet', 'equivocator'] as const

for (const attackers of shortOrFull(allAttackers.slice(0, 1), [...allAttackers]))
  test(`an attacker (${attackers}) stretches no round beyond the limit, and keeps no update out`, async (t) => {
    await assertTakes(t, shortOrFull(4.5, 90), 'attacker', { rounds: shortOrFull(2, 40), attackers })
  })

test('an outage of six minutes costs no update, even if the training ends meanwhile', async (t) => {
  const rounds = shortOrFull(3, 40)
  const accidents = [20, 57, ...shortOrFull([], [1, 54, 59])].map((minutes, i) => ({
    kind: 'outage' as const,
    sites: [i % 4],
    round: i + 1,
    afterMs: minutes * minute,
    forMs: 6 * minute,
  }))
  const log = await assertTakes(t, rounds + 0.5, 'trainer', { rounds, accidents })
  for (let round = 1; round <= rounds; round++) assertAllCount(log, round, 'outage')
})
