/** Says which members of a large swarm need an operator's attention, and why. The terminal and the page share it. */

import { isMany } from '../../util/format.ts'
import type { DaemonStatus } from '../status/status.ts'
import { listMembers } from './large-swarm.ts'
import { hasLeft, type MemberView, namesIn, viewMember } from './member-view.ts'

export interface Concern {
  /** Fits both one member and several, such as `broke the protocol`. */
  readonly reason: string
  readonly members: readonly MemberView[]
}

/** Returns the present members, as the peer with this status sees them. */
export function viewMembers(status: DaemonStatus): MemberView[] {
  const context = { observer: status, nameOf: namesIn(status) }
  return status.members.map((member) => viewMember(member, context))
}

/** The reasons for attention, the gravest first. */
const reasons: Readonly<Record<string, (member: MemberView, status: DaemonStatus) => boolean>> = {
  'broke the protocol': ({ peer, hasFaults }, { roster }) =>
    hasFaults || roster?.equivocators.includes(peer) === true,
  'mostly ignored by the rule': ({ isIgnored }) => isIgnored,
  'named in a finding': ({ peer }, { warnings = [] }) => warnings.some(({ about }) => about === peer),
  'absent since the start': ({ peer, state }, { attendance }) =>
    state === 'away' && attendance?.absentThroughout.includes(peer) === true,
  away: ({ state }) => state === 'away',
  late: ({ state }) => state === 'late',
  'missed many rounds': ({ missed = 0 }, { step }) => isMany(missed, step),
}

/** Groups the members that need attention, each under its gravest reason. */
export function findConcerns(members: readonly MemberView[], status: DaemonStatus): Concern[] {
  const groups = Map.groupBy(
    members.filter((member) => !hasLeft(member)),
    (member) => Object.keys(reasons).find((reason) => reasons[reason]?.(member, status)),
  )
  return Object.keys(reasons).flatMap((reason) => {
    const group = groups.get(reason)
    return group ? { reason, members: group } : []
  })
}

/**
 * Returns one fault for each code, with the total count and the names of the peers. Faults of members stay apart from
 * those of strangers, who can cause thousands.
 */
export function foldFaults(status: DaemonStatus, nameOf = namesIn(status)) {
  const members = new Set(status.members.map(({ peer }) => peer))
  const groups = Map.groupBy(status.faults, ({ peer, code }) => `${members.has(peer)} ${code}`)
  return [...groups.values()].flatMap((group) =>
    group.slice(0, 1).map((first) => ({
      ...first,
      who: members.has(first.peer)
        ? listMembers(group.map(({ peer }) => nameOf(peer)))
        : `${listMembers(
            group.map(({ peer }) => nameOf(peer)),
            3,
          )} (not in the roster)`,
      count: group.reduce((sum, { count }) => sum + count, 0),
      evidence: group.length === 1 ? first.evidence : undefined,
    })),
  )
}
