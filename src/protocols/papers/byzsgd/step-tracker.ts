/**
 * Lets a slow member find out which step the others have reached.
 *
 * A step counts as reached once f + 1 members have sent messages for it or a later step. At least one of them is
 * honest. The tracker then advances the mesh's window, even if this member still works on an older step. Otherwise the
 * mesh would soon reject the others' messages as too far ahead.
 */
import type { Mesh, PeerId, Step, TagPattern } from '../../../messaging/mesh.ts'
import { withChildSignal } from '../../../util/signal.ts'

export interface StepTrackerOptions {
  readonly mesh: Mesh
  readonly peers: readonly PeerId[]
  readonly f: number
  /** Number of past steps whose messages the mesh keeps. */
  readonly window: Step
}

export class StepTracker {
  readonly #mesh: Mesh
  readonly #window: Step
  readonly #f: number
  readonly #latest: Map<PeerId, Step>
  #step: Step = 0
  #isPaused = false
  #pending: { readonly step: Step; readonly giveUp: () => void } | undefined

  constructor({ mesh, peers, f, window }: StepTrackerOptions) {
    this.#mesh = mesh
    this.#window = window
    this.#f = f
    this.#latest = new Map(peers.map((peer) => [peer, 0]))
  }

  /** The latest step that at least one honest member has certainly reached. */
  get step(): Step {
    return this.#step
  }

  follow(pattern: TagPattern, options: { readonly signal: AbortSignal }): () => void {
    const end = new AbortController()
    const signal = AbortSignal.any([options.signal, end.signal])
    const watch = async () => {
      for await (const { from, tag } of this.#mesh.listen(pattern, { signal })) {
        if (tag.step > (this.#latest.get(from) ?? tag.step)) this.#latest.set(from, tag.step)
        if (tag.step > this.#step) this.#update()
      }
    }
    watch().catch(() => {})
    return () => end.abort(new DOMException('no longer needed', 'AbortError'))
  }

  /**
   * Runs the work of `step`. Gives up and returns undefined if the other members get so far ahead that the mesh deletes
   * the messages of `step`.
   */
  async runUnlessLeftBehind<T>(
    step: Step,
    parent: AbortSignal,
    work: (signal: AbortSignal) => Promise<T>,
  ): Promise<T | undefined> {
    return withChildSignal(parent, (signal) => {
      const { promise: leftBehind, resolve } = Promise.withResolvers<undefined>()
      this.#pending = { step, giveUp: () => resolve(undefined) }
      this.#update()
      return this.#isLeftBehind(step) ? leftBehind : Promise.race([work(signal), leftBehind])
    })
  }

  /**
   * Runs `work`, and keeps the mesh from advancing to a later step meanwhile. When the mesh advances, it may reuse the
   * memory of old payloads, which `work` may still be reading.
   */
  async withoutAdvancing<T>(work: () => T | Promise<T>): Promise<T> {
    this.#isPaused = true
    try {
      return await work()
    } finally {
      this.#isPaused = false
      this.#update()
    }
  }

  #update(): void {
    if (this.#isPaused) return
    const ahead = [...this.#latest.values()].filter((step) => step > this.#step)
    if (ahead.length > this.#f) {
      this.#step = ahead.sort((a, b) => b - a)[this.#f] ?? this.#step
      this.#mesh.advance(this.#step)
    }
    if (this.#pending !== undefined && this.#isLeftBehind(this.#pending.step)) this.#pending.giveUp()
  }

  #isLeftBehind(step: Step): boolean {
    return step < this.#step - this.#window
  }
}
