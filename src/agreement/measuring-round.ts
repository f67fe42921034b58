/**
 * The measuring round: in a run's last round, the weights stand still, and each member measures the running statistics
 * of BatchNorm afresh. The usual trimmed mean combines them (combine-buffers.ts).
 *
 * Training normalises by the batch, so it never notices that the running statistics do not fit the combined weights. An
 * attacker widens that gap, and each layer multiplies it.
 */
import type { Step } from '../messaging/mesh.ts'
import type { GradientOptions, Learner } from '../model/learner.ts'
import type { BufferOptions } from './combine-buffers.ts'

/** A shorter run would give up too much of its training. */
export const minMeasuredRounds = 5

/** The names of a running variance in PyTorch, in Keras and TensorFlow.js, and in Flax. A plain `var` may be a scaler's. */
const variancePattern = /\b(?:running_var|moving_variance(?:_\d+)?|batch_stats\..*\bvar)$/

type Layout = readonly { readonly name: string; readonly start: number }[]

export interface MeasuringOptions extends Pick<BufferOptions, 'buffers' | 'exact'> {
  /** The step that measures. So do all later ones, which repeat the last round after a restart. @default none */
  readonly measuringStep?: Step | undefined
}

interface MeasuringPlan extends Pick<BufferOptions, 'dimension' | 'buffers' | 'exact'> {
  readonly measuringRound?: boolean | undefined
}

interface PlannedRun {
  readonly layout?: Layout | undefined
  readonly steps: Step
  /** The last round of the run that this one continues. @default 0 */
  readonly continuesAfter?: Step | undefined
}

/** Returns how many of a model's first coordinates stand still: its parameters and exact tensors. */
export function heldLength(dimension: number, { buffers = 0, exact = 0 }: MeasuringOptions): number {
  return dimension - buffers + exact
}

/** Whether the plan asks for a measuring round, and members exchange running statistics. */
export function needsMeasuring(plan: MeasuringPlan, layout: Layout = []): boolean {
  if (!plan.measuringRound) return false

  const firstBuffer = heldLength(plan.dimension, plan)
  return layout.some(({ name, start }) => start >= firstBuffer && variancePattern.test(name))
}

/** Returns `MeasuringOptions.measuringStep`. A single added round trains, and so does every round of a short run. */
export function measuringStepOf(
  plan: MeasuringPlan,
  { layout, steps, continuesAfter = 0 }: PlannedRun,
): Step | undefined {
  const canSpareRound = steps >= minMeasuredRounds && steps - continuesAfter > 1
  return canSpareRound && needsMeasuring(plan, layout) ? steps : undefined
}

export function isMeasuringStep(step: Step, { measuringStep }: MeasuringOptions): boolean {
  return measuringStep !== undefined && step >= measuringStep
}

/** Measures once for each batch, and loads the mean of these statistics into `learner`. Its weights stay. */
export async function measureStatistics(
  learner: Learner,
  batches: readonly GradientOptions[],
  options: MeasuringOptions & { readonly signal: AbortSignal },
): Promise<void> {
  const firstBuffer = heldLength(learner.dimension, options)
  let sums = new Float64Array(learner.dimension - firstBuffer)

  for (const batch of batches) {
    options.signal.throwIfAborted()
    const change = await learner.gradient({ ...batch, isMeasuring: true })
    sums = sums.map((sum, i) => sum + (change[firstBuffer + i] as number))
  }

  const model = await learner.parameters()
  const measured = sums.map((sum, i) => (model[firstBuffer + i] as number) - sum / batches.length)
  model.set(measured, firstBuffer)
  await learner.load(model, { isLent: true })
}
