/** Words what a record says about many members: it groups those that are alike, and names those that stand out. */

import type { PeerId } from '../../messaging/mesh.ts'
import { maxListedMembers } from '../../results/dashboard/large-swarm.ts'
import type { RecordFindings } from '../../results/record/check-record.ts'
import { printable } from '../../util/coded-error.ts'
import { isMany } from '../../util/format.ts'
import { type MemberTexts, nameLister, notableWaits, type Table, textsInFull } from './describe-members.ts'

type Member = RecordFindings['members'][number]

/** The largest number of groups that a table lists. Members choose what they state, so each could be its own group. */
const maxGroups = 8

/** Returns a function that names few members, and counts many. */
export function briefLister(findings: RecordFindings): MemberTexts['names'] {
  const names = nameLister(findings)
  const all = findings.members.map(({ peer }) => peer)
  return (peers) => {
    if (peers.length <= maxListedMembers) return names(peers)
    const others = all.filter((peer) => !peers.includes(peer))
    if (others.length + peers.length !== all.length || others.length > maxListedMembers)
      return `${peers.length} members`
    return others.length === 0
      ? `all ${all.length} members`
      : `${peers.length} members (all but ${names(others)})`
  }
}

export function textsInBrief(findings: RecordFindings): MemberTexts {
  const { members, settings, attendance, f } = findings
  const full = textsInFull(findings)
  const names = briefLister(findings)
  const about = (holds: (member: Member) => unknown, say: (who: string) => string) => {
    const peers = members.filter(holds).map(({ peer }) => peer)
    return peers.length === 0 ? [] : [say(names(peers))]
  }
  const count = (peers: readonly PeerId[]) => (peers.length > 3 ? `${peers.length} members` : names(peers))
  const waits = notableWaits(members)
    .sort((a, b) => b.ms - a.ms)
    .slice(0, 3)
    .map(({ peer, text }) => `${names([peer])} (${text})`)
  const confirmedCodes = ({ observed }: Member) =>
    printable(
      observed.faults
        .flatMap(({ code, witnesses }) => (witnesses.length > f ? code : []))
        .sort()
        .join(', '),
    )
  const lackOf = ({ peer, isMember }: Member) => {
    if (!isMember) return 'removed'
    return attendance?.absentThroughout.includes(peer) ? 'absent, so no statement' : 'no statement'
  }
  const unusual = unusualMembers(findings)
  const [workHeader = []] = full.work
  const [totalsHeader = []] = full.totals
  return {
    names,
    equivocations: about(
      ({ equivocation }) => equivocation,
      (who) => `${who} equivocated, by signing two different messages in one round.`,
    ),
    evaluators: about(
      ({ peer }) => settings.membership.evaluators?.includes(peer),
      (who) => `By the settings, these only evaluate, and do not train: ${who}.`,
    ),
    vouching: vouchingInBrief(findings, names),
    observations: [
      ...(waits.length === 0 ? [] : [`The others waited longest for ${waits.join(', ')}.`]),
      ...[...new Set(members.map(confirmedCodes))].filter(Boolean).flatMap((codes) =>
        about(
          (member) => confirmedCodes(member) === codes,
          (who) => `More than f members accuse ${who} of ${codes}.`,
        ),
      ),
      ...about(
        (member) => member.observed.faults.length > 0 && confirmedCodes(member) === '',
        (who) => `Not more than f members, who may lie, accuse ${who} of a fault.`,
      ),
      unusual.length === 0
        ? 'No member was mostly ignored, or missed many rounds.'
        : `${unusual.length} of ${members.length} members were mostly ignored or missed many rounds${unusual.length > maxListedMembers ? `. The table has ${maxListedMembers} of them` : ''}.`,
    ],
    work: unusual.length === 0 ? [] : [workHeader, ...unusual.slice(0, maxListedMembers).map(full.workOf)],
    admissions: [
      ...about(
        ({ stated }) => stated?.hasDiscarded,
        (who) => `The script seemed to discard the swarm's model, and to train its own, at ${who}.`,
      ),
      ...about(
        ({ stated }) => stated?.hasUnchangedRounds,
        (who) => `The script returned the parameters unchanged in some or all rounds at ${who}.`,
      ),
    ],
    statements: groupRows(
      ['members', 'medoid', 'script'],
      members.map((member) => {
        const { peer, stated } = member
        return {
          peer,
          cells: stated ? [stated.medoid, stated.scripts.join(' ') || '-'] : [lackOf(member), ''],
        }
      }),
      count,
    ),
    totals: groupRows(
      ['members', ...totalsHeader.slice(2)],
      findings.lineage.members.map((member) => ({ peer: member.peer, cells: full.totalOf(member).slice(2) })),
      count,
    ),
  }
}

/** Honest members may each save slightly different weights, so only those with the most vouchers get a sentence. */
function vouchingInBrief(findings: RecordFindings, names: MemberTexts['names']): string[] {
  const { models } = findings
  const [first = ''] = textsInFull({ ...findings, models: models.slice(0, 1) }, names).vouching
  const others = models.slice(1)
  const backed = others.filter(({ vouching, f }) => vouching > f).length
  if (others.length === 0) return first === '' ? [] : [first]
  return [
    first,
    `Other weights were signed by ${names(others.flatMap(({ savedBy }) => savedBy))}: ${others.length} in all, of which ${backed} with more than f vouchers.`,
  ]
}

/** Returns the members that were mostly ignored or missed many rounds, those that counted least first. */
function unusualMembers({ members, settings }: RecordFindings): Member[] {
  const trainers = members.filter(({ peer }) => !settings.membership.evaluators?.includes(peer))
  const rounds = Math.max(...trainers.map(({ observed }) => observed.trained ?? 0))
  const counted = ({ observed: { trained = 0, ignored = 0 } }: Member) => trained - ignored
  return trainers
    .filter(
      ({ observed: { trained = 0, ignored = 0 } }) =>
        ignored > (2 / 3) * trained || isMany(rounds - trained, rounds),
    )
    .sort((a, b) => counted(a) - counted(b))
}

/** Returns a table with one row for all members whose cells are equal, the largest group first. */
function groupRows(
  header: readonly string[],
  rows: readonly { readonly peer: PeerId; readonly cells: readonly string[] }[],
  count: MemberTexts['names'],
): Table {
  const groups = [...Map.groupBy(rows, ({ cells }) => JSON.stringify(cells)).values()].sort(
    (a, b) => b.length - a.length,
  )
  const who = (group: typeof rows) => count(group.map(({ peer }) => peer))
  const rest = groups.slice(maxGroups).flat()
  return [
    header,
    ...groups.slice(0, maxGroups).map((group) => [who(group), ...(group[0]?.cells ?? [])]),
    ...(rest.length === 0 ? [] : [[who(rest), ...header.slice(1).map(() => 'various')]]),
  ]
}
