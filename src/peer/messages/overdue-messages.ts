/**
 * Decides when a member of a large swarm asks for messages that gossip may have lost. While many are overdue and some of
 * them still arrive, their senders are just slow, and each answer would be a second copy.
 */
import type { Clock } from '../../messaging/mesh.ts'
import { gossipTargets } from '../../messaging/relay-times.ts'
import { abortable } from '../../util/signal.ts'
import { askPauseMs } from '../limits/gossip.ts'

interface OverdueMessage {
  readonly hasArrived: () => boolean
  readonly settle: (isDue: boolean) => void
}

export class OverdueMessages {
  readonly #clock: Clock
  /** The oldest first. */
  readonly #waiting = new Set<OverdueMessage>()
  /** Aborts when nothing waits any more. */
  #watching: AbortController | undefined

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Resolves to true when it is time to ask, and to false if the message arrives first. Rejects when `signal` aborts. */
  async waitForTurn(hasArrived: () => boolean, signal: AbortSignal): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>()
    const message = { hasArrived, settle: resolve }
    this.#waiting.add(message)
    if (this.#watching === undefined) {
      this.#watching = new AbortController()
      void this.#watch(this.#watching.signal)
    }
    try {
      return await abortable(promise, signal)
    } finally {
      this.#waiting.delete(message)
      if (this.#waiting.size === 0) this.#stopWatching()
    }
  }

  async #watch(signal: AbortSignal): Promise<void> {
    // An exchange names all its overdue messages in one turn of the event loop.
    await this.#clock.sleep(0, { signal })
    for (let hasPaused = false; !signal.aborted; hasPaused = true) {
      const { arrived = [], lacking = [] } = Object.groupBy(this.#waiting, ({ hasArrived }) =>
        hasArrived() ? 'arrived' : 'lacking',
      )
      for (const { settle } of arrived) settle(false)
      const isQuiet = hasPaused && arrived.length === 0
      if (isQuiet || lacking.length <= gossipTargets)
        for (const { settle } of lacking.slice(0, gossipTargets)) settle(true)
      await this.#clock.sleep(askPauseMs, { signal })
    }
  }

  #stopWatching(): void {
    this.#watching?.abort()
    this.#watching = undefined
  }
}
