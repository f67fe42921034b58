/**
 * The interface through which a member gets the current model after an absence. `exchanged-models.ts` and
 * `requested-models.ts` implement it.
 */
import type { ServerOptimiserState } from '../../agreement/step-report.ts'
import type { Step } from '../../messaging/mesh.ts'

/** The model after a complete step. */
export interface StepModel {
  readonly step: Step
  readonly parameters: Float32Array
  /** Is saved, attested, sent and combined together with `parameters`. Absent stands for zeros. A final model has none. */
  readonly optimiserState?: ServerOptimiserState | undefined
  /**
   * True for a median of an old model and new ones that disagree. It may lack some of the training up to `step`, so this
   * member trains from it, but neither attests nor sends it.
   */
  readonly isBlend?: boolean
}

export interface ModelSource {
  /** Whether a final model is ready that more than f members have signed. @default false */
  readonly isEndSigned?: boolean
  /** Calls `onNews` when a newer model may be available; check with `latest`. Stops when `signal` aborts. */
  watch?(onNews: () => void, signal: AbortSignal): Promise<void>
  /**
   * Returns the latest step whose model this member can adopt from the others, or 0 if there is none.
   *
   * @param oldest the first step whose messages the mesh still has
   */
  latest(oldest: Step): Step
  /**
   * Returns the model that the other members had after `step`. If that model is not available yet, returns an older
   * one, such as `own`.
   *
   * An implementation may leave the download to the state transfer before training (`state-transfer.ts`).
   *
   * @param own this member's current model
   */
  adopt(step: Step, own: StepModel, signal: AbortSignal): Promise<StepModel>
}
