/**
 * Lets two members connect through a third member, the relay. The relayed connection is called a circuit. The protocol
 * is libp2p's circuit relay v2 (https://github.com/libp2p/specs/blob/master/relay/circuit-v2.md):
 *
 * 1. The source opens a `hop` stream to the relay, and requests a connection to the target.
 * 2. The relay opens a `stop` stream to the target, and requests that the target accept the connection.
 * 3. The relay copies bytes between the two streams.
 *
 * Source and target encrypt the circuit with Noise, so the relay can only delay or end it.
 *
 * Unlike in the specification, a target need not reserve a slot: every member relays between the members to which it is
 * directly connected. src/README.md says why `@libp2p/circuit-relay-v2` is not used.
 */
import type { Connection, Libp2p, Stream } from '@libp2p/interface'
import { peerIdFromMultihash, peerIdFromString } from '@libp2p/peer-id'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { componentsOf, exemptFromStreamLimit } from '../base/internals.ts'
import { LeakyBucket } from '../base/leaky-bucket.ts'
import { timeoutSignal } from '../base/own-time.ts'
import { systemClock } from '../base/system.ts'
import type { WorkBudget } from '../base/work-budget.ts'
import {
  circuitAllowance,
  maxCircuitBacklogBytes,
  maxCircuitStreams,
  maxCircuitsPerPair,
  relayedAllowance,
  rewardedCircuitAllowance,
  workPerCircuitMs,
} from '../limits/relays.ts'
import { circuitAddress, relayOf } from './addresses.ts'
import { CircuitEnd, forward } from './circuit.ts'
import {
  abortOnError,
  decodeFields,
  encodeFields,
  type Fields,
  receiveMessage,
  requireBytesField,
  sendMessage,
} from './control-messages.ts'
import type { Gater } from './gater.ts'
import { RelayBacklog } from './relay-backlog.ts'

/**
 * Wire constants of libp2p's two relay protocols. "Hop" runs between the source and the relay, and "stop" between the
 * relay and the target.
 * - `connect`, `status`: the message types of the request and of the answer.
 * - `statusField`: the protobuf field that holds the answer's status code.
 */
export const hopProtocol = {
  protocol: '/libp2p/circuit/relay/0.2.0/hop',
  connect: 1,
  status: 2,
  statusField: 5,
}
export const stopProtocol = {
  protocol: '/libp2p/circuit/relay/0.2.0/stop',
  connect: 0,
  status: 1,
  statusField: 4,
}
type Leg = typeof hopProtocol

const statusOk = 100
/**
 * The minimum size that is assumed for a piece of relayed data, in bytes.
 *
 * This peer limits the processor time that it spends on each member, and grants extra time for each relayed byte. A
 * tiny piece takes far more time to handle than its few bytes would earn. Rounding its size up keeps honest members
 * that send many tiny pieces from being throttled.
 */
const minCountedBytes = 8 * 1024

export interface RelayOptions {
  readonly node: Libp2p
  readonly gater: Gater
  readonly handshakeTimeoutMs: Milliseconds
  readonly work: WorkBudget
}

/** The relayed connections (circuits) from one member to another, tracked to limit their number and rate. */
interface Pair {
  readonly usage: LeakyBucket
  /** One stream for each open relayed connection, the oldest first. */
  readonly streams: Set<Stream>
}

export class Relay {
  readonly #options: RelayOptions
  readonly #rewarded = new Map<PeerId, LeakyBucket>()
  readonly #pairs = new WeakMap<Connection, Map<string, Pair>>()
  readonly #rewardedCircuits = new Map<PeerId, LeakyBucket>()
  readonly #backlog = new RelayBacklog(maxCircuitBacklogBytes)
  /** The relay through which this peer is dialling each member. */
  readonly #dialling = new Map<PeerId, PeerId>()
  /** The handshakes of incoming circuits, by the member that the relay has named. They never reject. */
  readonly #accepting = new Map<PeerId, Promise<void>>()

  constructor(options: RelayOptions) {
    this.#options = options
  }

  /** Starts relaying for members and accepting relayed connections. */
  async open(): Promise<void> {
    const { node, gater } = this.#options
    const limits = { maxInboundStreams: maxCircuitStreams, maxOutboundStreams: maxCircuitStreams }
    await node.handle(hopProtocol.protocol, gater.membersOnly(this.#relay), limits)
    await node.handle(stopProtocol.protocol, gater.membersOnly(this.#accept), limits)
  }

  /** Connects to `peer` through `relay`. Rejects if the relay refuses, or if the other end is not `peer`. */
  async dial(relay: PeerId, peer: PeerId, signal: AbortSignal): Promise<Connection> {
    const { node } = this.#options
    this.#dialling.set(peer, relay)
    try {
      const stream = await requestCircuit(directConnection(node, relay), hopProtocol, peer, signal)
      const end = this.#endOf(stream, relay, peer)
      return await abortOnError(end, () => componentsOf(node).upgrader.upgradeOutbound(end, { signal }))
    } finally {
      this.#dialling.delete(peer)
    }
  }

  /** The end of the running handshake of a circuit from `peer`, if there is one. A faulty relay can feign one. */
  handshakeFrom(peer: PeerId): Promise<void> | undefined {
    return this.#accepting.get(peer)
  }

  readonly #relay = async (stream: Stream, source: Connection): Promise<void> => {
    const { node, handshakeTimeoutMs } = this.#options
    const signal = timeoutSignal(handshakeTimeoutMs)
    const [from, to] = [source.remotePeer.toString(), await this.#admit(stream, source, hopProtocol, signal)]
    const target = directConnection(node, to)
    const onward = await requestCircuit(target, stopProtocol, from, signal)
    await abortOnError(onward, async () => confirmCircuit(stream, hopProtocol))
    this.#forward(from, stream, onward, target)
    this.#forward(to, onward, stream, source)
  }

  #forward(sender: PeerId, from: Stream, to: Stream, receiver: Connection): void {
    const flow = { from, to, receiver }
    forward(from, to, receiver, (bytes) => {
      this.#reward(sender, bytes)
      this.#backlog.watch(flow)
    })
  }

  readonly #accept = async (stream: Stream, connection: Connection): Promise<void> => {
    const { node, handshakeTimeoutMs } = this.#options
    const signal = timeoutSignal(handshakeTimeoutMs)
    const peer = await this.#admit(stream, connection, stopProtocol, signal)
    const relay: PeerId = connection.remotePeer.toString()
    // Of two members that dial each other at once, the one with the smaller id prevails.
    if (this.#dialling.get(peer) === relay && node.peerId.toString() < peer)
      throw new Error('this member is dialling the member')
    confirmCircuit(stream, stopProtocol)
    const handshake = componentsOf(node).upgrader.upgradeInbound(this.#endOf(stream, relay, peer), { signal })
    const ended = handshake.catch(() => {})
    this.#accepting.set(peer, ended)
    await ended
    if (this.#accepting.get(peer) === ended) this.#accepting.delete(peer)
    await handshake
    this.#rewardHandshake(relay)
  }

  #rewardHandshake(relay: PeerId): void {
    const usage = this.#rewardedCircuits.get(relay) ?? new LeakyBucket()
    this.#rewardedCircuits.set(relay, usage)
    if (usage.take(1, rewardedCircuitAllowance, systemClock.now()))
      this.#options.work.grant(relay, workPerCircuitMs)
  }

  #endOf(stream: Stream, relay: PeerId, peer: PeerId): CircuitEnd {
    const end = new CircuitEnd(stream, circuitAddress(relay, peer))
    end.input.on('data', ({ byteLength }) => this.#reward(relay, byteLength))
    return end
  }

  /**
   * Raises the processor budget of `neighbour`, because it has delivered `bytes` bytes of relayed traffic. Otherwise a
   * busy relayed connection would use up the budget of an honest member, and get that member throttled.
   *
   * The raise has a rate limit, because the traffic is encrypted and could be junk.
   *
   * @param neighbour the directly connected member from which the bytes arrived
   */
  #reward(neighbour: PeerId, bytes: number): void {
    const usage = this.#rewarded.get(neighbour) ?? new LeakyBucket()
    this.#rewarded.set(neighbour, usage)
    const counted = Math.max(bytes, minCountedBytes)
    if (usage.take(counted, relayedAllowance, systemClock.now()))
      this.#options.work.reward(neighbour, counted)
  }

  /**
   * Reads and checks a request for a relayed connection. Throws if the request is refused.
   *
   * Returns the member that the request names. `leg` says which part this peer plays:
   * - `hop`: this peer is asked to be the relay. The request names the target.
   * - `stop`: this peer is the target. The request names the source.
   */
  async #admit(stream: Stream, connection: Connection, leg: Leg, signal: AbortSignal): Promise<PeerId> {
    if (relayOf(connection) !== undefined) throw new Error('a circuit must not run inside another')
    const peer = requestedPeer(await receiveMessage(stream, signal), leg)
    if (!this.#options.gater.isMember(peer) || peer === connection.remotePeer.toString())
      throw new Error('circuits connect two members')
    const pairs = this.#pairs.get(connection) ?? new Map<string, Pair>()
    const key = `${leg.protocol}/${peer}`
    const { usage, streams } = pairs.get(key) ?? { usage: new LeakyBucket(), streams: new Set<Stream>() }
    this.#pairs.set(connection, pairs.set(key, { usage, streams }))
    if (!usage.take(1, circuitAllowance, systemClock.now())) throw new Error('too many new circuits')
    streams.add(stream)
    exemptFromStreamLimit(connection, stream)
    for (const old of [...streams].slice(0, -maxCircuitsPerPair)) {
      streams.delete(old)
      old.abort(new Error('a newer circuit needs the place'))
    }
    stream.addEventListener('close', () => streams.delete(stream))
    return peer
  }
}

/** The newest open connection to `peer` that needs no relay. Throws if there is none. */
export function directConnection(node: Libp2p, peer: PeerId): Connection {
  const connection = node
    .getConnections(peerIdFromString(peer))
    .findLast((one) => one.status === 'open' && relayOf(one) === undefined)
  if (connection === undefined) throw new Error(`${peer} is not directly connected`)
  return connection
}

/**
 * Requests a relayed connection (a circuit), and returns its stream. `leg` says who asks whom:
 * - `hop`: this peer asks a relay for a connection to `peer`.
 * - `stop`: this peer is the relay, and asks the target to accept a connection from `peer`.
 */
export async function requestCircuit(
  connection: Connection,
  leg: Leg,
  peer: PeerId,
  signal: AbortSignal,
): Promise<Stream> {
  const stream = await connection.newStream(leg.protocol, { signal })
  return abortOnError(stream, async () => {
    sendMessage(stream, {
      1: leg.connect,
      2: encodeFields({ 1: peerIdFromString(peer).toMultihash().bytes }),
    })
    const answer = await receiveMessage(stream, signal)
    if (answer[leg.statusField] !== statusOk) throw new Error('the circuit was refused')
    return stream
  })
}

/** Accepts a request for a relayed connection. From then on, `stream` carries that connection's data. */
export function confirmCircuit(stream: Stream, leg: Leg): void {
  sendMessage(stream, { 1: leg.status, [leg.statusField]: statusOk })
}

function requestedPeer(request: Fields, leg: Leg): PeerId {
  if (request[1] !== leg.connect) throw new Error('only CONNECT is supported')
  // The id of a member is a multihash that contains its key: the code 0, the length, and the key.
  const bytes = Uint8Array.from(requireBytesField(decodeFields(requireBytesField(request, 2)), 1))
  const digest = bytes.subarray(2)
  return peerIdFromMultihash({ code: 0, size: digest.byteLength, digest, bytes }).toString()
}
