/**
 * Keeps a member that is out of its run from downloading the rounds that it misses. Their announcements still arrive, so
 * the member sees how far the others are.
 */
import type { Envelope } from '../../gossip/announcement.ts'
import type { PeerId, Step, Tag, TagPattern } from '../../messaging/mesh.ts'
import { matchesTag } from '../../messaging/tag.ts'
import { abortable, withChildSignal } from '../../util/signal.ts'

export type AnnouncedPayload = Pick<Envelope, 'from' | 'tag'>

/** Returns the round that needs a payload; undefined if a member that is out of the run needs it too. */
export type RoundOfTag = (tag: Tag) => Step | undefined

/** Stands for the round of a payload that is downloaded only once the protocol listens for it. */
export const onDemand: Step = 0

export class PostponedPayloads {
  readonly #roundOf: RoundOfTag
  readonly #waiting = new Set<AnnouncedPayload>()
  readonly #watchers = new Set<(payload: AnnouncedPayload) => void>()
  /** Each download registers here, to be paused or started. */
  readonly #reviews = new Set<() => void>()
  #firstRound = Number.POSITIVE_INFINITY
  #wanted: TagPattern[] = []

  constructor(roundOf: RoundOfTag = () => undefined) {
    this.#roundOf = roundOf
  }

  /** Downloads only the payloads from `round` on. */
  fetchFrom(round: Step): void {
    this.#firstRound = round
    this.#wanted = []
    for (const review of this.#reviews) review()
  }

  /** Downloads no round, as before the first call of `fetchFrom`. */
  pause(): void {
    this.fetchFrom(Number.POSITIVE_INFINITY)
  }

  /** Makes an exception for the messages of one step and kind, because the protocol listens for them. */
  want(pattern: TagPattern): void {
    const { step, kind } = pattern
    const isPaused = this.#firstRound === Number.POSITIVE_INFINITY
    if (step === undefined || kind === undefined || isPaused) return
    this.#wanted = [...this.#wanted.filter((old) => (old.step ?? 0) >= step - 1), pattern]
    for (const review of this.#reviews) review()
  }

  /** Returns the sender of each postponed payload of `step`. */
  sendersOf(step: Step): PeerId[] {
    return [...this.#waiting].filter(({ tag }) => tag.step === step).map(({ from }) => from)
  }

  /** Reports each payload that is postponed, now or later, until `signal` aborts. */
  watch(onPostponed: (payload: AnnouncedPayload) => void, signal: AbortSignal): void {
    for (const payload of this.#waiting) onPostponed(payload)
    this.#watchers.add(onPostponed)
    signal.addEventListener('abort', () => this.#watchers.delete(onPostponed))
  }

  /** Runs `download` whenever the payload is needed, until it succeeds. */
  async whenNeeded<T extends object>(
    payload: AnnouncedPayload,
    download: (signal?: AbortSignal) => Promise<T>,
    signal: AbortSignal,
  ): Promise<T> {
    const round = this.#roundOf(payload.tag)
    if (round === undefined) return download()
    const isNeeded = () =>
      round >= this.#firstRound || this.#wanted.some((pattern) => matchesTag(pattern, payload.tag))
    for (;;) {
      if (!isNeeded()) {
        this.#waiting.add(payload)
        for (const onPostponed of this.#watchers) onPostponed(payload)
        await this.#until(isNeeded, signal).finally(() => this.#waiting.delete(payload))
      }
      const result = await withChildSignal(signal, (needed) =>
        Promise.race([download(needed), this.#until(() => !isNeeded(), needed)]),
      )
      if (result !== undefined) return result
    }
  }

  #until(condition: () => boolean, signal: AbortSignal): Promise<undefined> {
    const { promise, resolve } = Promise.withResolvers<undefined>()
    const review = () => condition() && resolve(undefined)
    this.#reviews.add(review)
    review()
    return abortable(promise, signal).finally(() => this.#reviews.delete(review))
  }
}
