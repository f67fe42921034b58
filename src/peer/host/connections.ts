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
import type { Milliseconds, PeerId } from '../../mesh/mesh.ts'
import { systemClock } from '../base/system.ts'
import { relayOf } from '../network/addresses.ts'
import { dialFirst, withTimeout } from '../network/dial-first.ts'
import { punchHole } from '../network/hole-punch.ts'
import type { Host } from './host.ts'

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
   * member time to dial this peer directly.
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
 * How many members are asked to relay in one attempt to connect. Without a limit, every attempt to reach a machine that
 * is switched off would send a request to all other members.
 */
const relaysPerAttempt = 3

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
  for (const [peer, known] of Object.entries(addresses))
    if (peer !== host.self)
      void new MemberDialer(host, peer, known, { ...defaultDialSettings, ...settings }, closing.signal).run()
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

/**
 * Keeps this peer connected to one member. It prefers a direct connection to a relayed one, and a responsive relay to a
 * slow one.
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
  /**
   * The time at which each relay was last tried. The least recently tried relay is asked first, so malicious relays
   * cannot keep an honest one from being tried.
   */
  readonly #triedAt = new Map<PeerId, Milliseconds>()
  #wasRelayed = false

  constructor(
    host: Host,
    peer: PeerId,
    known: readonly string[],
    settings: DialSettings,
    signal: AbortSignal,
  ) {
    this.#host = host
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
        () => this.#dialThroughRelay(),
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
    while (!signal.aborted) {
      const since = systemClock.now()
      await this.#host.links.until(isAway, signal)
      if (systemClock.now() - since > minConnectionMs) {
        awaySince = systemClock.now()
        pauseMs = tieBreakMs
      }
      await systemClock.sleep(pauseMs, { signal })
      const isRelayFirst = this.#wasRelayed
      if (isAway() && isRelayFirst) await this.#dialThroughRelay()
      if (isAway()) await this.#dialDirectly()
      if (isAway() && !isRelayFirst && systemClock.now() - awaySince >= relayAfterMs)
        await this.#dialThroughRelay()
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
    if (relay !== undefined) this.#triedAt.set(relay, systemClock.now())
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
   * Tries to reach the member through a relay. Any directly connected member can be the relay. The least recently tried
   * ones are asked first.
   */
  async #dialThroughRelay(): Promise<void> {
    const { node, gater, relay: relays } = this.#host
    const before = this.#connection()
    const direct = node.getConnections().filter((connection) => relayOf(connection) === undefined)
    const candidates = [...new Set(direct.map(({ remotePeer }) => remotePeer.toString()))]
      .filter(
        (relay) => gater.isMember(relay) && relay !== this.#peer && relay !== (before && relayOf(before)),
      )
      // The random order of new relays spreads the circuits of a swarm over all of them.
      .map((relay) => ({ relay, triedAt: this.#triedAt.get(relay) ?? -Math.random() }))
      .sort((a, b) => a.triedAt - b.triedAt)
    for (const { relay } of candidates.slice(0, relaysPerAttempt)) {
      if (this.#connection() !== before) return
      this.#triedAt.set(relay, systemClock.now())
      const dial = (signal: AbortSignal) => relays.dial(relay, this.#peer, signal)
      if (await succeeds(withTimeout(this.#settings.timeoutMs, this.#signal, dial))) return
    }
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
