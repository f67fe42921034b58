/** Lets a mirror (mirror-choice.ts) pass on the chunks of a payload while it is still downloading the rest. */
import type { Envelope } from '../../gossip/announcement.ts'
import type { Step } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import { toHex } from '../../util/digest.ts'
import { abortable } from '../../util/signal.ts'
import type { Payload } from './payload.ts'

export type PayloadName = Pick<Envelope, 'from' | 'tag' | 'digest'>

/** The verified start of a payload. */
export interface ArrivedChunks {
  readonly payload: Payload
  /** The number of chunks that can be read. */
  readonly chunks: number
}

const keyOf = ({ from, tag, digest }: PayloadName) => `${from} ${formatTag(tag)} ${toHex(digest)}`

export class Arrivals {
  readonly #steps = new Map<Step, Map<string, ArrivedChunks>>()
  readonly #waiting = new Set<{ readonly key: string; readonly wake: () => void }>()
  #firstStep: Step = Number.NEGATIVE_INFINITY

  /** Records progress. Every member may then read these chunks, so the payload must be for all members. */
  add(name: PayloadName, arrival: ArrivedChunks): void {
    if (name.tag.step < this.#firstStep || arrival.chunks <= (this.find(name)?.chunks ?? -1)) return
    const key = keyOf(name)
    this.#steps.set(name.tag.step, (this.#steps.get(name.tag.step) ?? new Map()).set(key, arrival))
    for (const waiter of this.#waiting) if (waiter.key === key) waiter.wake()
  }

  find(name: PayloadName): ArrivedChunks | undefined {
    return this.#steps.get(name.tag.step)?.get(keyOf(name))
  }

  /**
   * Waits until the payload has its hashes and `chunks` chunks. Its announcement may still be on its way. Resolves to
   * undefined if its step is over, and rejects when `signal` aborts.
   */
  async waitFor(name: PayloadName, chunks: number, signal: AbortSignal): Promise<Payload | undefined> {
    while (name.tag.step >= this.#firstStep) {
      const arrival = this.find(name)
      if (arrival !== undefined && arrival.chunks >= chunks) return arrival.payload
      const { promise, resolve: wake } = Promise.withResolvers<void>()
      const waiter = { key: keyOf(name), wake }
      this.#waiting.add(waiter)
      await abortable(promise, signal).finally(() => this.#waiting.delete(waiter))
    }
    return undefined
  }

  forgetBefore(step: Step): void {
    this.#firstStep = Math.max(this.#firstStep, step)
    for (const old of this.#steps.keys()) if (old < step) this.#steps.delete(old)
    for (const { wake } of this.#waiting) wake()
  }
}
