/**
 * Watches the connections to members: measures round trip and loss, learns the members' current addresses, and closes
 * connections that are dead or that a better one has replaced.
 */
import type { Identify } from '@libp2p/identify'
import type { Connection, IdentifyResult, Libp2p, PeerId as Libp2pPeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { muxerOf, ping, socketOf, transportOf } from '../base/internals.ts'
import { lineOf } from '../base/line.ts'
import { IdleTimer } from '../base/own-time.ts'
import { openConnection } from '../base/stream-io.ts'
import { stretchFactor } from '../base/stretch-factor.ts'
import { systemClock } from '../base/system.ts'
import { maxAddresses, maxKnownAddresses } from '../limits/network.ts'
import {
  dialableAddresses,
  isOnThisMachine,
  ownIps,
  relayOf,
  type TransportName,
  transportFor,
} from './addresses.ts'
import { isPunched } from './hole-punch.ts'

/** How this peer reaches a member. */
export interface MemberRoute {
  readonly route: 'direct' | 'punched' | 'relayed'
  /** The member that relays. */
  readonly relay?: PeerId
  /** The transport to the member, or to its relay. */
  readonly transport: TransportName
  /** The multiaddrs at which the member says that it can be reached. */
  readonly addresses: string[]
  /** The median round-trip time of recent probes, including any time that either peer was too busy to handle them. */
  readonly roundTripMs?: Milliseconds
  /**
   * The fraction of recent pings that were not answered in time. This is not packet loss: TCP retransmits, so a lost
   * packet counts only if it makes the answer late.
   */
  readonly loss: number
}

/**
 * The interval between pings, and the timeout of each ping. A much shorter interval would exceed the other peer's rate
 * limit (`memberAllowance.pings`), which counts both pings and answers. With many connections, only some are pinged in
 * each interval (`stretchFactor`).
 */
const probeIntervalMs: Milliseconds = 3_000
const keptProbes = 20

/** A connection is dead if it is silent for this many intervals. A machine that trains may need seconds. */
const deadProbes = 7

/** Pings one connection, and keeps the recent results. */
class Probes {
  readonly since = systemClock.now()
  /** The time at which the latest successful ping was sent. */
  aliveAt: Milliseconds = 0
  /** The last round trips, oldest first. A lost probe is undefined. */
  results: readonly (Milliseconds | undefined)[] = []
  /** Counts the intervals. The random start spreads the pings of a peer's connections over them. */
  #intervals = Math.floor(Math.random() * 1_000)
  #pending: { lateBy: number; silentFor: number; receivedBytes: number } | undefined

  /**
   * Pings the peer, and resolves when the peer answers.
   *
   * If an earlier ping is still unanswered, this method sends nothing, records one loss, and resolves immediately. So a
   * ping that stays unanswered during three further calls counts as three losses.
   */
  async send(connection: Connection): Promise<void> {
    const { receivedBytes } = lineOf(muxerOf(connection))
    if (this.#pending !== undefined) {
      this.#pending.lateBy += 1
      this.#pending.silentFor = receivedBytes > this.#pending.receivedBytes ? 0 : this.#pending.silentFor + 1
      this.#pending.receivedBytes = receivedBytes
      return this.#record(undefined)
    }
    const [probe, sentAt] = [{ lateBy: 0, silentFor: 0, receivedBytes }, systemClock.now()]
    this.#pending = probe
    await ping(connection)
    this.#pending = undefined
    this.aliveAt = sentAt
    if (probe.lateBy === 0) this.#record(systemClock.now() - sentAt)
  }

  /** Counts an interval. Returns true for one in `stretch`, and for each while a ping is unanswered. */
  isDue(stretch: number): boolean {
    this.#intervals += 1
    return this.#intervals % stretch === 0 || this.#pending !== undefined
  }

  lostOfLast(count: number): number {
    return this.results.slice(-count).filter((result) => result === undefined).length
  }

  /**
   * True if a ping is unanswered, and nothing else has arrived for this many intervals (`probeIntervalMs`). When a fast
   * line turns slow, the answer can wait for a minute behind a window of payload.
   */
  isSilentFor(intervals: number): boolean {
    return (this.#pending?.silentFor ?? 0) >= intervals
  }

  #record(result: Milliseconds | undefined): void {
    this.results = [...this.results, result].slice(-keptProbes)
  }
}

export class Links {
  readonly #node: Libp2p<{ identify: Identify }>
  readonly #identified = new WeakSet<Connection>()
  readonly #isMember: (peer: PeerId) => boolean
  readonly #probes = new WeakMap<Connection, Probes>()
  readonly #addresses = new Map<PeerId, readonly string[]>()
  readonly #known = new Map<PeerId, string[]>()
  readonly #ids = new Map<PeerId, Libp2pPeerId>()
  readonly #lastLinks = new Map<PeerId, MemberRoute>()
  readonly #waiting = new Set<() => void>()
  readonly #timer = new IdleTimer(probeIntervalMs, () => this.probe()).unref()
  #ownIps = ownIps()

  constructor(node: Libp2p<{ identify: Identify }>, isMember: (peer: PeerId) => boolean) {
    this.#node = node
    this.#isMember = isMember
    node.addEventListener('connection:open', () => this.#notify())
    node.addEventListener('connection:close', () => this.#notify())
    node.addEventListener('peer:identify', ({ detail }) => this.#onIdentified(detail))
  }

  /** The connection on which this peer opens streams to the member `peer`. */
  connection(peer: PeerId): Connection | undefined {
    return openConnection(this.#node, this.#idOf(peer))
  }

  connections(peer: PeerId): readonly Connection[] {
    return this.#node.getConnections(this.#idOf(peer))
  }

  #idOf(peer: PeerId): Libp2pPeerId {
    const id = this.#ids.get(peer) ?? peerIdFromString(peer)
    this.#ids.set(peer, id)
    return id
  }

  /** How `peer` is reached, or was reached before it left. */
  to(peer: PeerId): MemberRoute | undefined {
    const connection = this.connection(peer)
    return connection === undefined ? this.#lastLinks.get(peer) : this.#describe(connection)
  }

  #describe(connection: Connection): MemberRoute {
    const relay = relayOf(connection)
    const { remoteAddr } = (relay === undefined ? undefined : this.connection(relay)) ?? connection
    const results = this.#probes.get(connection)?.results ?? []
    const answered = results.filter((result) => result !== undefined).sort((a, b) => a - b)
    const median = answered[(answered.length - 1) >> 1]
    return {
      ...(relay === undefined
        ? { route: isPunched(connection) ? 'punched' : 'direct' }
        : { route: 'relayed', relay }),
      addresses: [...this.addressesOf(connection.remotePeer.toString())],
      transport: transportFor(remoteAddr) ?? 'tcp',
      ...(median !== undefined && { roundTripMs: Math.round(median * 10) / 10 }),
      loss: (results.length - answered.length) / Math.max(1, results.length),
    }
  }

  /** Whether at least two of the last five probes on `connection` were lost. */
  isSlow(connection: Connection): boolean {
    return (this.#probes.get(connection)?.lostOfLast(5) ?? 0) >= 2
  }

  /** The addresses that the member `peer` named when it last connected. */
  addressesOf(peer: PeerId): readonly string[] {
    return this.#addresses.get(peer) ?? []
  }

  /** Whether `peer` has said what its addresses are, even if it has none. */
  hasNamedAddresses(peer: PeerId): boolean {
    return this.#addresses.has(peer)
  }

  /** The present and earlier addresses of each member, the latest first. */
  get known(): ReadonlyMap<PeerId, string[]> {
    return this.#known
  }

  remember(peer: PeerId, addresses: readonly string[]): void {
    const all = new Set([...addresses, ...(this.#known.get(peer) ?? [])])
    this.#known.set(peer, [...all].slice(0, maxKnownAddresses))
  }

  /**
   * Resolves when `condition` holds or `signal` aborts. Checks `condition` after probes, and when connections change.
   */
  async until(condition: () => boolean, signal: AbortSignal): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const check = () => {
      if (signal.aborted || condition()) resolve()
    }
    this.#waiting.add(check)
    signal.addEventListener('abort', check)
    check()
    await promise
    this.#waiting.delete(check)
    signal.removeEventListener('abort', check)
  }

  /** Probes the connections that are due. A timer calls this method. */
  probe(): void {
    this.#timer.reset()
    const [before, now] = [this.#ownIps, ownIps()]
    this.#ownIps = now
    const connections = this.#node.getConnections()
    const stretch = stretchFactor(connections.length)
    for (const connection of connections) {
      const local = socketOf(transportOf(connection))?.localAddress ?? ''
      // The operating system keeps such a socket for minutes, in case that the address returns.
      if (before?.has(local) && now?.has(local) === false)
        connection.abort(new Error('this machine has lost its address'))
      else if (this.#probes.get(connection)?.isSilentFor(deadProbes))
        connection.abort(new Error('the other side answers no ping'))
      else if (this.#isDue(connection, stretch)) this.#probeOne(connection)
    }
    this.#notify()
  }

  /** Pings also repeat a failed identify, and show which of two connections to a peer can go. Neither should wait. */
  #isDue(connection: Connection, stretch: number): boolean {
    const isDue = this.#probes.get(connection)?.isDue(stretch) ?? true
    return (
      isDue ||
      !this.#identified.has(connection) ||
      this.#node.getConnections(connection.remotePeer).length > 1
    )
  }

  close(): void {
    this.#timer.stop()
  }

  #onIdentified({ peerId, listenAddrs, connection }: IdentifyResult): void {
    const peer: PeerId = peerId.toString()
    if (!this.#isMember(peer)) return
    this.#identified.add(connection)
    const texts = listenAddrs.slice(0, maxAddresses).map(String)
    this.#addresses.set(peer, dialableAddresses(peer, texts, isOnThisMachine(connection.remoteAddr)))
    this.remember(peer, this.addressesOf(peer))
    if (!this.#probes.has(connection)) this.#probeOne(connection)
  }

  #probeOne(connection: Connection): void {
    const probes = this.#probes.get(connection) ?? new Probes()
    this.#probes.set(connection, probes)
    probes.send(connection).then(
      () => {
        if (!this.#isMember(connection.remotePeer.toString())) return
        this.#closeReplaced(connection, probes)
        // identify runs once and gives up after 5 seconds, which a busy member can exceed.
        if (!this.#identified.has(connection) && probes.results.length > 1)
          this.#node.services.identify.identify(connection).catch(() => {})
        this.#lastLinks.set(connection.remotePeer.toString(), this.#describe(connection))
      },
      () => {}, // The connection is closing.
    )
  }

  /**
   * Closes redundant connections to a peer, now that the connection `good` has answered a ping. Only relayed or
   * unresponsive connections are closed.
   */
  #closeReplaced(good: Connection, ofGood: Probes): void {
    if (good.status !== 'open' || ofGood.lostOfLast(1) > 0) return
    // Two peers can disagree on which circuit is newer. If both chose, they could close both circuits.
    const mayChoose = this.#node.peerId.toString() < good.remotePeer.toString()
    const oldestFirst = [...this.#node.getConnections(good.remotePeer)]
    for (const other of oldestFirst) {
      const ofOther = this.#probes.get(other)
      if (other === good || ofOther === undefined || ofGood.aliveAt < ofOther.since) continue
      const isNewer = oldestFirst.indexOf(good) > oldestFirst.indexOf(other)
      const isSpare = relayOf(other) !== undefined && (relayOf(good) === undefined || (mayChoose && isNewer))
      if (isSpare || (ofOther.isSilentFor(2) && isNewer))
        other.abort(new Error('a better connection replaces it'))
    }
  }

  #notify(): void {
    for (const check of this.#waiting) check()
  }
}
