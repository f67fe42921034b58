/**
 * Sends and receives lossy messages as UDP datagrams, encrypted with keys that members agree on over their connections.
 *
 * Anybody can send to a UDP socket. A datagram that cannot be decrypted is dropped and counted, and nobody is blamed.
 * If a datagram can be decrypted, the member that has the key is to blame for faults in it. The key identifies the
 * sender, whatever the source address is. So members behind a NAT can send too.
 *
 * A stranger can crowd out a member's datagrams if that member sends from another address than it announced, but only
 * until one of them has arrived. A member can have its datagrams sent to any port, but only at its own address.
 */
import { randomBytes } from 'node:crypto'
import type { Connection } from '@libp2p/interface'
import {
  type DatagramContent,
  decodeDatagramHeader,
  fitsDatagram,
  keyIdBytes,
  openDatagram,
  sealDatagram,
  type UdpPorts,
} from '../../gossip/datagram.ts'
import { protocolId } from '../../gossip/wire.ts'
import type { Verdict } from '../../messaging/fault.ts'
import type { InboxLimits } from '../../messaging/inbox.ts'
import type { Fault, Member, PeerId, Step, Tag } from '../../messaging/mesh.ts'
import type { Host } from '../host/host.ts'
import type { Presence } from '../host/presence.ts'
import { datagramBytesPerSecond, maxDatagramFaults } from '../limits/datagrams.ts'
import type { WireLimits } from '../limits/pulls.ts'
import { firstPauseMs, lastPauseMs } from '../limits/requests.ts'
import { maxDatagramStreams } from '../limits/streams.ts'
import { DatagramKeys, invitationHandler, invite, type ReceivingKey } from './datagram-keys.ts'
import { DatagramQueue } from './datagram-queue.ts'
import { type DatagramSockets, openDatagramSockets } from './datagram-sockets.ts'

export interface DatagramOptions {
  /**
   * The UDP port to which other members send. Set it if a router forwards a different port to this peer.
   * @default the port that the socket is bound to
   */
  readonly announcePort?: number
}

export interface DatagramStatus {
  readonly ports: UdpPorts
  /** The members to which this peer can send datagrams, in no particular order. */
  readonly reached: readonly PeerId[]
  /** The number of datagrams passed to the operating system. */
  readonly sent: number
  /** The number of authentic datagrams received. */
  readonly taken: number
  readonly dropped: Readonly<Record<DropReason, number>>
}

/**
 * Why a datagram was dropped.
 *
 * Before sending:
 * - `away`: the recipient is not connected.
 * - `crowded`: the queue for the recipient was full.
 * - `late`: the step of the message left the window while the datagram was queued.
 * - `unsent`: the operating system could not send the datagram.
 *
 * After receiving:
 * - `strange`: the key id is unknown.
 * - `replayed`: its counter was used before, or is too old to check.
 * - `forged`: the datagram cannot be decrypted.
 */
export type DropReason = 'away' | 'crowded' | 'late' | 'unsent' | 'strange' | 'replayed' | 'forged'

export interface DatagramsParts {
  readonly host: Host
  readonly members: readonly Member[]
  readonly rosterDigest: Uint8Array
  readonly limits: InboxLimits
  readonly wire: WireLimits
  readonly presence: Presence
  readonly options: DatagramOptions
  /** Handles the decrypted content of a datagram. Returns `reject` if the sender committed a fault. */
  readonly handle: (opened: Uint8Array, from: PeerId) => Verdict | 'accept'
  readonly blame: (fault: Fault) => void
  readonly signal: AbortSignal
}

export class Datagrams {
  readonly #parts: DatagramsParts
  readonly #others: ReadonlySet<PeerId>
  readonly #keys = new DatagramKeys()
  readonly #queues = new Map<PeerId, DatagramQueue>()
  readonly #dropped: Record<DropReason, number> = {
    away: 0,
    crowded: 0,
    late: 0,
    unsent: 0,
    strange: 0,
    replayed: 0,
    forged: 0,
  }
  #sockets: DatagramSockets | undefined
  #sent = 0
  #received = 0

  constructor(parts: DatagramsParts) {
    this.#parts = parts
    this.#others = new Set(parts.members.map(({ peer }) => peer).filter((peer) => peer !== parts.host.self))
  }

  /** Opens the UDP sockets, and starts to agree on encryption keys with members. Rejects with PEER_CANNOT_LISTEN. */
  async open(): Promise<void> {
    const { host, rosterDigest, wire, blame } = this.#parts
    const { node, gater, listen, meter } = host
    const sockets = await openDatagramSockets({
      listen,
      meter,
      onDatagram: (bytes) => this.#receive(bytes),
      onUnsent: () => this.#drop('unsent'),
    })
    this.#sockets = sockets
    const handleInvitation = invitationHandler({
      rosterDigest,
      ports: sockets.ports,
      timeoutMs: wire.frameTimeoutMs,
      onKey: (connection, ...key) => {
        this.#keys.addSendingKey(connection, ...key)
        this.#updateEndpoint(connection)
      },
      blame,
    })
    await node.handle(protocolId('datagram'), gater.membersOnly(handleInvitation), {
      maxInboundStreams: maxDatagramStreams,
      maxOutboundStreams: maxDatagramStreams,
    })
    node.addEventListener('connection:open', this.#onOpen)
    node.addEventListener('connection:close', this.#onClose)
    for (const connection of node.getConnections()) void this.#keepInviting(connection)
  }

  get status(): DatagramStatus {
    return {
      ports: this.#ports,
      reached: [...this.#others].filter((peer) => this.#sockets?.reaches(peer)),
      sent: this.#sent,
      taken: this.#received,
      dropped: { ...this.#dropped },
    }
  }

  /** Whether a payload of `byteLength` bytes can be sent to `peer` as a datagram now. */
  reaches(peer: PeerId, tag: Tag, byteLength: number): boolean {
    return this.#sockets?.reaches(peer) === true && fitsDatagram(tag, byteLength)
  }

  /** Queues a datagram for `peer`. Drops it if the queue is full, or if there is no encryption key for `peer`. */
  send(peer: PeerId, datagram: DatagramContent): void {
    if (this.#keys.sendingKey(peer) === undefined) this.#drop('away')
    else if (!this.#queueFor(peer).push(datagram)) this.#drop('crowded')
  }

  /** Drops queued datagrams for steps before `step`. */
  forgetBefore(step: Step): void {
    for (const queue of this.#queues.values()) this.#drop('late', queue.forgetBefore(step))
  }

  async close(): Promise<void> {
    const { node } = this.#parts.host
    node.removeEventListener('connection:open', this.#onOpen)
    node.removeEventListener('connection:close', this.#onClose)
    for (const queue of this.#queues.values()) queue.close()
    this.#keys.clear()
    await node.unhandle(protocolId('datagram'))
    this.#sockets?.close()
  }

  readonly #onOpen = ({ detail }: CustomEvent<Connection>): void => void this.#keepInviting(detail)

  readonly #onClose = ({ detail }: CustomEvent<Connection>): void => {
    this.#keys.forget(detail)
    this.#updateEndpoint(detail)
  }

  /**
   * Updates the address to which a member's datagrams are sent. Call this method whenever one of the member's
   * encryption keys is added or removed.
   *
   * Each key is stored with the member's address at the time. A member may reconnect from another address, so the
   * address of the newest key is used.
   */
  #updateEndpoint({ remotePeer }: Connection): void {
    const peer: PeerId = remotePeer.toString()
    if (this.#others.has(peer)) this.#sockets?.setEndpoint(peer, this.#keys.sendingKey(peer)?.to)
  }

  /**
   * Invites the member at the other end of `connection` to send datagrams. The member may not have opened its mesh yet,
   * so the invitation is repeated until the member answers or the connection closes.
   */
  async #keepInviting(connection: Connection): Promise<void> {
    const { presence, signal } = this.#parts
    if (!this.#others.has(connection.remotePeer.toString())) return
    for (let pauseMs = firstPauseMs; !signal.aborted; pauseMs = Math.min(2 * pauseMs, lastPauseMs)) {
      if (connection.status !== 'open' || !(await this.#inviteOnce(connection))) return
      await presence.pause(pauseMs, signal)
    }
  }

  /**
   * Invites the member at the other end of `connection` to agree on a datagram key. Makes one attempt, and returns
   * whether to try again.
   */
  async #inviteOnce(connection: Connection): Promise<boolean> {
    const { rosterDigest, wire, blame } = this.#parts
    const ports = this.#announcedPorts()
    if (ports.ip4 === 0 && ports.ip6 === 0) return false
    const timeoutMs = wire.frameTimeoutMs
    const stream = await connection
      .newStream(protocolId('datagram'), { signal: AbortSignal.timeout(timeoutMs) })
      .catch(() => undefined)
    if (stream === undefined) return true
    const keyId = randomBytes(keyIdBytes)
    const onKey = (key: Uint8Array) => this.#keys.addReceivingKey(connection, keyId, key)
    const outcome = await invite(stream, { rosterDigest, keyId, ports }, { timeoutMs, onKey })
    if (outcome === 'agreed' || outcome === 'declined') return false
    if (outcome === 'gone') return true
    blame({ peer: connection.remotePeer.toString(), kind: outcome })
    return false
  }

  get #ports(): UdpPorts {
    return this.#sockets?.ports ?? { ip4: 0, ip6: 0 }
  }

  #announcedPorts(): UdpPorts {
    const { announcePort = 0 } = this.#parts.options
    const announced = (port: number) => (port !== 0 && announcePort !== 0 ? announcePort : port)
    return { ip4: announced(this.#ports.ip4), ip6: announced(this.#ports.ip6) }
  }

  #queueFor(peer: PeerId): DatagramQueue {
    const existing = this.#queues.get(peer)
    if (existing !== undefined) return existing
    const queue = new DatagramQueue({
      limits: this.#parts.limits,
      bytesPerMs: datagramBytesPerSecond / 1_000 / this.#others.size,
      send: (datagram) => this.#sendNow(peer, datagram),
      isBusy: () => this.#sockets?.isBusy(peer) === true,
    })
    this.#queues.set(peer, queue)
    return queue
  }

  #sendNow(peer: PeerId, content: DatagramContent): number {
    const key = this.#keys.sendingKey(peer)
    if (key === undefined || this.#sockets === undefined) {
      this.#drop('away')
      return 0
    }
    const datagram = sealDatagram(key.key, { keyId: key.keyId, counter: key.counter++ }, content)
    this.#sockets.send(peer, datagram)
    this.#sent += 1
    return datagram.byteLength
  }

  /** Returns the sender if the datagram contained a new, valid message. */
  #receive(datagram: Uint8Array): PeerId | undefined {
    const result = this.#open(datagram)
    if (typeof result === 'string') {
      this.#drop(result)
      return undefined
    }
    this.#received += 1
    const verdict = this.#parts.handle(result.opened, result.key.peer)
    if (verdict === 'reject') this.#countFault(result.key)
    return verdict === 'accept' ? result.key.peer : undefined
  }

  /**
   * Decrypts a datagram. Returns the decrypted content and the key, or the reason to drop the datagram. Cheap checks
   * come first.
   */
  #open(datagram: Uint8Array): DropReason | { readonly key: ReceivingKey; readonly opened: Uint8Array } {
    const header = decodeDatagramHeader(datagram)
    const key = header && this.#keys.receivingKey(header.keyId)
    if (header === undefined || key === undefined) return 'strange'
    if (!key.window.isFresh(header.counter)) return 'replayed'
    const opened = openDatagram(key.key, datagram)
    if (opened === undefined) return 'forged'
    key.window.add(header.counter)
    return { key, opened }
  }

  #countFault(key: ReceivingKey): void {
    key.faults += 1
    if (key.faults >= maxDatagramFaults) this.#keys.revoke(key)
  }

  #drop(reason: DropReason, count = 1): void {
    this.#dropped[reason] += count
  }
}
