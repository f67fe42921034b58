/**
 * Joins a swarm: gets the swarm's signed description (the swarm document) from any member, and then the roster from the
 * founder. The Noise handshake proves who answers. The founder's signatures prove that the document and the roster are
 * authentic.
 */

import { randomUUID } from 'node:crypto'
import type { Connection, IdentifyResult, Libp2p, Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { foreignWireVersion, protocolId, wireVersionOf } from '../../gossip/wire.ts'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { type CodedError, isCodedError, printable, reasonOf } from '../../util/coded-error.ts'
import { abortable } from '../../util/signal.ts'
import { systemClock } from '../base/system.ts'
import { peerError, wireVersionError } from '../errors.ts'
import type { Identity } from '../identity.ts'
import {
  candidatePauseMs,
  firstJoinPauseMs,
  lastJoinPauseMs,
  maxAdmissionAnswerBytes,
  maxMembers,
  maxRosterChanges,
} from '../limits/membership.ts'
import { maxAddresses } from '../limits/network.ts'
import { dialableAddresses, isOnThisMachine } from '../network/addresses.ts'
import { dialFirst } from '../network/dial-first.ts'
import { parseAddress, parseAddresses } from '../network/invitation.ts'
import { describeDialFailure } from '../network/local-network-permission.ts'
import {
  type AddressBook,
  type AdmissionAnswer,
  answerSchema,
  BadFrameError,
  type CompleteSwarm,
  type JoinerRequest,
  receiveJson,
  sendJson,
} from './admission-frames.ts'
import { proveKey } from './key-proof.ts'
import type { SignedName } from './names.ts'
import { type SwarmRoles, verifyRoster } from './roster.ts'
import type { ProvenChange } from './roster-change.ts'
import { type SwarmDocument, swarmIdOf, verifyDocument } from './swarm-document.ts'

/** The time limit for dialling a peer, for fetching the swarm's signed settings, and for closing a stream. */
const answerTimeoutMs: Milliseconds = 15_000

/** How long to wait for a peer's list of protocols. The list is needed only to explain a version mismatch. */
const identifyTimeoutMs: Milliseconds = 2_000

export interface FetchDocumentOptions {
  /** Multiaddrs of one or more members, separated by commas. Each ends in /p2p/<peer id>. */
  readonly address: string
  /**
   * The id of the only swarm to accept.
   * @default any
   */
  readonly swarmId?: string
  /** The id of the swarm that `swarmId` continues. A member that still answers with that one is asked again. */
  readonly earlierId?: string
  /**
   * For a host with a throwaway key: the key of the site that asks. Such a caller does not wait for the members' votes.
   * @default the host's own key
   */
  readonly actsFor?: Identity | 'nobody'
  /** Tells the member which signed fact stops this peer. */
  readonly otherFact?: string
  /** Called when the first attempt fails and will be retried, and again whenever the error code changes. */
  readonly onRetry?: (problem: CodedError) => void
  readonly signal: AbortSignal
}

/**
 * Gets the swarm's signed settings from the member at `address` and checks them. Waits until the member can be reached.
 *
 * @throws PEER_BAD_ADDRESS, PEER_WIRE_VERSION, PEER_BAD_ANSWER, PEER_WRONG_SWARM, PEER_FORGED_SWARM; if the member
 *   withholds the settings: PEER_NOT_LISTED, PEER_SWARM_FULL, PEER_OTHER_SWARM, PEER_NOT_A_MEMBER_YET
 */
export async function fetchDocument(host: Libp2p, options: FetchDocumentOptions): Promise<SwarmDocument> {
  const targets = parseAddresses(options.address)
  return tryUntilAnswered(
    () => askAny(host, targets, (target) => fetchOnce(host, target, options), options.signal),
    { ...options, waitsForVotes: options.actsFor === undefined },
  )
}

async function fetchOnce(
  host: Libp2p,
  target: Multiaddr,
  options: FetchDocumentOptions,
): Promise<SwarmDocument> {
  const signal = AbortSignal.any([options.signal, AbortSignal.timeout(answerTimeoutMs)])
  const [peer, caller] = [peerOf(target), host.peerId.toString()]
  const { otherFact, swarmId, actsFor } = options
  const self = actsFor === 'nobody' ? 'the id that medoid key prints' : (actsFor?.peer ?? caller)
  const proof = typeof actsFor === 'object' ? await proveKey(actsFor, caller) : undefined
  try {
    for await (const answer of request(
      host,
      [target],
      { ask: 'document', swarmId, proof, otherFact },
      signal,
    )) {
      if (answer.is === 'refused') throw peerError({ code: answer.code, peer, self, name: '' })
      if (answer.is === 'candidate') throw await leaveUntilVoted(host, peer, self, answer.needed)
      if (answer.is !== 'document')
        throw peerError({ code: 'PEER_BAD_ANSWER', peer, reason: 'it did not send the swarm document' })
      if (swarmIdOf(answer.document) === options.earlierId) {
        const reason = 'it is still in the earlier run, and must be started with the same --rounds'
        throw peerError({ code: 'PEER_ADMISSION_LOST', peer, reason })
      }
      await verifyDocument(answer.document, options.swarmId)
      return answer.document
    }
  } catch (cause) {
    options.signal.throwIfAborted()
    if (!signal.aborted) throw cause
    throw peerError({ code: 'PEER_ADMISSION_LOST', peer, reason: 'it did not answer in time' }, { cause })
  }
  throw peerError({ code: 'PEER_ADMISSION_LOST', peer, reason: 'it closed the stream' })
}

/** Hangs up, because the member would report a connection that stays idle until the next request. */
async function leaveUntilVoted(
  host: Libp2p,
  peer: PeerId,
  self: string,
  needed: number,
): Promise<CodedError> {
  await host.hangUp(peerIdFromString(peer))
  return peerError({ code: 'PEER_NOT_A_MEMBER_YET', self, needed })
}

export interface JoinOptions {
  readonly address: string
  readonly document: SwarmDocument
  readonly roles: SwarmRoles
  /** The name that this peer asks for. */
  readonly name?: string | undefined
  /** An additional check of a member's answer. If it throws, this peer asks the next member listed in `address`. */
  readonly verify?: (swarm: CompleteSwarm) => void
  /** Called with the number of members that are present, whenever the founder reports it. */
  readonly onPresent?: (present: number) => void
  /** Called when the first attempt fails and will be retried, and again whenever the error code changes. */
  readonly onRetry?: (problem: CodedError) => void
  readonly signal: AbortSignal
}

/**
 * Asks the peer at `address` for admission, and waits until the swarm is complete. Asks again if the connection ends.
 * Returns the signed roster and the addresses of the members.
 *
 * @throws PEER_WIRE_VERSION, PEER_BAD_ANSWER, PEER_BAD_ROSTER; if admission is refused: PEER_SWARM_FULL,
 *   PEER_NOT_LISTED, PEER_KEY_IN_USE, PEER_OTHER_SWARM, PEER_NAME_TAKEN
 */
export async function join(host: Libp2p, options: JoinOptions): Promise<CompleteSwarm> {
  const targets = parseAddresses(options.address)
  const ask = async (member: Multiaddr) => {
    const swarm = await joinOnce(host, member, options)
    options.verify?.(swarm)
    return { ...swarm, addresses: withInvited(swarm.addresses, targets) }
  }
  return tryUntilAnswered(() => askAny(host, targets, ask, options.signal), options)
}

/**
 * Returns a copy of the address book that also contains the addresses which the user gave for joining (`invited`).
 *
 * The book came from one member, which might be an attacker that leaves everybody else out. The user's addresses then
 * still let this peer reach the swarm.
 */
export function withInvited(book: AddressBook, invited: readonly Multiaddr[]): AddressBook {
  const merged = { ...book }
  for (const address of invited) {
    const known = merged[peerOf(address)] ?? []
    if (!known.includes(`${address}`))
      merged[peerOf(address)] = [`${address}`, ...known].slice(0, maxAddresses)
  }
  return merged
}

const temporaryFailures = new Set(['PEER_UNREACHABLE', 'PEER_ADMISSION_LOST', 'PEER_NOT_A_MEMBER_YET'])

/**
 * Repeats `attempt` until the asked peer answers. The pauses between attempts are random and grow. Calls `onRetry`
 * after the first failed attempt, and whenever the reason of the failure changes.
 */
async function tryUntilAnswered<T>(
  attempt: () => Promise<T>,
  {
    onRetry,
    signal,
    waitsForVotes = true,
  }: Pick<JoinOptions, 'onRetry' | 'signal'> & { readonly waitsForVotes?: boolean },
): Promise<T> {
  let reported: string | undefined
  for (let pauseMs = firstJoinPauseMs; ; pauseMs = Math.min(2 * pauseMs, lastJoinPauseMs)) {
    const since = systemClock.now()
    try {
      return await attempt()
    } catch (error) {
      signal.throwIfAborted()
      if (!isCodedError(error) || !temporaryFailures.has(error.code)) throw error
      if (error.code === 'PEER_NOT_A_MEMBER_YET' && !waitsForVotes) throw error
      if (error.code === 'PEER_NOT_A_MEMBER_YET') pauseMs = Math.min(pauseMs, candidatePauseMs)
      if (error.code !== reported) onRetry?.(error)
      reported = error.code
    }
    // A long attempt means that this peer was admitted and waited for the other members. So the pauses start
    // anew.
    if (systemClock.now() - since > lastJoinPauseMs) pauseMs = firstJoinPauseMs
    await systemClock.sleep(pauseMs * (0.5 + Math.random()), { signal })
    signal.throwIfAborted()
  }
}

async function joinOnce(host: Libp2p, first: Multiaddr, options: JoinOptions): Promise<CompleteSwarm> {
  const result = await requestAdmission(host, [first], options)
  if (!Array.isArray(result)) return result
  if (result.length === 0) {
    const reason =
      'it waits for the roster itself, and has no address of the founder. Join through the founder'
    throw peerError({ code: 'PEER_ADMISSION_LOST', peer: peerOf(first), reason })
  }
  const swarm = await requestAdmission(host, result.map(parseAddress), options)
  if (!Array.isArray(swarm)) return swarm
  const reason = 'it redirects joiners, but not to the founder'
  throw peerError({ code: 'PEER_BAD_ANSWER', peer: peerOf(first), reason })
}

/** Requests the roster from a connected peer, without retrying. Returns undefined if that peer has no roster. */
export function requestRoster(
  host: Libp2p,
  { remotePeer }: Connection,
  options: Pick<JoinOptions, 'document' | 'roles' | 'signal'>,
): Promise<CompleteSwarm | undefined> {
  return requestRosterAt(host, [multiaddr(`/p2p/${remotePeer}`)], options)
}

/** Like `requestRoster`, for the peer at the addresses `targets`. */
export async function requestRosterAt(
  host: Libp2p,
  targets: readonly Multiaddr[],
  options: Omit<JoinOptions, 'address'>,
): Promise<CompleteSwarm | undefined> {
  const answer = await requestAdmission(host, targets, options)
  return Array.isArray(answer) ? undefined : answer
}

/**
 * Asks the peer at the addresses `targets` for admission. Returns the signed roster and the members' addresses. If that
 * peer redirects to the founder, returns the founder's addresses instead.
 */
async function requestAdmission(
  host: Libp2p,
  targets: readonly Multiaddr[],
  { document, roles, name, onPresent, signal }: Omit<JoinOptions, 'address'>,
): Promise<CompleteSwarm | string[]> {
  const addresses = host
    .getMultiaddrs()
    .slice(0, maxAddresses)
    .map((address) => address.toString())
  const process = processIds.get(host) ?? randomUUID()
  processIds.set(host, process)
  const frame: JoinerRequest = { ask: 'admission', swarmId: swarmIdOf(document), addresses, process }
  const peer = peerOf(targets[0] as Multiaddr)
  const self = host.peerId.toString()
  const changes: ProvenChange[] = []
  const names: SignedName[] = []
  for await (const answer of request(host, targets, frame, signal, name)) {
    switch (answer.is) {
      case 'waiting':
        if (peer !== document.founder)
          throw peerError({ code: 'PEER_BAD_ANSWER', peer, reason: 'only the founder may let joiners wait' })
        onPresent?.(answer.present)
        break
      case 'change':
        if (changes.push(answer.proven) <= maxRosterChanges) break
        throw peerError({ code: 'PEER_BAD_ANSWER', peer, reason: 'it sent too many changes of the roster' })
      case 'name':
        if (names.push(answer.signed) <= 2 * maxMembers + maxRosterChanges) break
        throw peerError({ code: 'PEER_BAD_ANSWER', peer, reason: 'it sent too many names' })
      case 'candidate':
        throw await leaveUntilVoted(host, peer, self, answer.needed)
      case 'roster':
        await verifyRoster(answer.signed, { document, roles, self: changes.length > 0 ? undefined : self })
        return {
          signed: answer.signed,
          addresses: onlyDialable(answer.addresses, isLocal(host, peer)),
          ...(changes.length > 0 && { changes }),
          ...(names.length > 0 && { names }),
        }
      case 'redirect':
        return dialableAddresses(document.founder, answer.addresses, isLocal(host, peer))
      case 'refused':
        throw peerError({ code: answer.code, peer, self, name: name ?? '' })
      case 'document':
        throw peerError({ code: 'PEER_BAD_ANSWER', peer, reason: 'it sent a document instead of a roster' })
      default:
        throw answer satisfies never
    }
  }
  throw peerError({ code: 'PEER_ADMISSION_LOST', peer, reason: 'it closed the stream' })
}

/**
 * A random id for each libp2p node, sent with its requests for admission. It lets the founder tell a retry (same key,
 * same id) from a second process that uses the same key (different id).
 */
const processIds = new WeakMap<Libp2p, string>()

/** Whether `peer` is connected to this peer from the same machine. */
function isLocal(host: Libp2p, peer: PeerId): boolean {
  return host.getConnections(peerIdFromString(peer)).some(({ remoteAddr }) => isOnThisMachine(remoteAddr))
}

function onlyDialable(received: AddressBook, isSameMachine: boolean): AddressBook {
  return Object.fromEntries(
    Object.entries(received).map(([peer, texts]) => [peer, dialableAddresses(peer, texts, isSameMachine)]),
  )
}

/** Sends one request and yields the answers. Turns every failure into a coded error. */
async function* request(
  host: Libp2p,
  targets: readonly Multiaddr[],
  frame: JoinerRequest,
  signal: AbortSignal,
  name?: string,
): AsyncGenerator<AdmissionAnswer, void> {
  const peer = peerOf(targets[0] as Multiaddr)
  const connection = await dial(host, targets, signal)
  const stream = await openStream(host, connection, signal)
  const answers = receiveJson(stream, answerSchema, maxAdmissionAnswerBytes)
  try {
    sendJson(stream, name ? { ...frame, ...{ name } } : frame)
    for (;;) {
      const { value, done } = await abortable(answers.next(), signal)
      if (done) break
      yield value
    }
    await stream.close({ signal: AbortSignal.timeout(answerTimeoutMs) })
  } catch (cause) {
    signal.throwIfAborted()
    const code = cause instanceof BadFrameError ? 'PEER_BAD_ANSWER' : 'PEER_ADMISSION_LOST'
    throw peerError({ code, peer, reason: printable(reasonOf(cause)) }, { cause })
  } finally {
    stream.abort(new Error('no longer needed'))
  }
}

/**
 * Calls `ask` for one reachable member after another, and returns the first successful result.
 *
 * A malicious member may refuse falsely or send garbage, so one failure is not final. `ask` itself must verify the
 * answer, and reject if the answer is forged.
 *
 * If all calls fail, this function rejects with:
 * - PEER_NOT_A_MEMBER_YET, if any call failed with that code, because this peer may still be admitted;
 * - otherwise, the error of the last member that was reached.
 */
async function askAny<T>(
  host: Libp2p,
  targets: readonly Multiaddr[],
  ask: (target: Multiaddr) => Promise<T>,
  signal: AbortSignal,
): Promise<T> {
  const peer = (await dial(host, targets, signal)).remotePeer.toString()
  const others = targets.filter((target) => peerOf(target) !== peer)
  try {
    return await ask(targets.find((target) => peerOf(target) === peer) as Multiaddr)
  } catch (error) {
    // Only the founder answers PEER_KEY_IN_USE, and other members would redirect this peer to the founder.
    if (others.length === 0 || signal.aborted || isCodedError(error, 'PEER_KEY_IN_USE')) throw error
    return askAny(host, others, ask, signal).catch((later) => {
      const mayWait = isCodedError(error, 'PEER_NOT_A_MEMBER_YET')
      throw mayWait || isCodedError(later, 'PEER_UNREACHABLE') ? error : later
    })
  }
}

async function dial(host: Libp2p, targets: readonly Multiaddr[], signal: AbortSignal): Promise<Connection> {
  try {
    const peers = new Set(targets.map(peerOf))
    const open = host
      .getConnections()
      .findLast(({ status, remotePeer }) => status === 'open' && peers.has(remotePeer.toString()))
    return open ?? (await dialFirst(host, targets, { timeoutMs: answerTimeoutMs, signal }))
  } catch (cause) {
    signal.throwIfAborted()
    const address = String(targets[0])
    throw peerError({ code: 'PEER_UNREACHABLE', address, reason: whyUnreachable(cause) }, { cause })
  }
}

/** A web server closes the connection with its answer, so libp2p or the gater may notice it first. */
function whyUnreachable(cause: unknown): string {
  const reason = describeDialFailure(cause)
  if (!['Encryption failed', 'the other side is not a peer'].includes(reason)) return reason
  return "the port is open, but gave no answer of libp2p. It may be a web server's, such as the dashboard's"
}

async function openStream(host: Libp2p, connection: Connection, signal: AbortSignal): Promise<Stream> {
  const peer = connection.remotePeer.toString()
  try {
    return await connection.newStream(protocolId('admission'), { signal })
  } catch (cause) {
    signal.throwIfAborted()
    if (cause instanceof Error && cause.name === 'UnsupportedProtocolError') {
      await requireSameWireVersion(host, connection)
      const reason = 'it does not answer joiners now, because it is starting, stopping, or not medoid'
      throw peerError({ code: 'PEER_ADMISSION_LOST', peer, reason }, { cause })
    }
    throw peerError({ code: 'PEER_ADMISSION_LOST', peer, reason: printable(reasonOf(cause)) }, { cause })
  }
}

/** Call this if the remote peer has refused a protocol. @throws PEER_WIRE_VERSION */
export async function requireSameWireVersion(host: Libp2p, connection: Connection): Promise<void> {
  const theirs = foreignWireVersion(await medoidProtocolsOf(host, connection))
  if (theirs !== undefined) throw wireVersionError(connection.remotePeer.toString(), theirs)
}

/**
 * Returns the ids of medoid's libp2p stream protocols that the remote peer supports. Each id contains a wire version.
 *
 * A peer sends its list of ids shortly after it connects (libp2p's `identify`). If the list has not arrived yet, this
 * function waits briefly.
 */
async function medoidProtocolsOf(host: Libp2p, { remotePeer }: Connection): Promise<string[]> {
  const identified = Promise.withResolvers<void>()
  const onIdentify = ({ detail }: CustomEvent<IdentifyResult>) => {
    if (detail.peerId.equals(remotePeer)) identified.resolve()
  }
  host.addEventListener('peer:identify', onIdentify)
  const known = async () => {
    const { protocols = [] } = (await host.peerStore.get(remotePeer).catch(() => undefined)) ?? {}
    return protocols.filter((id) => wireVersionOf(id) !== undefined)
  }
  try {
    const already = await known()
    if (already.length > 0) return already
    await abortable(identified.promise, AbortSignal.timeout(identifyTimeoutMs)).catch(() => {})
    return await known()
  } finally {
    host.removeEventListener('peer:identify', onIdentify)
  }
}

/** Whether the connected member has its roster: only then does it serve files. Asking for admission would take a place. */
export async function hasRoster(host: Libp2p, connection: Connection): Promise<boolean> {
  return (await medoidProtocolsOf(host, connection)).includes(protocolId('file'))
}

export function peerOf(address: Multiaddr): PeerId {
  return address.getComponents().at(-1)?.value ?? ''
}
