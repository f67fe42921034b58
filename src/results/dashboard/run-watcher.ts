/** Records a run, and sends its changes to the browsers that have the page open. */

import type { PlottedPoint, RunContent, RunState } from '../status/run-content.ts'
import type { NewRun, RunRecord } from '../status/run-record.ts'
import type { PageHistory } from './dashboard-history.ts'
import { thinHistory } from './site-curves.ts'

export interface RunSample extends RunContent {
  readonly run: NewRun
  /** Whether all steps of the run are done. */
  readonly isComplete: boolean
  /** Whether no watched peer can train now, for example because too few members answer. */
  readonly isPaused?: boolean
}

/** Supplies the page with the live state of a swarm, or of a sweep of simulations. */
export interface RunSource {
  /** Returns the current state, and the curve points added since the last call. Undefined until the run has started. */
  sample(): RunSample | undefined
}

export interface RunWatcherOptions {
  readonly record: RunRecord
  /** The live run to watch. If absent, the page shows only recorded runs. */
  readonly source?: RunSource | undefined
  /** See `RunRecord.begin`. */
  readonly isFresh?: boolean | undefined
  /** The last step of the run that this one continues. The recorded points up to that step stay as they are. */
  readonly continuesAfter?: number | undefined
  /**
   * Called the first time that reading or writing the run's record fails, for example because the disk is full. The run
   * continues.
   */
  readonly onRecordError?: (error: unknown) => void
}

export type PageListener = (...event: ['history', PageHistory] | ['update', RunContent]) => void

const updateMs = 1000
export const recordMs = 5000

export class RunWatcher implements Disposable {
  readonly record: RunRecord
  readonly #options: RunWatcherOptions
  readonly #listeners = new Set<PageListener>()
  readonly #recordTimer = setInterval(() => this.#save(), recordMs).unref()
  #updateTimer: NodeJS.Timeout | undefined
  #unsaved: readonly PlottedPoint[] = []
  /** The first pause ends with the start of this process. */
  #unsavedPausesMs = [performance.timeOrigin]
  /** Whether a pause has been noted since the latest point. One is enough to exclude the time until the next point. */
  #hasNotedPause = false
  #run: number | undefined
  /** The last step of each curve that belongs to the run that this one continues. */
  #earlierSteps: ReadonlyMap<string, number> = new Map()
  #hasFailed = false

  constructor(options: RunWatcherOptions) {
    this.#options = options
    this.record = options.record
  }

  /** Whether there is a run to follow, and not only recorded ones. */
  get isLive(): boolean {
    return this.#options.source !== undefined
  }

  state(): RunState | undefined {
    return this.#update()?.state
  }

  /** Sends `listener` the history, and then an update every second. The returned function ends the subscription. */
  subscribe(listener: PageListener): () => void {
    const sample = this.#save()
    listener('history', this.#history())
    if (sample !== undefined) listener('update', { state: sample.state, points: [] })
    this.#listeners.add(listener)
    if (this.#listeners.size === 1) this.#updateTimer = setInterval(() => this.#update(), updateMs).unref()
    return () => {
      this.#listeners.delete(listener)
      if (this.#listeners.size === 0) clearInterval(this.#updateTimer)
    }
  }

  /**
   * Records the last state, and sends it to the browsers. An unfinished run stays open in the database, so that a
   * restarted peer can continue it.
   */
  [Symbol.dispose](): void {
    clearInterval(this.#recordTimer)
    clearInterval(this.#updateTimer)
    this.flush()
    this.#sendHistory()
  }

  /** Records the state now, and ends the run in the record if it is complete. */
  flush(): void {
    const sample = this.#save()
    const run = this.#run
    if (run !== undefined && sample?.isComplete) this.#tryRecord(() => this.record.end(run))
  }

  #update(): RunSample | undefined {
    const sample = this.#options.source?.sample()
    if (sample === undefined) return undefined
    const { state } = sample
    const points = this.#withoutEarlier(sample.points)
    this.#unsaved = this.#unsaved.concat(points)
    if (points.length > 0) this.#hasNotedPause = false
    if (sample.isPaused && !this.#hasNotedPause) {
      this.#unsavedPausesMs.push(Date.now())
      this.#hasNotedPause = true
    }
    for (const listener of this.#listeners) listener('update', { state, points })
    return sample
  }

  #save(): RunSample | undefined {
    const sample = this.#update()
    if (sample === undefined) return undefined
    this.#tryRecord(() => {
      const isNew = this.#run === undefined
      this.#run ??= this.#begin(sample.run)
      this.record.add(this.#run, { state: sample.state, points: this.#withoutEarlier(this.#unsaved) })
      const pausesMs = this.#unsavedPausesMs.splice(0)
      for (const ms of pausesMs) this.record.addPause(ms)
      if (isNew || pausesMs.length > 0) this.#sendHistory()
    })
    this.#unsaved = []
    return sample
  }

  #begin(newRun: NewRun): number {
    const { isFresh, continuesAfter } = this.#options
    const run = this.record.begin(newRun, isFresh)
    if (continuesAfter !== undefined) this.#earlierSteps = this.record.lastSteps(run, continuesAfter)
    return run
  }

  #withoutEarlier(points: readonly PlottedPoint[]): PlottedPoint[] {
    return points.filter(({ curve, step }) => step > (this.#earlierSteps.get(curve) ?? -1))
  }

  #sendHistory(): void {
    for (const listener of this.#listeners) listener('history', this.#history())
  }

  #history(): PageHistory {
    const current = this.#run
    const content = current === undefined ? undefined : this.#tryRecord(() => this.record.read(current))
    return {
      runs: this.#tryRecord(() => this.record.runs()) ?? [],
      isLive: this.isLive,
      current,
      points: content?.state.kind === 'swarm' ? thinHistory(content.points) : (content?.points ?? []),
      pausesMs: this.#tryRecord(() => this.record.pausesMs()) ?? [],
    }
  }

  #tryRecord<T>(use: () => T): T | undefined {
    try {
      return use()
    } catch (error) {
      if (!this.#hasFailed) this.#options.onRecordError?.(error)
      this.#hasFailed = true
      return undefined
    }
  }
}
