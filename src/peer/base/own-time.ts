/**
 * A daemon's own time: the wall time less that in which its main thread had work, but other programs had the processor.
 *
 * Timeouts and periodic work follow this time. By the wall clock, an overloaded swarm would take its members for gone,
 * and spend what processor time is left on probes, new connections and second downloads. This way it only slows down.
 */
import type { Milliseconds } from '../../messaging/mesh.ts'

/**
 * Returns the processor time that this thread has used. Node.js 22.18 lacks `threadCpuUsage`, so the event loop's
 * active time serves as an estimate. The estimate is too high while other programs occupy the processor.
 */
export function threadTimeMs(): Milliseconds {
  const usage = process.threadCpuUsage?.()
  return usage === undefined ? performance.eventLoopUtilization().active : (usage.user + usage.system) / 1_000
}

/** Returns this thread's processor time plus its idle time. */
export function ownTimeMs(): Milliseconds {
  return threadTimeMs() + performance.nodeTiming.idleTime
}

const lostTimeMs = (): Milliseconds => performance.now() - ownTimeMs()

/** A timer makes up for no shorter loss than this. */
const negligibleMs: Milliseconds = 20

/** Almost 25 days. Node.js fires a longer timer at once, so such a timer is shortened to this. */
const maxTimerMs: Milliseconds = 2 ** 31 - 1

/** A timer that calls `onExpire` once, `ms` of own time after its creation or last reset. Its owner must stop it. */
export class IdleTimer {
  readonly #timer: NodeJS.Timeout
  #extension: NodeJS.Timeout | undefined
  #lostBefore = lostTimeMs()

  constructor(ms: Milliseconds, onExpire: () => void) {
    const expire = () => {
      const lost = lostTimeMs() - this.#lostBefore
      if (lost < negligibleMs) return onExpire()
      this.#lostBefore += lost
      this.#extension = setTimeout(expire, Math.min(lost, ms))
      if (!this.#timer.hasRef()) this.#extension.unref()
    }
    this.#timer = setTimeout(expire, Math.min(ms, maxTimerMs))
  }

  reset(): void {
    clearTimeout(this.#extension)
    this.#lostBefore = lostTimeMs()
    this.#timer.refresh()
  }

  stop(): void {
    clearTimeout(this.#extension)
    clearTimeout(this.#timer)
  }

  /** Lets the process end while the timer runs. */
  unref(): this {
    this.#timer.unref()
    return this
  }
}

/**
 * Like `AbortSignal.timeout`, in own time.
 *
 * A swarm that shares too few CPUs thus slows down, but keeps its members. A starved daemon can still lose connections
 * or miss a round, because members on other machines make no such allowance.
 */
export function timeoutSignal(ms: Milliseconds): AbortSignal {
  const controller = new AbortController()
  new IdleTimer(ms, () => controller.abort(new DOMException('The time is over', 'TimeoutError'))).unref()
  return controller.signal
}
