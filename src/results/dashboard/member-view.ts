/** One member, as the page and `medoid status` describe it. */

import { formatDuration } from '../../util/format.ts'
import type { FiguresByName, RunState } from '../status/run-content.ts'
import type { DaemonStatus } from '../status/status.ts'
import { type StepEvaluation, withComputedFigures } from './figures.ts'
import { isIgnoredBeyondChance, type Treatment, treatmentOf } from './treatment.ts'
import { quantisationRatio } from './update-norm.ts'

export type MemberStatus = DaemonStatus['members'][number]

export type MemberState = 'joining' | 'working' | 'late' | 'away' | 'back' | 'replaced' | 'removed' | 'done'

export interface MemberView extends Partial<MemberStatus> {
  readonly peer: string
  readonly name: string
  readonly state: MemberState
  readonly treatment: Treatment
  /** Whether to name the member as ignored. One that is not named need not count: see `treatment`. */
  readonly isIgnored: boolean
  /** Whether the member's vector was missing in the last step. */
  readonly isMissing: boolean
  /** Whether the member provably broke the protocol. */
  readonly hasFaults: boolean
  /** The member's last measurement of the model. */
  readonly measurement?: StepEvaluation | undefined
  readonly figures: FiguresByName
  /** Short facts, such as `came back once`. */
  readonly remarks: readonly string[]
  /** Those that change within a round, such as `waits for peer 3`. */
  readonly waits: readonly string[]
}

export interface MemberContext {
  /** The status of the peer from whose viewpoint the member is described. */
  readonly observer: DaemonStatus
  /** The member's own status, if it runs on this machine. */
  readonly own?: DaemonStatus | undefined
  readonly nameOf: (peer: string) => string
}

/** The number of steps for which a member is shown as `back` after it has reconnected. */
const backSteps = 2

/** Returns the last characters of a peer id. The first characters are the same for all peers. */
export const shortPeer = (peer: string): string => `…${peer.slice(-6)}`

/** Returns a function that gives the name of a peer, or else the end of its id. */
export const namesIn =
  ({ names }: Pick<DaemonStatus, 'names'>) =>
  (peer: string): string =>
    names?.[peer] ?? shortPeer(peer)

/** The label of a member's own curve, as it is stored and exported. */
export const ownCurve = 'this peer'

/** Returns the label of a curve as the dashboard shows it. */
export const shownLabel = (curve: string): string => (curve === ownCurve ? 'this member' : curve)

/** Returns the names of members by the labels of their curves. A label stays the same when its member gets a name. */
export function curveNames(state: RunState | undefined): Map<string, string> {
  const peers = state?.kind === 'swarm' ? state.peers : []
  const labelOf = (peer: string) => peers.find(({ status }) => status?.peer === peer)?.name ?? shortPeer(peer)
  return new Map(Object.entries(peers[0]?.status?.names ?? {}).map(([peer, name]) => [labelOf(peer), name]))
}

export const hasLeft = ({ state }: MemberView): boolean => state === 'replaced' || state === 'removed'

export const countTimes = (count: number): string => ['never', 'once', 'twice'][count] ?? `${count} times`

/** Formats up to three names as "a, b and c", and more as "a, b, c and 2 more". */
export function listNames(names: readonly string[]): string {
  if (names.length > 3) return `${names.slice(0, 3).join(', ')} and ${names.length - 3} more`
  return names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`
}

/**
 * Says who vouches for the final model in the signed record, and whether that is enough.
 *
 * @param isBrief whether to count many signers instead of naming them
 */
export function vouchText(
  { signers, needed, takeFrom = [] }: NonNullable<DaemonStatus['record']>,
  nameOf: MemberContext['nameOf'],
  isBrief = false,
): string {
  const enough = signers.length < needed ? 'too few' : 'enough'
  const holders = takeFrom
    .map(nameOf)
    .sort()
    .slice(0, isBrief ? 3 : undefined)
  const advice = holders.length === 0 ? '' : `; take the model of ${holders.join(' or ')}`
  const who =
    isBrief && signers.length > 3 ? `${signers.length} members` : signers.map(nameOf).sort().join(', ')
  return `vouched for by ${who} (${enough}: ${needed} needed)${advice}`
}

export function viewMember(member: MemberStatus, { observer, own, nameOf }: MemberContext): MemberView {
  const { peer, history, published, replaces, patienceLeftMs, patienceVoteMs } = member
  const measurement = own?.evaluation ?? published
  const state = stateOf(member, observer)
  const awaited = own === undefined || own.phase === 'done' ? [] : own.waitingFor
  const isMissing = state === 'away' || history?.recent.endsWith('m') === true
  const hasFaults = observer.faults.some((fault) => fault.peer === peer)
  // A late script's daemon sends an empty update, whose weight says nothing. A real one stays visible, whatever its sender claims.
  const isEmptyUpdate = (member.influence?.length ?? 0) < quantisationRatio
  return {
    ...member,
    ...(isMissing && isEmptyUpdate && { influence: undefined }),
    ...(state === 'away' && { roundTripMs: undefined }),
    name: nameOf(peer),
    state,
    isMissing,
    isIgnored: isIgnoredBeyondChance(member),
    hasFaults,
    treatment: treatmentOf(member, { hasFaults, isMissing }),
    measurement,
    figures: measurement === undefined ? {} : withComputedFigures(measurement),
    remarks: [
      ...(member.evaluatesOnly ? ['only evaluates'] : []),
      ...(own?.attack === undefined ? [] : [`set to attack: ${own.attack}`]),
      ...(patienceVoteMs === undefined ? [] : [`votes for a patience of ${formatDuration(patienceVoteMs)}`]),
      ...(replaces === undefined ? [] : [`replaces ${nameOf(replaces)}`]),
      ...(history?.returns ? [`came back ${countTimes(history.returns)}`] : []),
    ],
    waits: [
      ...(awaited.length > 0 ? [`waits for ${listNames(awaited.map(nameOf))}`] : []),
      ...(patienceLeftMs === undefined
        ? []
        : [`still working, awaited for up to ${formatDuration(patienceLeftMs)}`]),
    ],
  }
}

/** Returns a view of each former member that a roster change removed or replaced. */
export function viewFormerMembers({ observer, nameOf }: MemberContext): MemberView[] {
  const { roster, members, formerMembers = [] } = observer
  return (roster?.changes ?? []).flatMap(({ out: peer, in: successor }) => {
    if (peer === undefined || members.some((member) => member.peer === peer)) return []
    const counted = formerMembers.find((member) => member.peer === peer)
    const member = {
      peer,
      role: 'peer',
      lastHeardStep: 0,
      missed: 0,
      ...counted,
      self: false,
      connected: false,
    }
    const view = viewMember(member, { observer, nameOf })
    const treatment = treatmentOf(member, { hasFaults: view.hasFaults, isMissing: true })
    return { ...view, treatment, state: successor ? 'replaced' : 'removed' }
  })
}

function stateOf(member: MemberStatus, { phase, step, stalled, waitingFor }: DaemonStatus): MemberState {
  const { peer, connected, history, lastHeardStep, missed } = member
  // Members leave when they are done, so at the end only their last vector tells whether they were away.
  if (phase === 'done') return connected || missed === 0 || lastHeardStep >= step ? 'done' : 'away'
  if (!connected) return 'away'
  if (phase !== 'learning' && step === 0) return 'joining'
  if (stalled && waitingFor.includes(peer)) return 'late'
  if (history?.returns && step <= history.returnStep + backSteps) return 'back'
  return missed > 0 && (lastHeardStep < step || history?.recent.endsWith('m')) ? 'late' : 'working'
}
