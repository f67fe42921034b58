/** Trains a graph by the private mechanism. */
import { groupColumn } from '../../data/data-settings.ts'
import { type Dataset, readClasses, type Samples, subsetOf } from '../../data/samples.ts'
import type { TrainingSamples } from '../../data/sampling/poison.ts'
import { privacyError } from '../../privacy/errors.ts'
import { turnTf32Off } from '../engines/tf32.ts'
import { type Learner, wrapLearner } from '../learner.ts'
import { GraphLearner, type GraphLearnerOptions } from '../training/graph-learner.ts'
import type { GraphNetwork } from '../training/graph-network.ts'
import { openNetworkFor } from '../training/open-training.ts'
import { networkProbe } from '../training/probe.ts'
import { openClippedSum } from './clipped-sum.ts'
import { madeUpRecords } from './made-up-records.ts'
import { Mechanism } from './mechanism.ts'
import type { PrivateTraining } from './options.ts'
import { recordsOf } from './records.ts'

/** The only way from a member's training records to its model. */
export interface PrivateGradients {
  readonly mechanism: Mechanism
  /** Whether the offsets are added to the logits, so that the model expects all classes to be equally frequent. */
  readonly hasOffsets: boolean
  /** Whether the member is simulated. Only then may an attack differentiate on its records, which adds no noise. */
  readonly isSimulated: boolean
  /** See `ClippedSum.warnings`. */
  readonly warnings: readonly string[]
  /** @param isClean see `GradientOptions.isClean` */
  gradient(parameters: Float32Array, isClean?: boolean): Promise<Float32Array>
  /** See `Evaluation.skippedShare`. */
  skippedShare(): number
  close(): Promise<void>
}

/**
 * Like `openNetworkFor`, but tries the model and the engines on made-up records, and turns TF32 off first.
 *
 * @throws PRIVACY_UNSUPPORTED if the data cannot be protected as the settings say; MODEL_*
 */
export const openPrivateNetwork: typeof openNetworkFor = async (options, samples) => {
  const { train, settings } = samples
  const refuse = (subject: string, remedy: string) =>
    privacyError({ code: 'PRIVACY_UNSUPPORTED', subject, remedy })
  if (groupColumn(settings) !== undefined && (train.readUnits === undefined || settings.kind === 'text'))
    throw refuse(
      'data.group with arrays or text',
      'Remove it, and give each patient one sample or one text file',
    )
  // One record could otherwise change the loss of all others.
  if (train.target?.range && options.loss === undefined && settings.predict !== 'number')
    throw refuse(
      "a loss that is chosen by the targets' values",
      'Set training.loss: bce-logits for multiple labels, or cross-entropy for masks of class numbers',
    )
  const read: Dataset['read'] = async ({ length }) => madeUpRecords(train, length)
  await turnTf32Off()
  return openNetworkFor(options, { ...samples, train: { ...train, read } })
}

/** @throws MODEL_NOT_PRIVATE, and the errors of `GraphNetwork` */
export async function openPrivateGradients(
  network: GraphNetwork,
  train: Dataset,
  privacy: PrivateTraining,
  poisoning?: TrainingSamples['poisoning'],
): Promise<PrivateGradients> {
  // The classes are counted once in a run, and an attacker must train like an honest member outside its schedule.
  const counted = poisoning?.isScheduled ? poisoning.clean : train
  const count = train.target?.classes?.length
  const mechanism = new Mechanism(privacy, {
    records: recordsOf(train.size, await train.readUnits?.()),
    classes: count === undefined ? undefined : { count, labels: await readClasses(counted) },
  })
  const hasOffsets = count !== undefined && network.loss.kind === 'cross-entropy'
  const step = { clip: privacy.clip, offsets: hasOffsets ? mechanism.offsets : undefined }
  const clipped = await openClippedSum({
    ...network.options,
    format: train,
    capacity: mechanism.largeBatch,
    hasOffsets,
  })
  const seen = { records: 0, skipped: 0 }
  let last: Promise<unknown> = Promise.resolve()
  return {
    mechanism,
    hasOffsets,
    isSimulated: !('heldOutKey' in privacy),
    warnings: clipped.warnings,
    skippedShare: () => seen.skipped / Math.max(1, seen.records),
    gradient(parameters, isClean) {
      const sumOf = async (indices: Uint32Array) => {
        const samples = await readPossible(isClean && poisoning ? poisoning.clean : train, indices)
        const { sum, skipped } = await clipped.sum(samples, { ...step, parameters })
        seen.records += indices.length
        seen.skipped += skipped + indices.length - samples.size
        return sum
      }
      // Two sums must not overlap, and a simulated member can restart during one.
      const result = last.then(() => mechanism.gradient(sumOf))
      last = result.catch(() => {})
      return result
    },
    close: () => last.then(() => clipped.close()),
  }
}

/** Leaves out the samples that cannot be read, such as a picture that has gone: an error would reveal them. */
async function readPossible(train: Dataset, indices: Uint32Array): Promise<Samples> {
  const read = (rows: ArrayLike<number>) => train.read(rows).catch(() => undefined)
  const all = await read(indices)
  if (all !== undefined) return all
  const readable: number[] = []
  for (const index of indices) if (await read([index])) readable.push(index)
  return train.read(readable)
}

/**
 * Returns a learner, and the `GraphLearner` that holds its model. With private `gradients`, that one gets no training
 * samples, so neither their statistics nor their number can reach the model.
 */
export function learnerWith(
  gradients: PrivateGradients | undefined,
  options: GraphLearnerOptions,
): { readonly learner: Learner; readonly model: GraphLearner } {
  if (gradients === undefined) {
    const model = new GraphLearner(options)
    return { learner: model, model }
  }
  const { train, optimiser } = options
  const prior = optimiser.kind === 'sgd' ? (optimiser.weightPrior ?? 0) / gradients.mechanism.size : 0
  const model = new GraphLearner({
    ...options,
    train: subsetOf(train, new Uint32Array()),
    poisoning: undefined,
    optimiser: { ...optimiser, weightDecay: optimiser.weightDecay + prior },
  })
  const learner = wrapLearner(model, {
    gradient: async ({ isClean }) => gradients.gradient(await model.parameters(), isClean),
    poisonsData: options.poisoning !== undefined,
    probe: gradients.isSimulated ? networkProbe(options) : undefined,
    evaluate: async (given) => ({ ...(await model.evaluate(given)), skippedShare: gradients.skippedShare() }),
  })
  return { learner, model }
}
