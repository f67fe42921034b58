import type { StepReport } from '../../../agreement/step-report.ts'
import type { StepTimer } from '../../../agreement/step-timer.ts'
import type { AdaptiveDeadline } from '../../../messaging/deadlines/adaptive-deadline.ts'
import type { Milliseconds, PeerId } from '../../../messaging/mesh.ts'
import type { RunOptions } from '../../../protocols/protocol.ts'
import type { DracoCode } from './assess.ts'

export interface DracoOptions
  extends Pick<RunOptions, 'f' | 'steps' | 'firstStep' | 'batch' | 'onProgress' | 'signal'> {
  readonly code: DracoCode
}

/**
 * The report of a step of DRACO. `gradient` is set only at the server, and only if it could recover the gradient from
 * the workers' answers. `model` is always undefined.
 */
export interface DracoReport extends StepReport {
  /** The number of computed gradients: 2f+1 at a worker, 0 at the server. */
  readonly gradients: number
  /** Workers that certainly sent a wrong answer. Only the server's report lists any. */
  readonly attackers: readonly PeerId[]
  readonly refusal: string | undefined
}

export type RecoveredGradient = {
  readonly received: readonly PeerId[]
  /** Workers whose answer was missing, malformed or wrong. */
  readonly missing: readonly PeerId[]
  readonly attackers: readonly PeerId[]
} & ({ readonly mean: Float32Array } | { readonly refusal: string })

export interface RecoveryContext extends Pick<DracoOptions, 'f' | 'onProgress' | 'signal'> {
  readonly workers: readonly PeerId[]
  readonly dimension: number
  readonly timer: StepTimer
  readonly deadlineMs: Milliseconds
  /** A deadline that adapts to the pace of the swarm. If set, it replaces the fixed `deadlineMs`. */
  readonly adaptive?: AdaptiveDeadline | undefined
}
