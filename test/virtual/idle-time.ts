/**
 * Makes idle hours affordable. While a swarm only waits, nearly all CPU time goes into pings, heartbeats and polls. So
 * once nobody has signed or logged anything for some seconds, timers with their periods fire only every 90 s. At the
 * next activity, they return to their periods. No timer fires early, and all other timers stay exact.
 */
import type { ScheduledEvent, VirtualClock } from '../../src/lab/simulator/virtual-clock.ts'

/** Those of heartbeats and notes, the poll for final models, pings, and the storing of addresses. */
const periodsMs = [1_000, 2_000, 3_000, 5_000]

/** A multiple of all periods. libp2p closes a socket after 120 s without a ping. */
const slowPeriodMs = 90_000

/** Gossip relays a message for three heartbeats. */
const relayMs = 5_000

export class IdleTime {
  isCheap = false
  readonly #clock: VirtualClock
  readonly #slowed = new Set<() => void>()
  #awakeUntilMs = 0

  constructor(clock: VirtualClock) {
    this.#clock = clock
  }

  /** Keeps all timers exact for `ms`. */
  stayAwake(ms = relayMs): void {
    this.#awakeUntilMs = Math.max(this.#awakeUntilMs, this.#clock.now() + ms)
    for (const restore of this.#slowed) restore()
    this.#slowed.clear()
  }

  /** Starts a timer of `ms`. `schedule` gets the delay that it really has. */
  start(ms: number, schedule: (ms: number) => ScheduledEvent): ScheduledEvent {
    const startMs = this.#clock.now()
    if (!this.isCheap || startMs < this.#awakeUntilMs || !periodsMs.includes(ms)) return schedule(ms)
    let event = schedule(slowPeriodMs)
    const restore = () => {
      const passedMs = this.#clock.now() - startMs
      if (event.cancelled || passedMs > slowPeriodMs - ms) return
      event.cancelled = true
      event = schedule(ms - (passedMs % ms))
    }
    this.#slowed.add(restore)
    return {
      get cancelled() {
        return event.cancelled
      },
      set cancelled(value) {
        event.cancelled = value
      },
    }
  }
}
