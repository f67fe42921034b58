/**
 * Answers peers that want to join the swarm (joiners). Every peer runs an admission server, and sends the swarm's
 * signed settings to those that may join. They name columns and classes, so other strangers get only a refusal.
 *
 * The founder also chooses the members. The settings say how many members the swarm has, and the founder gives out that
 * many places:
 *
 * 1. The first joiners that ask get the places. A joiner keeps its place as long as its stream is open. There are two
 *    restrictions:
 *    - If the founder has a list of allowed peers, all other peers are refused.
 *    - If the settings give a certain peer a role, such as server, a place is reserved for that peer.
 * 2. When all places are taken, the founder assigns the remaining roles: first to itself, then to the joiners in the
 *    order of admission. It then signs the roster and the members' names.
 * 3. `announce` sends the roster to all joiners.
 *
 * If the run may start without some listed peers, the founder signs once enough of them are there. The absent ones get
 * their places too, and the members then wait for them (daemon/attendance/wait-for-members.ts).
 *
 * Once the roster is signed, only a majority of the members can change the roster. A member that is new or returns gets
 * the roster from any other member. A stranger is told how many members must vote to admit it, or gets PEER_SWARM_FULL
 * if the roster cannot change.
 *
 * Every admission server has these limits:
 * - It reads one request of each peer at a time.
 * - A request has at most `maxAdmissionRequestBytes`, and must arrive within `admissionRequestTimeoutMs`.
 * - Only joiners that have a place may wait for the roster.
 */

import type { Connection, Libp2p, Stream } from '@libp2p/interface'
import { protocolId } from '../../gossip/wire.ts'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { type CodedError, printable } from '../../util/coded-error.ts'
import { closeWithin, endReading, tryOn } from '../base/stream-io.ts'
import { peerError } from '../errors.ts'
import { createSigner, type Identity, isPeerId } from '../identity.ts'
import { admissionCloseTimeoutMs, admissionRequestTimeoutMs } from '../limits/membership.ts'
import { maxAddresses } from '../limits/network.ts'
import { dialableAddresses, isOnThisMachine } from '../network/addresses.ts'
import {
  type AddressBook,
  type AdmissionAnswer,
  BadFrameError,
  type CompleteSwarm,
  type JoinerRequest,
  receiveRequest,
  sendJson,
} from './admission-frames.ts'
import { provenPeer } from './key-proof.ts'
import { findLookAlike, type SignedName, signName } from './names.ts'
import { assignRoles, memberCount, rosterOf, type SwarmRoles, signRoster } from './roster.ts'
import { hasMember, type RosterHistory } from './roster-history.ts'
import { type SwarmDocument, swarmIdOf } from './swarm-document.ts'

export interface AdmissionServerOptions {
  readonly host: Libp2p
  readonly identity: Identity
  readonly document: SwarmDocument
  readonly roles: SwarmRoles
  /**
   * The only peers to admit.
   * @default everybody
   */
  readonly listed?: ReadonlySet<PeerId>
  /**
   * How many listed peers may be absent when the founder signs the roster.
   * @default 0
   */
  readonly maxAbsent?: number
  /** The names that are already given. A joiner cannot get one that looks like another peer's. */
  readonly names?: ReadonlyMap<PeerId, string>
  /** The founder's addresses. Until the roster exists, a member passes them on to joiners. */
  readonly founderAddresses?: readonly string[]
  /** Called with the number of members that are present, the founder included, and with the other listed peers. */
  readonly onPresent?: (present: number, absent: readonly PeerId[]) => void
  /** Called when a stranger sends an invalid request. */
  readonly onProblem?: (problem: CodedError) => void
  /** Called when a peer says that its script contradicts a fact of the settings. */
  readonly onOtherFact?: (peer: PeerId, fact: string) => void
}

/**
 * The interval between keep-alive messages to a waiting joiner. libp2p closes streams that are idle for two minutes.
 */
const heartbeatMs: Milliseconds = 20_000

/**
 * The timeout for checking that a waiting joiner is still alive. The check happens when a new process asks to join with
 * the same identity. If the waiting joiner does not answer in time, the new process takes its place.
 */
const probeTimeoutMs: Milliseconds = 5_000

/**
 * How long the founder waits for further joiners once it has enough. Peers that start together then all get each other's
 * addresses with the roster.
 */
const sealingPauseMs: Milliseconds = 3_000

interface Joiner {
  readonly connection: Connection
  readonly stream: Stream
  /** The addresses at which other members may dial the joiner. */
  readonly addresses: readonly string[]
  readonly process: string | undefined
  readonly name: string | undefined
  /** The pending check of whether the joiner's process is still alive. Undefined while no check runs. */
  probe?: Promise<void> | undefined
}

/** A roster that can change during the run. */
export interface ChangingRoster {
  readonly history: RosterHistory
  /** Returns the addresses of the current members. */
  readonly addresses: () => AddressBook
}

type DocumentRequest = Extract<JoinerRequest, { readonly ask: 'document' }>
type AdmissionRequest = Extract<JoinerRequest, { readonly ask: 'admission' }>

export class AdmissionServer {
  readonly #options: AdmissionServerOptions
  readonly #swarmId: string
  /** A complete document replaces its outline. */
  document: SwarmDocument
  /** Joiners that have a place in the future roster, in the order of admission. */
  readonly #joiners = new Map<PeerId, Joiner>()
  readonly #complete = Promise.withResolvers<CompleteSwarm>()
  #swarm: CompleteSwarm | undefined
  #changing: ChangingRoster | undefined
  /**
   * Whether the members are fixed. Once the founder starts to sign the roster, no peer gets or loses a place.
   */
  #isSealed = false
  /** The stream of each peer's unfinished request. A new request aborts this stream, so requests cannot pile up. */
  readonly #reading = new Map<PeerId, Stream>()
  #heartbeat: NodeJS.Timeout | undefined
  #sealing: NodeJS.Timeout | undefined

  constructor(options: AdmissionServerOptions) {
    this.#options = options
    this.#swarmId = swarmIdOf(options.document)
    this.document = options.document
  }

  /** Starts to answer requests. */
  async open(): Promise<void> {
    const serve = (stream: Stream, connection: Connection) => this.#serve(stream, connection)
    await this.#options.host.handle(protocolId('admission'), serve, { maxInboundStreams: 4 })
    this.#heartbeat = setInterval(() => this.#reportPresence(), heartbeatMs).unref()
    if (this.#isFounder() && !this.#isSealed && this.#isFull()) await this.#seal()
    else if (this.#isFounder()) this.#sealSoonIfEnough()
  }

  /** Stops answering. Waiting joiners stay connected until libp2p shuts down. */
  async close(): Promise<void> {
    clearInterval(this.#heartbeat)
    clearTimeout(this.#sealing)
    await this.#options.host.unhandle(protocolId('admission'))
  }

  /**
   * Waits for the roster and the members' addresses. Resolves when this server signs a new roster, or gets an existing
   * roster through `settle`.
   */
  complete(): Promise<CompleteSwarm> {
    return this.#complete.promise
  }

  /** Gives the server an existing roster, loaded from disk or received from another member. Resolves `complete()`. */
  settle(swarm: CompleteSwarm): void {
    this.#isSealed = true
    this.#swarm = swarm
    this.#complete.resolve(swarm)
  }

  /** Lets the server see changes of the roster, so that it also admits members that are added during the run. */
  follow(roster: ChangingRoster): void {
    this.#changing = roster
  }

  /**
   * Whether `peer` is a future member: a joiner that waits for the roster, or a peer on the founder's list that may
   * still join.
   */
  isExpected(peer: PeerId): boolean {
    return this.#joiners.has(peer) || this.#options.listed?.has(peer) === true
  }

  /** Whether `peer` is a joiner that holds a place in the future roster. */
  isWaiting(peer: PeerId): boolean {
    return this.#joiners.has(peer)
  }

  /**
   * Sends the roster to all joiners. The founder must write the roster to disk first. Otherwise, after a crash, the
   * founder would sign a second roster for the same swarm.
   */
  async announce(): Promise<void> {
    const swarm = await this.#complete.promise
    this.#swarm ??= swarm
    await Promise.all(
      [...this.#joiners].map(([peer, { stream }]) => sendLast(stream, answerFor(swarm, peer), swarm.names)),
    )
    this.#joiners.clear()
  }

  async #serve(stream: Stream, connection: Connection): Promise<void> {
    const peer = connection.remotePeer.toString()
    this.#reading.get(peer)?.abort(new Error('the peer sends another request'))
    this.#reading.set(peer, stream)
    try {
      const request = await receiveRequest(stream, AbortSignal.timeout(admissionRequestTimeoutMs))
      endReading(stream, () => this.#report(peer, new Error('it sent more than its request')))
      if (request.ask === 'document' && request.otherFact)
        this.#options.onOtherFact?.(peer, request.otherFact)
      const earlier = this.#joiners.get(peer)
      if (earlier !== undefined && request.ask === 'admission' && earlier.process !== request.process) {
        earlier.probe ??= this.#probe(peer, earlier)
        await earlier.probe
      }
      const answer: AdmissionAnswer | undefined =
        request.ask === 'document'
          ? await this.#describe(connection, request)
          : this.#admit(connection, request, stream)
      if (answer?.is === 'roster')
        for (const proven of this.#changing?.history.changes ?? []) sendJson(stream, { is: 'change', proven })
      if (answer !== undefined) await sendLast(stream, answer, this.#swarm?.names)
    } catch (cause) {
      // After a bad request, this peer closes the stream but not the connection. So the stranger can ask again.
      // A request that is late or whose connection broke is nobody's fault. The joiner asks again.
      if (cause instanceof BadFrameError && connection.status === 'open') this.#report(peer, cause)
      stream.abort(new Error('bad request'))
    } finally {
      if (this.#reading.get(peer) === stream) this.#reading.delete(peer)
    }
  }

  /**
   * Checks that a waiting joiner is still alive, and frees its place in the future roster if it does not answer. An
   * open connection proves nothing: it still looks open after the joiner has lost power.
   */
  async #probe(peer: PeerId, joiner: Joiner): Promise<void> {
    try {
      const signal = AbortSignal.timeout(probeTimeoutMs)
      const stream = await joiner.connection.newStream(protocolId('admission'), { signal })
      stream.abort(new Error('no longer needed'))
    } catch (cause) {
      if (cause instanceof Error && cause.name === 'UnsupportedProtocolError') return
      this.#leave(peer, joiner)
      joiner.connection.abort(new Error('the joiner does not answer', { cause }))
    } finally {
      joiner.probe = undefined
    }
  }

  #report(peer: PeerId, cause: unknown): void {
    const reason = printable(cause instanceof Error ? cause.message : String(cause))
    this.#options.onProblem?.(peerError({ code: 'PEER_BAD_REQUEST', peer, reason }, { cause }))
  }

  /** Returns the signed settings, or else the answer that the caller would get to a request for admission. */
  async #describe(
    { remotePeer, remoteAddr }: Connection,
    { swarmId, proof }: DocumentRequest,
  ): Promise<AdmissionAnswer> {
    const { document } = this
    const { listed } = this.#options
    const settings = { is: 'document', document } as const
    const peer = await provenPeer(remotePeer.toString(), proof)
    if (peer === document.founder || listed?.has(peer)) return settings
    if (this.#swarm === undefined)
      return listed === undefined ? settings : { is: 'refused', code: 'PEER_NOT_LISTED' }
    if (listed === undefined && isOnThisMachine(remoteAddr)) return settings

    const answer = answerFor(this.#swarm, peer, this.#changing)
    if (answer.is === 'roster') return settings
    if (answer.is !== 'candidate' || swarmId === undefined) return answer
    if (swarmId !== this.#swarmId) return { is: 'refused', code: 'PEER_OTHER_SWARM' }
    // The swarm id is no secret: invitations, logs and published models have it.
    return listed === undefined ? settings : answer
  }

  /**
   * Decides on a request to join. Returns the answer to send now, or undefined if the joiner is admitted and must wait
   * for the roster.
   */
  #admit(connection: Connection, request: AdmissionRequest, stream: Stream): AdmissionAnswer | undefined {
    const { listed, maxAbsent = 0, founderAddresses = [] } = this.#options
    const { remotePeer, remoteAddr } = connection
    const peer: PeerId = remotePeer.toString()
    if (request.swarmId !== this.#swarmId) return { is: 'refused', code: 'PEER_OTHER_SWARM' }
    const { process, name } = request
    const isTaken = name !== undefined && findLookAlike(this.#names(), peer, name) !== undefined
    if (this.#swarm !== undefined) {
      const answer = answerFor(this.#swarm, peer, this.#changing)
      const mayBeNew = answer.is === 'candidate' || (answer.is === 'roster' && maxAbsent > 0)
      return isTaken && mayBeNew ? { is: 'refused', code: 'PEER_NAME_TAKEN' } : answer
    }
    if (!this.#isFounder()) return { is: 'redirect', addresses: [...founderAddresses] }
    // libp2p accepts several types of keys, but a roster with any other type than Ed25519 is invalid.
    const isListed = listed === undefined ? isPeerId(peer) : listed.has(peer)
    if (!isListed || this.#isReservedForOthers(peer)) return { is: 'refused', code: 'PEER_NOT_LISTED' }
    // The stream ends without an answer, so the joiner asks again.
    if (this.#isSealed) throw new Error('the roster is not on disk yet')
    const earlier = this.#joiners.get(peer)
    // Another process with this key has answered the probe, so it keeps its place.
    if (earlier !== undefined && earlier.process !== process)
      return { is: 'refused', code: 'PEER_KEY_IN_USE' }
    if (isTaken) return { is: 'refused', code: 'PEER_NAME_TAKEN' }
    const addresses = dialableAddresses(peer, request.addresses, isOnThisMachine(remoteAddr))
    this.#givePlace(peer, { connection, stream, addresses, process, name })
    return undefined
  }

  #names(): Map<PeerId, string> {
    const asked = [...this.#joiners].flatMap(([peer, { name }]) => (name ? [[peer, name] as const] : []))
    return new Map([...asked, ...(this.#options.names ?? [])])
  }

  /** Whether `peer` must be refused, because all free places are kept for other peers with a fixed role. */
  #isReservedForOthers(peer: PeerId): boolean {
    const { roles, identity } = this.#options
    if (this.#joiners.has(peer) || roles.named.has(peer)) return false
    const absent = [...roles.named.keys()].filter(
      (named) => named !== identity.peer && !this.#joiners.has(named),
    )
    return absent.length > 0 && this.#joiners.size + absent.length >= memberCount(roles) - 1
  }

  /**
   * Holds a place in the future roster for `peer`, for as long as the stream of its request stays open. If the peer
   * asks again, the new stream replaces the old one.
   */
  #givePlace(peer: PeerId, joiner: Joiner): void {
    // A closed stream emits no further `close` event, so its joiner would keep the place for ever.
    if (joiner.stream.status !== 'open') return
    const earlier = this.#joiners.get(peer)
    this.#joiners.set(peer, joiner)
    earlier?.stream.abort(new Error('the peer asked again'))
    joiner.stream.addEventListener('close', () => this.#leave(peer, joiner), { once: true })
    this.#reportPresence()
    if (this.#isFull()) void this.#seal().catch(this.#complete.reject)
    else this.#sealSoonIfEnough()
  }

  #sealSoonIfEnough(): void {
    const { maxAbsent = 0 } = this.#options
    const areEnough = () => !this.#isSealed && maxAbsent > 0 && this.#absent().length <= maxAbsent
    if (this.#sealing !== undefined || !areEnough()) return
    this.#sealing = setTimeout(() => {
      this.#sealing = undefined
      if (areEnough()) void this.#seal().catch(this.#complete.reject)
    }, sealingPauseMs)
  }

  /** The listed peers that have no place yet, without the founder. */
  #absent(): PeerId[] {
    const { listed = [], identity } = this.#options
    return [...listed].filter((peer) => peer !== identity.peer && !this.#joiners.has(peer))
  }

  #leave(peer: PeerId, joiner: Joiner): void {
    if (this.#isSealed || this.#joiners.get(peer) !== joiner) return
    this.#joiners.delete(peer)
    this.#reportPresence()
  }

  #reportPresence(): void {
    const present = this.#joiners.size + 1
    if (this.#isSealed || !this.#isFounder()) return
    this.#options.onPresent?.(present, this.#absent())
    for (const { stream } of this.#joiners.values())
      tryOn(stream, () => sendJson(stream, { is: 'waiting', present, n: memberCount(this.#options.roles) }))
  }

  async #seal(): Promise<void> {
    this.#isSealed = true
    const { host, identity, roles } = this.#options
    const peers = [identity.peer, ...this.#joiners.keys(), ...(this.#isFull() ? [] : this.#absent())]
    const roster = rosterOf(this.#swarmId, assignRoles(peers, roles))
    const addresses: Record<PeerId, readonly string[]> = {
      [identity.peer]: host.getMultiaddrs().map((address) => address.toString()),
    }
    for (const [peer, joiner] of this.#joiners) addresses[peer] = joiner.addresses
    const sign = createSigner(identity.key)
    const names = [...this.#names()].flatMap(([peer, name]) =>
      peers.includes(peer) ? signName(sign, roster, peer, name) : [],
    )
    const signed = await signRoster(identity, roster)
    this.#complete.resolve({ signed, addresses, ...(names.length > 0 && { names }) })
  }

  #isFounder(): boolean {
    return this.#options.identity.peer === this.#options.document.founder
  }

  #isFull(): boolean {
    return this.#joiners.size === memberCount(this.#options.roles) - 1
  }
}

/**
 * Returns the answer to a peer that asks to join, for a swarm whose roster is already signed.
 * - A member gets the roster.
 * - A removed member also gets the roster, as proof of its removal.
 * - A stranger is told how many members must vote to admit it, if the roster can change (`changing` is given).
 * - A stranger is refused if the roster cannot change.
 */
function answerFor(swarm: CompleteSwarm, peer: PeerId, changing?: ChangingRoster): AdmissionAnswer {
  const { signed } = swarm
  const current = changing?.history.current
  if (current === undefined && !signed.roster.members.some((member) => member.peer === peer))
    return { is: 'refused', code: 'PEER_SWARM_FULL' }
  if (current !== undefined && !hasMember(current, peer) && !current.removed.has(peer))
    return { is: 'candidate', needed: current.majority }
  const addresses = changing?.addresses() ?? swarm.addresses
  return {
    is: 'roster',
    signed: {
      roster: { ...signed.roster, members: [...signed.roster.members] },
      signature: signed.signature,
    },
    addresses: Object.fromEntries(
      Object.entries(addresses).map(([name, known]) => [name, known.slice(0, maxAddresses)]),
    ),
  }
}

/**
 * Sends the last answer on a stream and closes the stream. Never rejects: a joiner that has not received the answer
 * asks again.
 */
async function sendLast(
  stream: Stream,
  answer: AdmissionAnswer,
  names: readonly SignedName[] = [],
): Promise<void> {
  try {
    if (answer.is === 'roster') for (const signed of names) sendJson(stream, { is: 'name', signed })
    sendJson(stream, answer)
    await closeWithin(stream, admissionRequestTimeoutMs, admissionCloseTimeoutMs)
  } catch (error) {
    stream.abort(error instanceof Error ? error : new Error(String(error)))
  }
}
