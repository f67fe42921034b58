import type { PlottedPoint, RecordedRun } from '../status/run-content.ts'

/** The first event that the browser receives: the list of recorded runs, and the curves of the current run. */
export interface PageHistory {
  readonly runs: readonly RecordedRun[]
  /** Whether the page follows a running program. If not, the server shows only recorded runs. */
  readonly isLive: boolean
  /** The id of the current run; absent until the run is recorded. */
  readonly current?: number | undefined
  readonly points: readonly PlottedPoint[]
  /** Moments at which the peers did not train, in milliseconds since 1970. */
  readonly pausesMs: readonly number[]
}
