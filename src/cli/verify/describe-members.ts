/** Words what a record says about each of its members. */
import type { PeerId } from '../../messaging/mesh.ts'
import { findLookAlike } from '../../peer/membership/names.ts'
import type { RecordFindings } from '../../results/record/check-record.ts'
import type { Spending } from '../../results/record/lineage.ts'
import type { Rounds } from '../../results/record/rounds.ts'
import { printable } from '../../util/coded-error.ts'
import { formatDuration } from '../../util/format.ts'

/** The first row is the header. */
export type Table = readonly (readonly string[])[]

/** The parts of a record's description that grow with the number of members. */
export interface MemberTexts {
  readonly names: (peers: readonly PeerId[]) => string
  readonly equivocations: readonly string[]
  readonly evaluators: readonly string[]
  /** Who has signed which weights. */
  readonly vouching: readonly string[]
  /** Waits and accusations. */
  readonly observations: readonly string[]
  readonly work: Table
  /** What members admit about their scripts. */
  readonly admissions: readonly string[]
  readonly statements: Table
  /** The rounds and the epsilon of all runs that trained the model. */
  readonly totals: Table
}

export const distanceText = (share: number) => `${Number((100 * share).toPrecision(2))} %`
export const roundsText = (rounds: Rounds) =>
  printable(rounds.map(([from, to]) => (from === to ? from : `${from}-${to}`)).join(', '), 60)
const trainedText = (trained: number | undefined, isExact: boolean) =>
  isExact ? `${trained ?? '-'}` : trained ? `at least ${trained}` : 'unknown'
const spendingText = ({ epsilon, delta, isDeclared }: Spending) =>
  `${epsilon} at delta ${delta}${isDeclared ? ', by its own code' : ''}`

/** Returns the members for which the others have waited a second or more. */
export function notableWaits(members: RecordFindings['members']) {
  return members.flatMap(({ peer, observed: { waitedMs, leastWaitedMs = 0 } }) => {
    const ms = waitedMs ?? leastWaitedMs
    const text = `${waitedMs === undefined ? 'at least ' : ''}${formatDuration(ms)} in all`
    return ms >= 1000 ? { peer, ms, text } : []
  })
}

/** Returns a function that lists members of any run by their names. Names that look alike get their ids. */
export function nameLister({ lineage }: RecordFindings): (peers: readonly PeerId[]) => string {
  const named = new Map(lineage.members.flatMap(({ peer, name }) => (name ? [[peer, name] as const] : [])))
  const nameOf = (peer: PeerId) => {
    const name = named.get(peer)
    return name && findLookAlike(named, peer, name) ? `${name} (${peer})` : (name ?? peer)
  }
  return (peers) => peers.map(nameOf).sort().join(', ')
}

export function textsInFull(findings: RecordFindings, names = nameLister(findings)) {
  const { settings, members, f, unobservedRounds, attendance, lineage } = findings
  const nameOf = (peer: PeerId) => names([peer])
  const sorted = members.toSorted((a, b) => nameOf(a.peer).localeCompare(nameOf(b.peer), 'en'))
  const vouching = findings.models.map(({ weights, vouchers, savedBy, distance, role, vouching, of, f }) => {
    const near = vouchers.filter((peer) => !savedBy.includes(peer))
    const how =
      near.length > 0
        ? `; ${names(near)} report that these weights are close to their own, within ${distanceText(distance)}`
        : ''
    const count = `${vouching} of ${of}${role === 'peer' ? '' : ` as ${role}`}, ${vouching > f ? '' : 'not '}more than f = ${f}`
    return `Weights ${weights}: signed by ${names(savedBy)}${how} (${count}).`
  })
  const shown = (value: number | undefined, digits = 0) => value?.toFixed(digits) ?? '-'
  const workOf = ({ peer, observed }: (typeof members)[number]) => [
    nameOf(peer),
    shown(observed.size),
    trainedText(observed.trained, unobservedRounds.length === 0),
    shown(observed.ignored),
    shown(observed.meanWeight, 3),
    roundsText(observed.rounds) || '-',
  ]
  const stated = sorted.map(({ peer, isMember, stated }) => {
    const lack = attendance?.absentThroughout.includes(peer) ? 'absent, so no statement' : 'no statement'
    if (stated === undefined) return [nameOf(peer), peer, isMember ? lack : 'removed']
    return [nameOf(peer), peer, stated.signedAt, stated.medoid, stated.scripts.join(' ') || '-']
  })
  const admissions = sorted.flatMap(({ peer, stated }) => [
    stated?.hasDiscarded &&
      `The script of ${nameOf(peer)} seemed to discard the swarm's model, and to train its own.`,
    stated?.hasUnchangedRounds &&
      `The script of ${nameOf(peer)} returned the parameters unchanged in some or all rounds.`,
  ])
  const totalOf = ({ peer, trained, isExact, privacy }: (typeof lineage.members)[number]) => {
    const last = members.find((one) => one.peer === peer)?.stated?.privacy
    const unbounded = `${privacy === 'none' ? 'not private' : 'unknown'}${last ? ` (the last run alone: ${last.epsilon})` : ''}`
    return [
      names([peer]),
      trainedText(trained, isExact),
      typeof privacy === 'string' ? unbounded : spendingText(privacy),
    ]
  }
  const texts: MemberTexts = {
    names,
    equivocations: sorted.flatMap(({ peer, equivocation: fault }) =>
      fault
        ? `${nameOf(peer)} equivocated: it signed two different messages in round ${fault.step} (${fault.tag}).`
        : [],
    ),
    evaluators: (settings.membership.evaluators ?? []).map(
      (peer) => `By the settings, ${nameOf(peer)} only evaluates, and does not train.`,
    ),
    vouching,
    observations: [
      ...notableWaits(sorted).map(({ peer, text }) => `The others waited ${text} for ${nameOf(peer)}.`),
      ...sorted.flatMap(({ peer, observed }) => {
        const bySeers = Map.groupBy(
          observed.faults,
          ({ witnesses }) => `${names(witnesses)}${witnesses.length > f ? '' : ' (not more than f)'}`,
        )
        return Array.from(
          bySeers,
          ([seers, all]) =>
            `${nameOf(peer)} is accused of ${printable(all.map(({ code }) => code).join(', '))} by ${seers}.`,
        )
      }),
    ],
    work: [['member', 'claimed size', 'trained', 'ignored', 'mean weight', 'rounds'], ...sorted.map(workOf)],
    admissions: admissions.filter((one) => typeof one === 'string'),
    statements: [['member', 'peer id', 'signed', 'medoid', 'script'], ...stated],
    totals: [['member', 'rounds trained', 'epsilon at most'], ...lineage.members.map(totalOf).sort()],
  }
  return { ...texts, workOf, totalOf }
}
