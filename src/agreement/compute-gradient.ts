import { allFiniteBySimd } from '../gar/kernels/block-memory.ts'
import type { Step } from '../messaging/mesh.ts'
import type { Learner } from '../model/learner.ts'
import { agreementError } from './errors.ts'
import { type OnProgress, reportWork } from './step-report.ts'
import type { StepTimer } from './step-timer.ts'

export interface GradientSettings {
  /** Returns the batch size for a step. @default the learner's own batch size */
  readonly batch?: ((step: Step) => number) | undefined
  readonly keepsModelsEqual?: boolean | undefined
  readonly isMeasuring?: boolean | undefined
  readonly onProgress?: OnProgress
}

/** @throws AGREEMENT_DIVERGED if the gradient is not finite */
export async function computeGradient(
  learner: Learner,
  step: Step,
  timer: StepTimer,
  { batch, keepsModelsEqual, isMeasuring, onProgress }: GradientSettings,
): Promise<Float32Array> {
  reportWork(onProgress, { step, phase: 'gradient', doing: 'compute' })
  const options = {
    step,
    ...(batch && { batch: batch(step) }),
    ...(keepsModelsEqual && { keepsModelsEqual }),
    ...(isMeasuring && { isMeasuring }),
  }
  const gradient = await timer.compute(() => learner.gradient(options))
  if (!allFiniteBySimd(gradient))
    throw agreementError({ code: 'AGREEMENT_DIVERGED', step, phase: 'gradient' })
  return gradient
}
