/**
 * Checks a run against the claims of src/messaging/waiting/README.md. c is the longest honest training.
 *
 * 1. With L >= c + 4 delta and sound links, every honest update counts at every honest member.
 * 2. At most X + L + 3 delta pass between two reveals, plus Y for each exchange of models.
 * 3. With L >= 2c + X + 4 delta, both hold again from the second round that begins after the links have healed.
 *
 * In such rounds, an agreement on models halves their distance. Without a faulty site, nobody waits for a deadline.
 *
 * Scripts have a constant training time, and the bridge to a real script does not run. Attackers change only the
 * messages of rounds. If queuing on a link delays an honest commitment beyond delta, no claim is checked for that
 * round.
 */
import assert from 'node:assert/strict'
import type { Step } from '../../../src/messaging/mesh.ts'
import { lastTrainedRound, sitesWith } from './consortium.ts'
import type { Absence, RunLog } from './run-log.ts'
import { maxLatencyMs } from './timetable.ts'

/** How many of the rounds that begin after a site's return may lack an honest update. */
export const roundsToReturn = 1

/** Returns a name for each check that applied. Throws if one fails. */
export function checkClaims(log: RunLog): string[] {
  const checks: string[] = []
  for (let round = 1; round <= lastTrainedRound(log.consortium); round++) {
    const claim = claimFor(log, round)
    checks.push(`rounds under ${claim ?? 'no claim'}`)
    if (log.congestedRounds.has(round)) checks.push('rounds with a congested link')
    if (claim === undefined) continue
    assertAllCount(log, round, claim)
    if (round > 1 && claimFor(log, round - 1)) checks.push(...checkDuration(log, round))
    checks.push(...checkContraction(log, round))
  }
  return checks.map((name) => `checked: ${name}`)
}

/** Returns the claim by which all honest updates must count in `round`. */
export function claimFor(log: RunLog, round: Step): 'claim 1' | 'claim 3' | undefined {
  if (log.congestedRounds.has(round)) return undefined
  const { limitsMs, slowestMs, times } = log.timetable
  const spareMs = Math.min(...limitsMs) - slowestMs - 4 * times.messageMs
  const honest = sitesWith(log.consortium, 'trainer', 'evaluator')
  const endMs = Math.max(...honest.map((site) => log.result(site, round)?.atMs ?? Number.POSITIVE_INFINITY))
  const earlier = log.absences.filter(({ fromMs }) => fromMs <= endMs)
  if (earlier.length === 0) return spareMs >= 0 ? 'claim 1' : undefined
  const isOver = ({ untilMs }: Absence) =>
    [...log.beginnings].some(([begun, atMs]) => atMs >= untilMs && begun + roundsToReturn <= round)
  return earlier.every(isOver) && spareMs >= slowestMs + times.updatesMs ? 'claim 3' : undefined
}

export function assertAllCount(log: RunLog, round: Step, claim: string): void {
  for (const site of sitesWith(log.consortium, 'trainer', 'evaluator')) {
    const { counted } = log.result(site, round) ?? assert.fail(`${claim}: m${site} has missed round ${round}`)
    for (const sender of log.trainers)
      assert.ok(
        counted.includes(sender),
        `${claim}: m${site} lacks the update of m${sender} in round ${round}`,
      )
  }
  for (const site of log.trainers)
    assert.ok(log.hasTrained(site, round), `${claim}: m${site} has not trained for round ${round}`)
}

function checkDuration(log: RunLog, round: Step): string[] {
  const { consortium, timetable } = log
  const revealOf = (step: Step) => Math.max(...log.trainers.map((site) => Number(log.revealedAt(site, step))))
  const tookMs = revealOf(round) - revealOf(round - 1)
  const assertWithin = (claim: string, boundMs: number) =>
    assert.ok(tookMs <= boundMs, `${claim}: round ${round} took ${tookMs} ms, more than ${boundMs}`)
  assertWithin('claim 2', timetable.longestMs(round - 1))
  const checks = ['rounds under claim 2']
  if (tookMs >= Math.min(...timetable.limitsMs)) checks.push('rounds stretched to the limit')
  if (sitesWith(consortium, 'attacker', 'casualty').length > 0 || consortium.mbitPerSecond) return checks
  const agreementMs = timetable.exchangesAfter(round - 1) * maxLatencyMs
  assertWithin('needless wait', agreementMs + timetable.slowestMs + timetable.times.messageMs)
  return [...checks, 'rounds without a wait']
}

/** The weights are about 1, and have 24 bits. */
const roundingError = 1e-6

function checkContraction(log: RunLog, round: Step): string[] {
  const agreements = log.trainers.flatMap((site) => log.result(site, round)?.agreement ?? [])
  if (agreements.length === 0 && round < log.consortium.rounds) return []
  const subject = `contraction: the agreement after round ${round}`
  const complete = agreements.filter(({ received }) => log.trainers.every((site) => received.includes(site)))
  assert.ok(complete.length === log.trainers.length, `${subject} lacks an honest member`)
  let wereApart = false
  for (let i = 0; i < log.consortium.dimension; i++) {
    const before = rangeOf(agreements.map(({ before }) => Number(before[i])))
    const after = rangeOf(agreements.map(({ after }) => Number(after[i])))
    if (after.least < before.least - roundingError || after.most > before.most + roundingError)
      assert.fail(`${subject} leaves the honest range of weight ${i}`)
    if (after.width > before.width / 2 + roundingError)
      assert.fail(`${subject} takes the range of weight ${i} from ${before.width} to ${after.width}`)
    wereApart ||= before.width > 100 * roundingError
  }
  return [wereApart ? 'agreements on different models' : 'agreements on equal models']
}

function rangeOf(values: readonly number[]) {
  const [least, most] = [Math.min(...values), Math.max(...values)]
  return { least, most, width: most - least }
}
