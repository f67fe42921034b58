/** Repeats a send to a member until it succeeds. Each member has one attempt at a time. */
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { isLargeSwarm } from '../../messaging/relay-times.ts'
import { systemClock } from '../base/system.ts'
import type { Presence } from '../host/presence.ts'
import { lastResendPauseMs } from '../limits/gossip.ts'

export interface RepeatedSendsOptions {
  readonly memberCount: number
  readonly presence: Pick<Presence, 'present' | 'pause'>
  /** The pause after a failed attempt. In a large swarm it doubles, because many members may still be loading. */
  readonly pauseMs: Milliseconds
  /** Resolves to whether the send has succeeded. */
  readonly attempt: (peer: PeerId) => Promise<boolean>
  readonly signal: AbortSignal
}

export class RepeatedSends {
  readonly #options: RepeatedSendsOptions
  /** The members with an attempt or a pause under way. A further call of `send` aborts the controller. */
  readonly #runs = new Map<PeerId, AbortController>()

  constructor(options: RepeatedSendsOptions) {
    this.#options = options
  }

  /** Sends until an attempt succeeds or `peer` disconnects. A call during an attempt causes one more, and ends a long pause. */
  async send(peer: PeerId): Promise<void> {
    const { memberCount, presence, attempt, signal } = this.#options
    if (this.#runs.has(peer)) return this.#runs.get(peer)?.abort('there is news')
    let { pauseMs } = this.#options
    try {
      while (!signal.aborted && presence.present.has(peer)) {
        const news = new AbortController()
        this.#runs.set(peer, news)
        if (await attempt(peer)) {
          if (!news.signal.aborted) return
        } else if (isLargeSwarm(memberCount)) {
          await systemClock.sleep(pauseMs, { signal: AbortSignal.any([signal, news.signal]) })
          pauseMs = Math.min(2 * pauseMs, lastResendPauseMs)
        } else await presence.pause(pauseMs, signal)
      }
    } finally {
      this.#runs.delete(peer)
    }
  }
}
