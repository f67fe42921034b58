/**
 * The imprecise round after a common restart of a swarm in which more than f members have medoid 0.5.0 or earlier. Other
 * swarms never have such a round.
 *
 * For these members, the first update after a restart must be relative to the initial model. It covers all training so
 * far, and the rounding error grows with the size of an update. So the sender's position is imprecise ("coarse") until
 * its next update.
 *
 * A model that is aggregated from many coarse positions is imprecise too. In that case a member keeps the model that it
 * already has.
 */
import type { AgreementReport, StepReport } from '../../agreement/step-report.ts'
import { type Bits, dequantise, quantise } from '../../gar/kernels/quantisation.ts'
import type { Step } from '../../messaging/mesh.ts'
import { distance, subtract } from '../../protocols/vectors.ts'
import type { BlockPass } from '../../util/block-pass.ts'
import { type BytesOrFile, readInto, readLength } from '../../util/stored-data.ts'
import { bytesOf } from '../../util/typed-array.ts'
import { agreeIfDue, type LocalStepsRun, loadModel } from '../stages.ts'

/** The rule withstands f coarse positions, and f attackers could fake a restart. So only more than f count. */
export const isCoarse = ({ positions, options }: LocalStepsRun, step: Step): boolean =>
  positions.countCoarse(step) > options.f

/**
 * Like `finishRound`, for a coarse round. This member may train on from its `trained` model. But the caller evaluates the
 * learner's model as the swarm's, and resumes from the reported one.
 */
export async function* finishCoarseRound(
  run: LocalStepsRun,
  step: Step,
  round: AgreementReport,
  trained: () => Promise<Float32Array>,
): AsyncGenerator<StepReport, Float32Array, undefined> {
  const checkpoint = await chooseCheckpoint(run, step, round.before, round.after)
  const chosen = run.optimiser.skip(step, await chooseCoarseModel(run, await trained(), round.after))
  const model = await agreeIfDue(run, step, chosen)
  const evaluated = model?.after ?? round.after
  const reported = model?.after ?? checkpoint
  await loadModel(run, evaluated)
  run.store.models.report(reported)
  yield {
    step,
    gradient: round,
    model,
    parameters: reported,
    ...run.optimiser.report(),
    times: run.timer.take(),
  }
  const w = model?.after ?? chosen
  if (w !== evaluated) await loadModel(run, w)
  return w
}

/** Returns the model with which this member continues after a coarse round: its `own`, or the `aggregate`. */
export async function chooseCoarseModel(
  { first, store, options: { bits } }: LocalStepsRun,
  own: Float32Array,
  aggregate: Float32Array,
): Promise<Float32Array> {
  const keepsOwn = await store.run(keepsOwnModelPass, { own, aggregate, initial: first.bytes, bits })
  return keepsOwn ? own : aggregate
}

/**
 * Returns the model for the checkpoint of the first round after a common restart: the round's aggregate, or the global
 * model `before` it. A run that resumes from an imprecise aggregate would lose what all earlier rounds have learned below
 * its quantisation error. With `before`, it loses only this round.
 */
async function chooseCheckpoint(
  { first, store, options }: LocalStepsRun,
  step: Step,
  before: Float32Array,
  aggregate: Float32Array,
): Promise<Float32Array> {
  const { firstStep, isBehind, bits } = options
  if (step !== firstStep || isBehind) return aggregate
  // The round's training and the error are nearly orthogonal. Within this distance, the error is the larger of the two.
  const choice = { own: before, aggregate, initial: first.bytes, bits, tolerance: Math.SQRT2 }
  return (await store.run(keepsOwnModelPass, choice)) ? before : aggregate
}

interface ModelChoice {
  readonly own: Float32Array
  readonly aggregate: Float32Array
  /** The model with which the run began. */
  readonly initial: BytesOrFile
  readonly bits: Bits
  /** `own` is kept up to this distance from `aggregate`, in quantisation errors. @default 2 */
  readonly tolerance?: number
}

/**
 * Chooses between this member's `own` model and the `aggregate` of the published models, after many members restarted.
 *
 * A member's first update after a restart is large, and quantising it causes a large error. So `aggregate` is
 * imprecise, while `own` may be outdated. The pass returns true, to keep `own`, if quantisation can explain its distance
 * from `aggregate`.
 */
export const keepsOwnModelPass: BlockPass<ModelChoice, boolean> = {
  name: 'choose model',
  *run({ own, aggregate, initial, bits, tolerance = 2 }) {
    // Estimates the rounding error by quantising this member's own model, as a restarted member would.
    let [roundingError, gap] = [0, 0]
    for (let from = 0; from < own.length; from += readLength) {
      const block = own.subarray(from, from + readLength)
      const start = new Float32Array(block.length)
      readInto(initial, 4 * from, bytesOf(start))
      const change = subtract(block, start)
      const rounded = dequantise(quantise(change, bits), change.length, bits)
      if ('fault' in rounded) return false
      roundingError = Math.hypot(roundingError, distance(change, rounded.value))
      gap = Math.hypot(gap, distance(block, aggregate.subarray(from)))
      yield
    }
    return gap <= tolerance * roundingError
  },
}
