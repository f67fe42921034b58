/** A run's state and learning curves, as run-record.ts stores them and the dashboard shows them. */
import type { SiteGain } from '../scores/site-gain.ts'
import type { DaemonStatus } from './status.ts'

/** A peer whose status the page shows. */
export interface WatchedPeer {
  /** The displayed name, such as `member 1`. */
  readonly name: string
  /** The last known status; absent before the first answer. */
  readonly status?: DaemonStatus | undefined
  /** Whether the peer's process ended before the run did, so that `status` is out of date. */
  readonly isStopped?: boolean
  /** True until `medoid up` has saved and signed the model, and its script has ended. */
  readonly isUnfinished?: boolean
  readonly verdict?: ShownVerdict | undefined
  /** Absent unless the peer has a personalised model, or needs one. */
  readonly choice?: ModelChoice | undefined
  /** Absent until the final model is saved, and if a rehearsal does not keep it. */
  readonly models?: ModelFiles | undefined
  /** In a rehearsal, the peer's temporary state directory. */
  readonly data?: string
}

/** The model that a peer should use. */
export interface ModelChoice {
  readonly model: 'global' | 'personalised'
  readonly reason: string
}

/** The absolute paths of a peer's final models, in the format safetensors. */
export interface ModelFiles {
  readonly global: string
  readonly personalised?: string
  /** Whether each has a copy in ONNX format beside it. */
  readonly hasOnnx: boolean
}

/** Whether the swarm has helped a peer, as text. */
export interface ShownVerdict {
  /** Only in a run of 0.13.0 or earlier: the row of the verdict's table, by the titles of its columns. */
  readonly cells?: Readonly<Record<string, string>>
  /** Absent without a comparison with training alone, and in such a run. */
  readonly answer?: 'yes' | 'no' | 'unclear'
  readonly sentence: string
  /** The figures for the forest plot. Absent without a comparison with training alone, and in a run of 0.13.0 or earlier. */
  readonly gain?: SiteGain | undefined
}

/** Measured values by name, such as `loss`, `accuracy` and `spread`. All are finite. */
export type FiguresByName = Readonly<Record<string, number>>

/** Like `FiguresByName`, but null stands for a value that is NaN or infinite, as in JSON. */
export type ReportedFigures = Readonly<Record<string, number | null>>

/** One arm of a simulated sweep, with all its seeds. */
export interface SweepArm {
  /** The arm's number and label. This text is also the name of the arm's curve. */
  readonly name: string
  readonly runs: number
  readonly endedRuns: number
  /** The share of the arm's steps that are done, from 0 to 1. */
  readonly progress: number
  /** The final measurements, such as loss and accuracy, averaged over the completed runs. */
  readonly figures: FiguresByName
  /** Notes that say whether a proof covers the arm, and why any runs ended early. */
  readonly notes: readonly string[]
}

export interface SweepState {
  readonly kind: 'sweep'
  readonly name: string
  readonly arms: readonly SweepArm[]
}

/** Facts for a tracker that no status has. A stored run may lack them. */
export interface RunNotes {
  readonly settings?: {
    readonly seed: number
    readonly config?: Readonly<Record<string, unknown>> | undefined
  }
  /** Whether the watched peer was started with `--publish-metrics`. */
  readonly isPublishing?: boolean
  /** How a rehearsal has ended early. Unlike a peer's run, it cannot be continued. */
  readonly earlyEnd?: 'failed' | 'cancelled'
  /** The temporary directory of a rehearsal, which is locked as long as it runs. */
  readonly lockedDirectory?: string
}

export interface SwarmState extends RunNotes {
  readonly kind: 'swarm'
  readonly peers: readonly WatchedPeer[]
}

/** A run at one moment. */
export type RunState = SwarmState | SweepState

/**
 * The measurements of one peer or arm at one step, such as loss and accuracy.
 *
 * Two points with the same `curve` and `step` are merged into one. If both points have the same figure, such as `loss`,
 * the value of the later point wins.
 */
export interface PlottedPoint {
  /** The name of a peer, or of an arm. */
  readonly curve: string
  readonly step: number
  /** The time of the measurement, in milliseconds since 1970. */
  readonly timeMs: number
  readonly figures: FiguresByName
  /** The figures that were NaN or infinite. A value in `figures` is newer, as after a repeated round. */
  readonly notFinite?: readonly string[]
  /** The number of test samples. Present if the point has a test, and 0 if a script has not counted them. */
  readonly samples?: number
  /** The metrics that a script has passed to `send`. They are kept out of `figures`, which `medoid pack` passes on. */
  readonly training?: ReportedFigures
}

export interface RecordedRun {
  readonly id: number
  readonly name: string
  readonly settings: string
  /** The start of the run, in milliseconds since 1970. */
  readonly startedMs: number
  /**
   * The time at which the run ended, in milliseconds since 1970. Absent if the run is still in progress or was
   * interrupted.
   */
  readonly endedMs?: number
}

/**
 * The latest state of a run, and the points of its curves. When the server sends the browser an update, `points` holds
 * only the new points.
 */
export interface RunContent {
  readonly state: RunState
  readonly points: readonly PlottedPoint[]
}
