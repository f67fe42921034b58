/**
 * Lets this peer's newest update go before models and positions, because a whole round waits for it.
 *
 * A slow receiver of the update must not starve a member that returns. So the priority ends once half of the receivers
 * have the update, and never lasts longer than the uplink was free before. Meanwhile a small piece passes now and then,
 * so that no download looks stalled.
 */
import type { Stream } from '@libp2p/interface'
import type { Clock, Milliseconds, PeerId } from '../../messaging/mesh.ts'

/** Half of the time after which a client gives up a silent server. */
const maxPauseMs: Milliseconds = 1_000

/** After a long training, the uplink has been free for longer than a returning member should wait. */
const maxPriorityMs: Milliseconds = 30_000

interface UrgentUploads {
  readonly receivers: Set<PeerId>
  readonly endsBy: Milliseconds
  running: number
}

export class UploadPriority {
  readonly #clock: Clock
  readonly #paused = new Set<AbortController>()
  #urgent: UrgentUploads = { receivers: new Set(), endsBy: 0, running: 0 }
  /** When the priority has ended, or will end at the latest. */
  #freeFrom: Milliseconds

  constructor(clock: Clock) {
    this.#clock = clock
    this.#freeFrom = clock.now()
  }

  /** Call this when this peer publishes an update. The uploads of the previous one lose their priority. */
  beginUpdate(): void {
    const now = this.#clock.now()
    this.#release()
    this.#urgent = {
      receivers: new Set(),
      endsBy: now + Math.min(now - this.#freeFrom, maxPriorityMs),
      running: 0,
    }
  }

  /** Adds an upload of the newest update, which lasts until `stream` closes. Only the first to each member counts. */
  addUrgent(receiver: PeerId, stream: Pick<Stream, 'status' | 'addEventListener'>): void {
    const urgent = this.#urgent
    if (stream.status !== 'open' || urgent.receivers.has(receiver)) return
    urgent.receivers.add(receiver)
    this.#count(urgent, 1)
    stream.addEventListener('close', () => this.#count(urgent, -1), { once: true })
  }

  /** Pauses while an update goes first. Returns false if it still does, so that only a small piece may pass. */
  async giveWay(): Promise<boolean> {
    const leftMs = () => this.#freeFrom - this.#clock.now()
    if (leftMs() <= 0) return true
    const pause = new AbortController()
    this.#paused.add(pause)
    await this.#clock.sleep(Math.min(maxPauseMs, Math.ceil(leftMs())), { signal: pause.signal })
    this.#paused.delete(pause)
    return leftMs() <= 0
  }

  #count(urgent: UrgentUploads, change: number): void {
    urgent.running += change
    if (urgent !== this.#urgent) return
    if (urgent.running > urgent.receivers.size / 2) this.#freeFrom = urgent.endsBy
    else this.#release()
  }

  #release(): void {
    this.#freeFrom = Math.min(this.#freeFrom, this.#clock.now())
    for (const pause of this.#paused) pause.abort()
  }
}
