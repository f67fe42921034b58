/** The content of the page: a view of the swarm, computed from the status of the peers that the page can see. */

import { shownStep } from '../../util/format.ts'
import { asStaged } from '../status/finding-advice.ts'
import type { FiguresByName, WatchedPeer } from '../status/run-content.ts'
import type { DaemonStatus } from '../status/status.ts'
import { attendanceText } from './attendance-text.ts'
import { type Concern, findConcerns } from './attention.ts'
import { meanFigures, withComputedFigures } from './figures.ts'
import { headline, outdatedHeadline } from './headline.ts'
import { uncheckedLabelLines } from './label-check-text.ts'
import { listMembers, maxListedMembers } from './large-swarm.ts'
import {
  listNames,
  type MemberView,
  shortPeer,
  shownLabel,
  viewFormerMembers,
  viewMember,
} from './member-view.ts'
import type { SiteOutcome } from './outcome-view.ts'
import { privacyText } from './privacy-text.ts'

export interface SwarmView {
  /** What the swarm is doing, in a few sentences. */
  readonly summary: string
  /** Whether the run is unfinished, and its status is no longer renewed. Nobody knows then what the members do. */
  readonly isOutdated: boolean
  /** Says whom the round waits for, or is empty. It changes every few seconds. */
  readonly waiting: string
  /**
   * The status of the peer from whose viewpoint the swarm is shown. `viewSwarm` picks the first honest peer that is
   * still running, or else the first peer with a status.
   */
  readonly status: DaemonStatus
  /**
   * The model's metrics, averaged over the honest peers on this machine. Metrics that other members publish are not
   * included.
   */
  readonly figures: FiguresByName
  /** Says when `figures` were measured, and over how many peers they are a mean. */
  readonly measured: string
  readonly members: readonly MemberView[]
  /** The sentences of findings. If several peers have one about a member, its own are shown. */
  readonly findings: readonly string[]
  /** Whether the page summarises the members. */
  readonly isLarge: boolean
  /** The members that need attention, by the reason. */
  readonly concerns: readonly Concern[]
  /** Says who was absent, and how many attackers the run can still tolerate. Undefined if nobody was. */
  readonly attendance: string | undefined
  /** Says of the peers on this machine whose labels the check could not judge, and why. */
  readonly unchecked: readonly string[]
  /** One for each peer on this machine. */
  readonly outcomes: readonly SiteOutcome[]
  /** Whether all members run on this machine, in directories that may be gone afterwards. */
  readonly isRehearsal: boolean
  /** Whether the user has told this member to attack. It then has no operator to ask. */
  readonly isStaged: (peer: string) => boolean
  readonly nameOf: (peer: string) => string
}

/** Says what the operator can do about a member that broke the protocol. */
export function adviceOn({ peer, name }: MemberView, { phase, roster }: DaemonStatus): string {
  const ask = `Ask the operator of ${name} for the cause`
  if (phase === 'done' || roster === undefined) return `${ask} before you train together again.`
  const how = roster.equivocators.includes(peer) ? 'run here' : `${roster.needed} members run`
  return `${ask}. To remove it, ${how}: ${roster.command ?? 'medoid members'} remove ${peer}`
}

/**
 * Computes the content of the browser page. Returns undefined until a peer has reported its status.
 *
 * @param isLive whether the statuses are the current ones
 */
export function viewSwarm(peers: readonly WatchedPeer[], isLive = true): SwarmView | undefined {
  const running = peers.flatMap(({ status, isStopped }) => (status && !isStopped ? [status] : []))
  const honest = running.filter(({ attack }) => attack === undefined)
  const observer = honest[0] ?? peers.find(({ status }) => status !== undefined)?.status
  if (observer === undefined) return undefined
  const names = new Map(peers.map(({ name, status }) => [status?.peer, shownLabel(name)]))
  const nameOf = (peer: string) => observer.names?.[peer] ?? names.get(peer) ?? shortPeer(peer)
  const order = [...names.keys()]
  const rank = ({ peer }: MemberView) => (names.has(peer) ? order.indexOf(peer) : order.length)
  const members = observer.members
    .map((member) =>
      viewMember(member, { observer, nameOf, own: running.find(({ peer }) => peer === member.peer) }),
    )
    .concat(viewFormerMembers({ observer, nameOf }))
    .sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name, 'en', { numeric: true }))
  const isStaged = (peer: string) =>
    peers.some(({ status }) => status?.peer === peer && status.attack !== undefined)
  const list = (peers: readonly string[]) => listMembers(peers.map(nameOf))
  const isRehearsal = peers.length > 1
  const isOutdated = !isLive && observer.phase !== 'done'
  const opening = isOutdated ? outdatedHeadline(observer, isRehearsal) : headline(observer, members)
  return {
    summary: [opening, ...problemLines(observer), ...spentLines(observer, nameOf)].join(' '),
    isOutdated,
    waiting: waitingText(observer, nameOf),
    status: observer,
    figures: meanFigures(
      honest.flatMap(({ evaluation }) => (evaluation ? [withComputedFigures(evaluation)] : [])),
    ),
    measured: measuredText(honest),
    members,
    isLarge: members.length > maxListedMembers,
    concerns: findConcerns(members, observer),
    attendance:
      observer.attendance && attendanceText(observer.attendance, observer.swarm.f, list, 'as faulty'),
    unchecked: uncheckedLabelLines(
      honest.map(({ peer, labelCheck }) => ({ name: nameOf(peer), labelCheck })),
    ),
    findings: members.flatMap(({ peer }) => {
      const views = [honest.find((one) => one.peer === peer), observer]
      const found = views
        .map((view) => view?.warnings?.filter(({ about }) => about === peer))
        .find((some) => some?.length)
      return (
        (found ?? [])
          // Nobody can be removed after the run.
          .filter(({ code }) => code !== 'FINDING_ATTACKER' || observer.phase !== 'done')
          .map(({ code, message }) => message.slice(code.length))
          // The sentence gets the member's name as its subject.
          .map((text) =>
            text.replace(`: The member ${nameOf(peer)} (${peer})`, '').replace(`: The member ${peer}`, ''),
          )
          .map((text) => (isStaged(peer) ? asStaged(text) : text))
          .map((text) => nameOf(peer) + text)
      )
    }),
    outcomes: peers.map(({ name, status, verdict, choice, models }) => ({
      name: status ? nameOf(status.peer) : name,
      verdict,
      choice,
      models,
    })),
    isRehearsal,
    isStaged,
    nameOf,
  }
}

function problemLines({ failure, warnings = [] }: DaemonStatus): string[] {
  const codes = new Set(warnings.map(({ code }) => code).filter((code) => code.startsWith('MODEL_TRAINER_')))
  return [
    ...(failure ? [`This member has failed with ${failure.code}.`] : []),
    ...(codes.size > 0 ? [`The log warns about the script: ${[...codes].join(', ')}.`] : []),
  ]
}

function spentLines(status: DaemonStatus, nameOf: SwarmView['nameOf']): string[] {
  const { peer, privacy } = status
  if (privacy === undefined) return []
  return [
    `Privacy of ${nameOf(peer)}: ${privacyText(privacy)}.`,
    ...('isSpendingUnconfirmed' in status
      ? ['Its ledger is missing, damaged or outdated here, so more may have been spent.']
      : []),
  ]
}

/** Says in which round the figures were measured, which can lie far behind the current one. */
function measuredText(statuses: readonly DaemonStatus[]): string {
  const rounds = statuses.flatMap(({ evaluation, swarm }) =>
    evaluation ? shownStep({ step: evaluation.step, swarm }) : [],
  )
  if (rounds.length === 0) return ''
  const [first, last] = [Math.min(...rounds), Math.max(...rounds)]
  const after = first === last ? `after round ${last}` : `after rounds ${first} to ${last}`
  const when = last === 0 ? 'before training' : after
  return rounds.length > 1 ? `${when}, mean of ${rounds.length} sites` : when
}

function waitingText({ waitingFor, members }: DaemonStatus, nameOf: SwarmView['nameOf']): string {
  const training = members.flatMap(({ peer, patienceLeftMs }) => (patienceLeftMs === undefined ? [] : peer))
  const awaited = training.length > 0 ? training : waitingFor
  if (awaited.length === 0) return ''
  const who = awaited.length > 2 ? `${awaited.length} members` : listNames(awaited.map(nameOf))
  return training.length > 0 ? `${who} still training` : `waiting for ${who}`
}
