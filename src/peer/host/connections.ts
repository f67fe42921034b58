/**
 * Keeps this peer connected to all members. As long as a member is not connected, this peer dials the member
 * again and again. The pauses are random and proportional to the time since the member was last connected. So
 * after an outage of a few seconds, the member is soon connected again. A member that is away for hours is
 * dialled rarely.
 *
 * A member that cannot be dialled is reached through another member, until a direct connection succeeds.
 */
import { setMaxListeners } from 'node:events'
import type { Connection } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { permutation } from '../../util/prng.ts'
import { ownTimeMs } from '../base/own-time.ts'
import { systemClock, systemRandom } from '../base/system.ts'
import { relayOf } from '../network/addresses.ts'
import { dialFirst, withTimeout } from '../network/dial-first.ts'
import { punchHole } from '../network/hole-punch.ts'
import { RelayChoice } from '../network/relay-choice.ts'
import type { Host } from './host.ts'
import { RelayPool } from './relay-pool.ts'

export interface DialSettings {
  /**
   * Of two members, the one with the greater peer id waits this long before dialling, so that they do not dial each
   * other at the same time.
   * @default 2,000 ms
   */
  readonly tieBreakMs: Milliseconds
  /**
   * The pause between the first attempts to dial a member, before random jitter is applied. Later pauses are longer.
   * @default 200 ms
   */
  readonly firstPauseMs: Milliseconds
  /**
   * The cap on the pause between attempts to dial a member, before random jitter is applied. Once a member is reachable
   * again, reconnecting can take about this long.
   * @default 15,000 ms
   */
  readonly lastPauseMs: Milliseconds
  /**
   * The time limit for one attempt to dial a member.
   * @default 5,000 ms
   */
  readonly timeoutMs: Milliseconds
  /**
   * How long a member must be disconnected before this peer tries to reach it through a relay. The delay gives the
   * member time to dial this peer directly. Two members without an address wait this long for their preferred relay.
   * @default 3,000 ms
   */
  readonly relayAfterMs: Milliseconds
}

export const defaultDialSettings: DialSettings = {
  tieBreakMs: 2_000,
  firstPauseMs: 200,
  lastPauseMs: 15_000,
  timeoutMs: 5_000,
  relayAfterMs: 3_000,
}

/**
 * How long a connection must last to count as a success. A shorter connection does not reset the redial backoff, so a
 * peer that always hangs up at once is not dialled in a tight loop.
 */
const minConnectionMs: Milliseconds = 1_000

/**
 * How many members are asked to relay in the first attempt to connect. Later attempts ask one, because the member is
 * probably switched off, and will dial this peer when it returns.
 */
const relaysPerAttempt = 3

/**
 * How long a pair stays with a slow relay while all other relays are slow too.
 *
 * A relay is slow if two of five probes are lost, so one that keeps the round trip below 3 s stays in use. It is blamed
 * only for wrong data, because a slow relay looks like a bad link. Until a pair has switched, its updates can be late,
 * and the proofs treat the two like any late honest member.
 */
const overloadPatienceMs: Milliseconds = 60_000

/** The longest pause between two attempts to replace a relayed connection by a better one. */
const lastImprovementPauseMs: Milliseconds = 300_000

/** Keeps `host` connected to other members until `close` is called. `addresses` has the multiaddrs of each member. */
export function keepConnected(
  host: Host,
  addresses: Readonly<Record<PeerId, readonly string[]>>,
  settings: Partial<DialSettings> = {},
): { close(): void } {
  const closing = new AbortController()
  setMaxListeners(0, closing.signal)
  const shared: SharedDialing = {
    host,
    pool: new RelayPool(host, addresses, closing.signal),
    settings: { ...defaultDialSettings, ...settings },
    signal: closing.signal,
  }
  const peers = Object.keys(addresses)
  // In a common order, all members would dial the same one at the same time.
  for (const index of permutation(peers.length, systemRandom())) {
    const peer = peers[index] ?? host.self
    if (peer !== host.self) void new MemberDialer(shared, peer, addresses[peer] ?? []).run()
  }
  return { close: () => closing.abort() }
}

/**
 * The pause before redialling a member that has been away for `awayMs`: on average a quarter of this time.
 * A random factor from 0.5 to 1.5 keeps two members from dialling each other at the same time again and again.
 */
export function redialPauseMs(
  awayMs: Milliseconds,
  { firstPauseMs, lastPauseMs }: DialSettings,
  random = Math.random(),
): Milliseconds {
  return Math.min(Math.max(firstPauseMs, awayMs / 4), lastPauseMs) * (0.5 + random)
}

interface SharedDialing {
  readonly host: Host
  readonly pool: RelayPool
  readonly settings: DialSettings
  readonly signal: AbortSignal
}

/**
 * Keeps this peer connected to one member. It prefers a direct connection to a relayed one, a responsive relay to a
 * slow one, and the pair's own relay (relay-choice.ts) to another one.
 */
class MemberDialer {
  readonly #host: Host
  readonly #peer: PeerId
  readonly #known: readonly string[]
  readonly #settings: DialSettings
  readonly #signal: AbortSignal
  /**
   * Whether this peer's id is smaller than the member's id. Of two peers, the one with the smaller id dials first,
   * starts hole punching, and chooses the relay.
   */
  readonly #leads: boolean
  readonly #pool: RelayPool
  readonly #relays: RelayChoice
  #wasRelayed = false

  constructor({ host, pool, settings, signal }: SharedDialing, peer: PeerId, known: readonly string[]) {
    this.#host = host
    this.#pool = pool
    this.#relays = new RelayChoice(host.self, peer, () => systemClock.now())
    this.#peer = peer
    this.#known = known
    this.#settings = settings
    this.#signal = signal
    this.#leads = host.self < peer
  }

  /** Keeps the member connected, directly if possible. Resolves when the dialer's signal aborts. */
  async run(): Promise<void> {
    const { links, listen } = this.#host
    await Promise.all([
      this.#stayConnected(),
      this.#improve(
        () => true,
        async (circuit) => {
          if ((await this.#dialDirectly()) || !this.#leads || listen.length === 0) return
          await succeeds(punchHole(this.#host.node, circuit, this.#signal))
        },
      ),
      this.#improve(
        (circuit) => this.#leads && links.isSlow(circuit),
        (circuit) => this.#leaveSlowRelay(circuit),
      ),
      this.#improve(
        (circuit) => this.#leads && this.#betterRelays(circuit).length > 0,
        (circuit) => this.#dialThroughRelay(() => this.#betterRelays(circuit), relaysPerAttempt),
      ),
    ])
  }

  async #stayConnected(): Promise<void> {
    const [signal, settings] = [this.#signal, this.#settings]
    const isAway = () => this.#connection() === undefined
    const canBeDialled = this.#host.listen.length > 0
    const isOnlyDialer = !canBeDialled && this.#known.length > 0
    const tieBreakMs = this.#leads || isOnlyDialer ? 0 : settings.tieBreakMs
    const relayAfterMs = canBeDialled || this.#known.length > 0 ? settings.relayAfterMs : 0
    let awaySince = systemClock.now()
    let pauseMs = tieBreakMs
    let attempts = 0
    let nextAttemptAt = 0
    const dialThroughRelay = async () => {
      if (systemClock.now() < nextAttemptAt) return
      // Every other attempt asks the preferred relay, so that a member that returns seldom has to move.
      const order = attempts % 2 === 0 ? 'preferred' : 'inTurn'
      await this.#dialThroughRelay(
        () => this.#relays[order](this.#pool.neighbours),
        attempts === 0 ? relaysPerAttempt : 1,
      )
      attempts += 1
      // These attempts also cost the relays time, so their pauses double.
      nextAttemptAt =
        systemClock.now() + Math.min(settings.firstPauseMs * 2 ** attempts, settings.lastPauseMs)
    }
    if (relayAfterMs === 0) {
      await systemClock.sleep(pauseMs, { signal })
      await this.#dialPreferredRelay()
      pauseMs = 0
    }
    while (!signal.aborted) {
      const since = systemClock.now()
      await this.#host.links.until(isAway, signal)
      if (systemClock.now() - since > minConnectionMs) {
        awaySince = systemClock.now()
        pauseMs = tieBreakMs
        attempts = 0
        nextAttemptAt = 0
      }
      await systemClock.sleep(pauseMs, { signal })
      const isRelayFirst = this.#wasRelayed
      if (isAway() && isRelayFirst) await dialThroughRelay()
      if (isAway()) await this.#dialDirectly()
      if (isAway() && !isRelayFirst && systemClock.now() - awaySince >= relayAfterMs) await dialThroughRelay()
      pauseMs = redialPauseMs(systemClock.now() - awaySince, settings)
    }
  }

  /**
   * Tries to replace a relayed connection by a better one. Calls `attempt` repeatedly while the connection is relayed
   * and `isNeeded` returns true.
   *
   * This method pauses between attempts, and doubles the pause each time. Frequent attempts would do harm:
   * - A direct connection may be impossible, so all attempts to open one are wasted.
   * - All relays may be slow. Each attempt then only switches to another slow relay, and interrupts running transfers.
   */
  async #improve(
    isNeeded: (circuit: Connection) => boolean,
    attempt: (circuit: Connection) => Promise<void>,
  ): Promise<void> {
    const signal = this.#signal
    const current = () => {
      const connection = this.#connection()
      return connection !== undefined && this.#wasRelayed && isNeeded(connection) ? connection : undefined
    }
    const firstPauseMs = 5 * this.#settings.firstPauseMs
    for (
      let pauseMs = firstPauseMs;
      !signal.aborted;
      pauseMs = Math.min(2 * pauseMs, lastImprovementPauseMs)
    ) {
      const since = systemClock.now()
      await this.#host.links.until(() => current() !== undefined, signal)
      if (systemClock.now() - since > lastImprovementPauseMs) pauseMs = firstPauseMs
      const circuit = current()
      if (circuit !== undefined) await attempt(circuit)
      await systemClock.sleep(pauseMs, { signal })
    }
  }

  /** Returns the current connection to the member. As a side effect, records whether and when a relay was in use. */
  #connection(): Connection | undefined {
    const connection = this.#host.links.connection(this.#peer)
    if (connection === undefined) return undefined
    const relay = relayOf(connection)
    this.#wasRelayed = relay !== undefined
    if (relay !== undefined) this.#relays.noteUse(relay)
    return connection
  }

  #dialDirectly(): Promise<boolean> {
    const { node, links } = this.#host
    const texts = new Set([...links.addressesOf(this.#peer), ...this.#known])
    const options = { timeoutMs: this.#settings.timeoutMs, signal: this.#signal }
    const dial = async () =>
      dialFirst(
        node,
        [...texts].map((text) => multiaddr(text)),
        options,
      )
    return succeeds(dial())
  }

  /**
   * Asks only the pair's preferred relay, for up to `relayAfterMs`. At the start, most members are connected only to the
   * founder, which would otherwise get all circuits.
   */
  async #dialPreferredRelay(): Promise<void> {
    const [preferred] = this.#relays.ranked(this.#pool.expected)
    const { firstPauseMs, relayAfterMs } = this.#settings
    const since = ownTimeMs()
    const isWaiting = () =>
      !this.#signal.aborted && this.#connection() === undefined && ownTimeMs() - since < relayAfterMs
    for (let pauseMs = firstPauseMs / 4; preferred !== undefined && isWaiting(); pauseMs *= 2) {
      await this.#dialThroughRelay(
        () => this.#pool.neighbours.reachable.filter((one) => one === preferred),
        1,
      )
      if (isWaiting()) await systemClock.sleep(pauseMs, { signal: this.#signal })
    }
  }

  #betterRelays(circuit: Connection): PeerId[] {
    return this.#relays.betterThan(relayOf(circuit) ?? '', this.#pool.neighbours)
  }

  /** Under overload all circuits are slow, and replacing them would add thousands of handshakes. */
  async #leaveSlowRelay(circuit: Connection): Promise<void> {
    const { links } = this.#host
    const since = ownTimeMs()
    const isResolved = () => this.#connection() !== circuit || !links.isSlow(circuit)
    const mayLeave = () =>
      this.#pool.hasFasterThan(relayOf(circuit)) || ownTimeMs() - since > overloadPatienceMs
    await links.until(() => isResolved() || mayLeave(), this.#signal)
    if (!isResolved())
      await this.#dialThroughRelay(() => this.#relays.inTurn(this.#pool.neighbours), relaysPerAttempt)
  }

  /** Tries to reach the member through up to `count` of the `candidates`. Stops once its connection has changed. */
  async #dialThroughRelay(candidates: () => readonly PeerId[], count: number): Promise<void> {
    const before = this.#connection()
    const excluded = new Set([before && relayOf(before)])
    const dialNext = async (): Promise<'done' | 'failed'> => {
      await this.#host.relay.handshakeFrom(this.#peer)
      const relay = candidates().find((one) => !excluded.has(one))
      if (relay === undefined || this.#connection() !== before) return 'done'
      excluded.add(relay)
      this.#relays.noteRequest(relay)
      const dial = (signal: AbortSignal) => this.#host.relay.dial(relay, this.#peer, signal)
      return (await succeeds(withTimeout(this.#settings.timeoutMs, this.#signal, dial))) ? 'done' : 'failed'
    }
    for (let i = 0; i < count; i++) if ((await this.#pool.paced(dialNext)) === 'done') return
  }
}

/**
 * Returns whether the dial succeeds. A failure is not an error: the member may be away or behind a firewall, and will
 * be dialled again.
 */
function succeeds(dial: Promise<unknown>): Promise<boolean> {
  return dial.then(
    () => true,
    () => false,
  )
}
