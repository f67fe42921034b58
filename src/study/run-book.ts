/** The history in a supervisor's memory. It stays right on a full disk, so that the other sites still learn the cause. */
import { isDeepStrictEqual } from 'node:util'
import type { PeerId } from '../messaging/mesh.ts'
import { printable } from '../util/coded-error.ts'
import type { Log } from '../util/log.ts'
import { hasEnded, maxCauseLength, type SiteState, type StudyRun, type StudyRunState } from './history.ts'

export interface RunEnd {
  readonly state: Exclude<StudyRunState, 'queued' | 'waiting' | 'running'>
  /** All sites learn this. */
  readonly cause?: string | undefined
  /** Replaces `cause` at this site. It may quote the script, or name local files. */
  readonly localCause?: string | undefined
}

/** Makes any text fit `causeSchema`. */
export const asCause = (text: string): string => printable(text, maxCauseLength - '...'.length)

export class RunBook {
  readonly #self: PeerId
  readonly #log: Log
  /** In the order of their last changes. */
  readonly #entries = new Map<number, { readonly run: StudyRun; readonly revision: number }>()
  #revision = 0

  constructor(self: PeerId, log: Log) {
    this.#self = self
    this.#log = log
  }

  /** Grows with every change. */
  get revision(): number {
    return this.#revision
  }

  /** In the order of their numbers. */
  get runs(): StudyRun[] {
    return Array.from(this.#entries.values(), ({ run }) => run).sort((a, b) => a.number - b.number)
  }

  has(number: number): boolean {
    return this.#entries.has(number)
  }

  get(number: number): StudyRun {
    const entry = this.#entries.get(number)
    if (entry === undefined) throw new Error(`run ${number} is not in the history`)
    return entry.run
  }

  changesAfter(revision: number) {
    return [...this.#entries.values()].filter((entry) => entry.revision > revision)
  }

  put(run: StudyRun): void {
    if (isDeepStrictEqual(run, this.#entries.get(run.number)?.run)) return
    this.#entries.delete(run.number)
    this.#entries.set(run.number, { run, revision: ++this.#revision })
  }

  update(number: number, changes: Partial<StudyRun>): void {
    this.put({ ...this.get(number), ...changes })
  }

  /** Records a site's state. An end is final, so nobody can rewrite the history. */
  report(number: number, site: PeerId, state: SiteState): void {
    const { sites } = this.get(number)
    if (hasEnded(sites[site]?.state)) return
    this.update(number, {
      sites: { ...sites, [site]: state },
      ...(site === this.#self && { state: state.state }),
    })
  }

  /** Ends a run at this site, unless it has ended already. */
  end(number: number, { state, cause, localCause = cause }: RunEnd): void {
    const run = this.get(number)
    if (hasEnded(run.state)) return
    this.report(number, this.#self, {
      ...run.sites[this.#self],
      state,
      ...(cause && { cause: asCause(cause) }),
    })
    this.update(number, { endedAt: Date.now(), ...(localCause && { cause: localCause }) })
    const level = state === 'finished' || state === 'cancelled' ? 'info' : 'warn'
    this.#log[level](localCause ? `run ${number} ${state}: ${localCause}` : `run ${number} ${state}`)
  }
}
