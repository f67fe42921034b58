/**
 * The gater decides who may connect and who may open which streams. Members may do everything. Strangers may hold a few
 * connections for a short time. They may only ask to join, ask for a reachability test (dial-back), and use libp2p's
 * `identify` protocol. They may also poll the founder of a study.
 * The same rules hold for TCP, WebSockets and relayed connections.
 */
import type {
  Connection,
  ConnectionGater,
  PeerId as Libp2pPeerId,
  MultiaddrConnection,
  StreamHandler,
} from '@libp2p/interface'
import { CODE_P2P_CIRCUIT, CODE_TCP } from '@multiformats/multiaddr'
import { protocolId } from '../../gossip/wire.ts'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { GreetingCheck } from '../base/frame-check.ts'
import { inspectFirstBytes } from '../base/internals.ts'
import type { SocketMeter } from '../base/traffic.ts'
import type { ConnectionRefusal } from '../errors.ts'
import { maxConnectionsPerMember, maxPendingHandshakes, maxStrangers } from '../limits/connections.ts'

export interface GaterOptions {
  readonly strangerIdleMs: Milliseconds
  readonly strangerGraceMs: Milliseconds
  readonly meter: SocketMeter
  readonly onRefused: (refusal: ConnectionRefusal) => void
}

export class Gater implements ConnectionGater {
  readonly #strangerIdleMs: Milliseconds
  readonly #strangerGraceMs: Milliseconds
  readonly #meter: SocketMeter
  readonly #onRefused: (refusal: ConnectionRefusal) => void
  #isMember: ((peer: PeerId) => boolean) | undefined
  #isExpected: (peer: PeerId) => boolean = () => false
  /** Each peer's open incoming connections that have completed the handshake. Used to enforce the connection limits. */
  readonly #inbound = new Map<PeerId, Set<MultiaddrConnection>>()
  /** The incoming connections whose handshake is not complete, oldest first. */
  readonly #pending = new Map<MultiaddrConnection, GreetingCheck>()
  readonly #strangerTimers = new Map<Connection, NodeJS.Timeout>()

  constructor({ strangerIdleMs, strangerGraceMs, meter, onRefused }: GaterOptions) {
    this.#strangerIdleMs = strangerIdleMs
    this.#strangerGraceMs = strangerGraceMs
    this.#meter = meter
    this.#onRefused = onRefused
  }

  /** Sets the function that decides who is a member. Before the first call, nobody is a member. */
  setMembers(isMember: (peer: PeerId) => boolean): void {
    this.#isMember = isMember
  }

  /**
   * Whether `setMembers` has been called. Until then, the gater cannot tell whether a peer that it refuses is a member.
   */
  get knowsMembers(): boolean {
    return this.#isMember !== undefined
  }

  /**
   * Sets the function that recognises future members. These are:
   * - peers that the founder has admitted, and that wait for the roster;
   * - peers on the founder's list of who is allowed to join.
   *
   * Future members do not count towards the limit on connected strangers (`maxStrangers`). If they did, no swarm could
   * gather more joiners than that limit.
   */
  setExpected(isExpected: (peer: PeerId) => boolean): void {
    this.#isExpected = isExpected
  }

  isMember(peer: PeerId): boolean {
    return this.#isMember?.(peer) === true
  }

  /**
   * Returns true to refuse an incoming connection because too many handshakes are in progress. libp2p calls this hook
   * before the handshake.
   */
  readonly denyInboundConnection = (connection: MultiaddrConnection): boolean => {
    this.#meter.watch(connection)
    const address = hostAddressOf(connection)
    if (this.#pending.size >= maxPendingHandshakes && !this.#makeRoomFor(address)) return true
    const greeting = checkGreeting(connection)
    this.#pending.set(connection, greeting)
    connection.addEventListener('close', ({ local }) => {
      // Report only connections without a complete greeting. After the greeting, a handshake that takes too
      // long only means that a machine or a link is busy.
      if (this.#pending.delete(connection) && local === true && !greeting.isComplete)
        this.#onRefused({ code: 'PEER_NO_HANDSHAKE', address })
    })
    return false
  }

  /**
   * Always returns false, which allows the outgoing connection. This hook only starts `checkGreeting`, which closes the
   * connection if the other side does not answer like a libp2p peer.
   */
  readonly denyOutboundConnection = (_: Libp2pPeerId, connection: MultiaddrConnection): boolean => {
    checkGreeting(connection)
    return false
  }

  /**
   * Returns true to refuse a stranger because too many strangers are connected. libp2p calls this hook once the
   * handshake has proved the peer id.
   */
  readonly denyInboundEncryptedConnection = (id: Libp2pPeerId, connection: MultiaddrConnection): boolean => {
    this.#pending.delete(connection)
    const peer: PeerId = id.toString()
    const address = connection.remoteAddr.toString()
    const connections = this.#inbound.get(peer) ?? new Set()
    if (connections.size >= maxConnectionsPerMember) {
      // Close the oldest connection. After an outage it may be dead, although neither side has noticed.
      const [oldest] = connections
      oldest?.abort(new Error('the peer has too many connections'))
      this.#onRefused({ code: 'PEER_TOO_MANY_CONNECTIONS', peer, address })
    }
    if (this.#isStranger(peer) && !this.#makeRoomForStranger()) {
      this.#onRefused({ code: 'PEER_TOO_MANY_STRANGERS', peer, address })
      return true
    }
    this.#meter.attribute(connection, peer, () => this.isMember(peer))
    connections.add(connection)
    this.#inbound.set(peer, connections)
    connection.addEventListener('close', () => {
      connections.delete(connection)
      if (connections.size === 0 && this.#inbound.get(peer) === connections) this.#inbound.delete(peer)
    })
    return false
  }

  readonly denyOutboundEncryptedConnection = (id: Libp2pPeerId, connection: MultiaddrConnection): boolean => {
    this.#meter.watch(connection)
    this.#meter.attribute(connection, id.toString(), () => this.isMember(id.toString()))
    return false
  }

  /**
   * Closes the incoming connection of a stranger after `strangerIdleMs`, unless the stranger is asking for admission.
   */
  watchStranger(connection: Connection): void {
    const peer: PeerId = connection.remotePeer.toString()
    const timer = setInterval(() => {
      // This peer closes its side of the stream after the last answer. From then on, the stranger counts as no longer
      // asking, even if the stranger keeps its own side open.
      const isAsking = connection.streams.some(
        ({ protocol, writeStatus }) => protocol === protocolId('admission') && writeStatus === 'writable',
      )
      if (isAsking && !this.isMember(peer)) return
      forget()
      if (this.isMember(peer)) return
      // A listed peer is idle while its script loads, and connects again afterwards.
      if (this.#isStranger(peer)) this.#onRefused({ code: 'PEER_IDLE_STRANGER', peer })
      connection.abort(new Error('a stranger that does not ask for admission'))
    }, this.#strangerIdleMs)
    const forget = () => {
      clearInterval(timer)
      this.#strangerTimers.delete(connection)
    }
    this.#strangerTimers.set(connection, timer)
    connection.addEventListener('close', forget)
  }

  /** Wraps `handler` so that it gets only streams of members. Streams of strangers are closed. */
  membersOnly(handler: StreamHandler): StreamHandler {
    return (stream, connection) => {
      const peer: PeerId = connection.remotePeer.toString()
      if (this.isMember(peer)) return handler(stream, connection)
      this.#onRefused({ code: 'PEER_MEMBERS_ONLY', peer, protocol: stream.protocol })
      stream.abort(new Error('for members only'))
    }
  }

  close(): void {
    for (const timer of this.#strangerTimers.values()) clearInterval(timer)
    this.#strangerTimers.clear()
  }

  /**
   * Closes one unfinished handshake to make room for a new one from `address`. Returns false if none may be closed.
   *
   * The method finds the IP address with the most unfinished handshakes, and closes the oldest of them. So an attacker
   * that opens many sockets displaces only its own connections.
   */
  #makeRoomFor(address: string): boolean {
    const byAddress = Map.groupBy(this.#pending.keys(), hostAddressOf)
    const own = byAddress.get(address) ?? []
    const most = [...byAddress.values()].reduce((a, b) => (b.length > a.length ? b : a), own)
    // A newcomer from the busiest address may only displace a socket that has not begun to speak libp2p.
    const [oldest] = most === own ? own.filter((one) => this.#pending.get(one)?.isComplete === false) : most
    oldest?.abort(new Error('too many connections are in their handshake'))
    return oldest !== undefined
  }

  /**
   * Returns true if one more connection from a stranger may be accepted. At the limit of `maxStrangers`, makes room by
   * closing the oldest such connection, provided that it has been open for at least `strangerGraceMs`.
   */
  #makeRoomForStranger(): boolean {
    const strangers = [...this.#inbound].flatMap(([peer, connections]) =>
      this.#isStranger(peer) ? [...connections] : [],
    )
    if (strangers.length < maxStrangers) return true
    const [oldest] = strangers.sort((a, b) => a.timeline.open - b.timeline.open)
    if (oldest === undefined || Date.now() - oldest.timeline.open < this.#strangerGraceMs) return false
    oldest.abort(new Error('another stranger needs the place'))
    return true
  }

  /** Whether `peer` is neither a member nor expected to become one. Only such peers count towards `maxStrangers`. */
  #isStranger(peer: PeerId): boolean {
    return !this.isMember(peer) && !this.#isExpected(peer)
  }
}

/**
 * Closes `connection` unless the other side starts with the expected greeting. The greeting is the fixed byte sequence
 * with which libp2p negotiates encryption (the Noise protocol).
 */
function checkGreeting(connection: MultiaddrConnection): GreetingCheck {
  const check = new GreetingCheck()
  inspectFirstBytes(connection, (piece) => {
    if (check.accept(piece)) return check.isComplete ? 'done' : 'more'
    connection.abort(new Error('the other side is not a peer'))
    return 'refused'
  })
  return check
}

/**
 * Returns the remote address without its port, so that all connections from one machine have the same result. For a
 * relayed connection, returns the address of the relay.
 */
function hostAddressOf({ remoteAddr }: MultiaddrConnection): string {
  return remoteAddr.decapsulateCode(CODE_P2P_CIRCUIT).decapsulateCode(CODE_TCP).toString()
}
