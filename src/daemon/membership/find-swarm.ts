/**
 * Finds the settings of a peer's swarm. A founder takes them from its swarm file, a joining peer requests them from a
 * member, and a restarted peer reads them from its state directory.
 */

import { join } from 'node:path'
import { peerError } from '../../peer/errors.ts'
import type { Host } from '../../peer/host/host.ts'
import type { Identity } from '../../peer/identity.ts'
import { maxDescriptionLength } from '../../peer/limits/membership.ts'
import { fetchDocument } from '../../peer/membership/admission-client.ts'
import { verifyRoster } from '../../peer/membership/roster.ts'
import {
  type SwarmDocument,
  signDocument,
  swarmIdOf,
  verifyDocument,
} from '../../peer/membership/swarm-document.ts'
import { canReturn } from '../../protocols/recovery-method.ts'
import { swarmError } from '../../settings/swarm-file/errors.ts'
import { requireAdmitted } from '../../settings/swarm-file/resize-swarm.ts'
import { checkFounder, type ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { withEditionOf, withoutUpgradeNotice } from '../../settings/swarm-file/stored-description.ts'
import {
  decodeSwarmDescription,
  formatSwarmDescription,
  parseSwarmDescription,
} from '../../settings/swarm-file/swarm-file.ts'
import { CodedError, isCodedError } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { daemonError } from '../errors.ts'
import { stateError } from '../state/errors.ts'
import { readMembership, type StoredMembership } from '../state/state-directory.ts'
import { checkNextRun, type RequestedRun } from './check-next-run.ts'
import { FounderWait } from './founder-wait.ts'
import { followsMissedRun } from './missed-runs.ts'

/** How a peer finds its swarm. */
export type SwarmOrigin =
  /**
   * This peer is the founder. It starts `swarm`, or continues it after a restart. Get `swarm` from `readSwarmFile` or
   * `resolveSwarm`.
   */
  | { readonly kind: 'found'; readonly swarm: ResolvedSwarm }
  /**
   * This peer joins a swarm. `address` lists multiaddrs of its members, separated by commas. If `swarmId` is set, the
   * swarm must have this id. With `swarmId` and the option `mdns`, `address` may be empty. With `mayContinue`, the swarm
   * may continue the run in the state directory.
   */
  | {
      readonly kind: 'join'
      readonly address: string
      readonly swarmId?: string
      readonly mayContinue?: boolean
      /** With `mayContinue`: the changes that the next run may bring. */
      readonly requested?: RequestedRun
      /** Whether this peer has derived `swarmId` from `requested`. After a run that it has missed, the id is another. */
      readonly isDerived?: boolean
    }
  /** Continues the swarm whose settings are saved in the state directory. */
  | { readonly kind: 'resume' }

export interface KnownSwarm extends ResolvedSwarm {
  readonly id: string
  readonly document: SwarmDocument
  /** The roster and the members' addresses, as saved in the state directory. Absent before this peer's admission. */
  readonly membership?: StoredMembership
}

export interface FindSwarmOptions {
  readonly origin: SwarmOrigin
  /** Saves resolving the settings again, if it has the same ones. */
  readonly known?: ResolvedSwarm | undefined
  readonly data: string
  readonly identity: Identity
  /** Starts this peer's libp2p node. Called only when joining, to request the description of the swarm. */
  readonly openHost: () => Promise<Host>
  readonly log: Log
  readonly signal: AbortSignal
}

/**
 * Returns the swarm of this peer.
 *
 * @throws DAEMON_ALREADY_BEGAN if this peer was restarted, but its protocol does not let members return. This is
 *   checked before any connection is opened
 * @throws DAEMON_NOTHING_TO_RUN, DAEMON_ANOTHER_SWARM, DAEMON_BAD_STATE
 * @throws SWARM_* if a received description is invalid, and the errors of `fetchDocument`
 */
export async function findSwarm(options: FindSwarmOptions): Promise<KnownSwarm> {
  const { origin, data, identity } = options
  const membership = await readMembership(data)
  const damaged = (cause: Error) => {
    const path = join(data, 'swarm.json')
    throw stateError({ code: 'DAEMON_BAD_STATE', path, reason: cause.message }, { cause })
  }
  if (membership !== undefined) await verifyDocument(membership.document).catch(damaged)
  let resolved = origin.kind === 'found' ? origin.swarm : options.known
  if (membership?.hasBegun) {
    resolved = resolveDocument(membership.document, resolved)
    checkReturn(data, membership, resolved)
  }
  const { document, swarm } = await openOrigin(options, membership, resolved)
  const id = swarmIdOf(document)
  if (membership === undefined) return { ...swarm, id, document }

  const stored = swarmIdOf(membership.document)
  if (stored !== id && (await continuesStoredRun(options, membership, { document, swarm })))
    return { ...swarm, id, document, isContinuing: true }
  if (stored !== id) throw daemonError({ code: 'DAEMON_ANOTHER_SWARM', data, stored, given: id })
  // An outline and its complete document have one id. This member keeps the one that it has stored.
  const isSame = document.description === membership.document.description
  const own = isSame ? { document, swarm } : parseDocument(membership.document, undefined)
  const check = { document, roles: swarm.roles, self: undefined }
  await verifyRoster(membership.signed, check)
    .then(() => requireAdmitted(swarm, membership, identity.peer))
    .catch(damaged)
  return { ...own.swarm, id, document: own.document, membership }
}

/** Whether the swarm continues the stored run, directly or after missed runs. @throws DAEMON_CANNOT_CONTINUE */
async function continuesStoredRun(
  { origin, data, log }: FindSwarmOptions,
  membership: StoredMembership,
  { document, swarm: { settings } }: SignedSwarm,
): Promise<boolean> {
  const isNext = settings.continues?.swarm === swarmIdOf(membership.document)
  if (origin.kind !== 'join') return isNext
  const { mayContinue, requested, isDerived } = origin
  if (!mayContinue) return false
  if (requested === undefined || (isNext && isDerived)) return isNext
  if (!isNext && !(await followsMissedRun(data, membership, settings))) return false
  const offered = { settings, founder: document.founder, isAfterMissedRun: !isNext }
  await checkNextRun({ data, membership }, offered, requested)
  if (!isNext)
    log.warn(
      `this member has missed a run, which ended with round ${settings.continues?.step}; it takes the model from the others`,
    )
  return true
}

/** @throws DAEMON_ALREADY_BEGAN if this member was away, and the protocol does not let members return */
function checkReturn(
  data: string,
  { document, signed }: StoredMembership,
  { protocol, plan }: ResolvedSwarm,
): void {
  if (canReturn({ protocol, plan })) return
  const { run } = signed.roster
  throw daemonError({
    ...{ code: 'DAEMON_ALREADY_BEGAN', data, swarm: swarmIdOf(document), run },
    protocol: protocol.text,
  })
}

interface SignedSwarm {
  readonly document: SwarmDocument
  readonly swarm: ResolvedSwarm
}

async function openOrigin(
  options: FindSwarmOptions,
  membership: StoredMembership | undefined,
  resolved: ResolvedSwarm | undefined,
): Promise<SignedSwarm> {
  const { origin, data, identity } = options
  switch (origin.kind) {
    case 'found': {
      const { swarm, description } = describeForMembers(origin.swarm, membership)
      checkFounder(swarm, identity.peer)
      if (description.length > maxDescriptionLength) {
        const value = `${description.length} characters long, with the columns and classes of the founder's data,`
        const allowed = `at most ${maxDescriptionLength}. Name fewer columns under data.inputs, or shorter classes`
        throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'the swarm file', value, allowed })
      }
      return { document: await signDocument(identity, description), swarm }
    }
    case 'join':
      // A returning member already has the description on disk, so it needs no other member here. If the origin
      // has no swarm id, the address shows whether it is the same swarm.
      if (membership !== undefined && isSameSwarm(origin, membership))
        return parseDocument(membership.document, resolved)
      return parseReceived(await requestDocument(options, origin, membership), resolved)
    case 'resume':
      if (membership === undefined) throw daemonError({ code: 'DAEMON_NOTHING_TO_RUN', data })
      return parseDocument(membership.document, resolved)
    default:
      return origin satisfies never
  }
}

type JoinOrigin = Extract<SwarmOrigin, { readonly kind: 'join' }>

async function requestDocument(
  { data, identity, openHost, log, signal }: FindSwarmOptions,
  { address, swarmId, mayContinue, isDerived }: JoinOrigin,
  membership: StoredMembership | undefined,
): Promise<SwarmDocument> {
  checkOwnId(address, identity, log)
  const { node } = await openHost()
  using wait = mayContinue ? new FounderWait(log) : undefined
  const request = {
    address,
    ...(membership && mayContinue && swarmId && { earlierId: swarmIdOf(membership.document) }),
    onRetry: (problem: CodedError) => (wait ? wait.addFailure(problem) : log.warn(...logLineOf(problem))),
    signal,
  }
  try {
    return await fetchDocument(node, { ...request, ...(swarmId !== undefined && { swarmId }) })
  } catch (error) {
    if (!isDerived || membership === undefined || !isCodedError(error, 'PEER_WRONG_SWARM')) throw error
    const { document, swarm } = parseReceived(await fetchDocument(node, request), undefined)
    if (await followsMissedRun(data, membership, swarm.settings)) return document

    const { continues, training } = swarm.settings
    if (continues?.swarm !== swarmIdOf(membership.document)) throw error
    const ids = { expected: `${swarmId}`, found: swarmIdOf(document) }
    throw peerError({ code: 'PEER_WRONG_SWARM', ...ids, rounds: training.steps })
  }
}

/** A peer cannot dial its own id. @throws PEER_BAD_ADDRESS if no address has another one */
function checkOwnId(address: string, { peer }: Identity, log: Log): void {
  const all = address.split(',')
  const own = all.filter((one) => one.endsWith(`/p2p/${peer}`))
  if (own[0] === undefined) return
  const reason =
    "it ends in this member's own id. Pass the address of another member, or give a new member its own directory with --data"
  const isLeftOut = own.length < all.length
  const error = peerError({ code: 'PEER_BAD_ADDRESS', address: own[0], reason, isLeftOut })
  if (!isLeftOut) throw error
  log.warn(...logLineOf(error))
}

/** Returns the swarm with the text that a founder signs. A stored run of the same file keeps its edition and its text. */
function describeForMembers(
  swarm: ResolvedSwarm,
  membership: StoredMembership | undefined,
): { readonly swarm: ResolvedSwarm; readonly description: string } {
  const stored = membership?.document.description
  if (stored !== undefined) {
    const begun = withEditionOf(decodeSwarmDescription(stored), swarm)
    if (formatSwarmDescription(begun.settings) === withoutUpgradeNotice(stored))
      return { swarm: begun, description: stored }
  }
  return { swarm, description: formatSwarmDescription(swarm.settings) }
}

/**
 * Whether `origin` shows that this peer does not go on with its stored run. A founder's other settings do not show
 * that, because they lack what it has yet to take from its model and data.
 */
export function asksForAnotherRun(origin: SwarmOrigin, membership: StoredMembership): boolean {
  if (origin.kind === 'resume') return false
  if (origin.kind === 'found')
    return origin.swarm.settings.continues?.swarm === swarmIdOf(membership.document)
  // An unknown address may be that of a member that was added later.
  if (origin.swarmId === undefined && !origin.mayContinue) return false
  return !isSameSwarm(origin, membership)
}

function isSameSwarm(
  { address, swarmId }: JoinOrigin,
  { document, addresses, signed }: StoredMembership,
): boolean {
  if (swarmId !== undefined) return swarmId === swarmIdOf(document)
  const peers = [...signed.roster.members.map(({ peer }) => peer), ...Object.keys(addresses)]
  return address.split(',').some((one) => peers.some((peer) => one.endsWith(`/p2p/${peer}`)))
}

/** Returns the swarm that a document describes. Reuses `resolved` if it has the same settings. */
function resolveDocument({ description }: SwarmDocument, resolved: ResolvedSwarm | undefined): ResolvedSwarm {
  const isSame =
    resolved !== undefined && formatSwarmDescription(resolved.settings) === withoutUpgradeNotice(description)
  return isSame ? resolved : parseSwarmDescription(description)
}

/** The founder has checked its settings. So if this peer cannot read them, it probably lacks a setting, a rule or a model. */
function parseReceived(document: SwarmDocument, resolved: ResolvedSwarm | undefined): SignedSwarm {
  try {
    return parseDocument(document, resolved)
  } catch (cause) {
    if (!isCodedError(cause)) throw cause
    const sentence = cause.message.slice(`${cause.code}: `.length)
    const remedy =
      'The founder has signed this, and probably has a newer medoid. Upgrade medoid and join again.'
    throw new CodedError(cause.problem, `${sentence} ${remedy}`, { cause })
  }
}

function parseDocument(document: SwarmDocument, resolved: ResolvedSwarm | undefined): SignedSwarm {
  const swarm = resolveDocument(document, resolved)
  const { sha256 } = swarm.settings.modelFile
  if (swarm.modelKind === 'file' && sha256 === 'none') {
    const allowed = 'the digest of the model, which the founder sets'
    throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'modelFile.sha256', value: sha256, allowed })
  }
  return { document, swarm }
}
