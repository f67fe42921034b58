/**
 * Creates a learner in the calling thread. Training blocks this thread, so a daemon uses `startLearner`
 * instead.
 */

import type { DataSettings } from '../../data/data-settings.ts'
import { dataError } from '../../data/errors.ts'
import { holdOutForValidation } from '../../data/parts/held-out.ts'
import { type Dataset, readClasses, subsetOf } from '../../data/samples.ts'
import { isBalanced } from '../../data/sampling/batches.ts'
import { partitionDataset } from '../../data/sampling/partition.ts'
import { trainingSamples } from '../../data/sampling/poison.ts'
import { calibrationNote, calibrationOf, writeCalibration } from '../calibration.ts'
import { engineWarnings } from '../engines/choose-engine.ts'
import { lossNotes, writeTrainedModel } from '../files/trained-model.ts'
import type { Loss } from '../graph/losses.ts'
import { withoutData, wrapLearner } from '../learner.ts'
import type { LearnerOptions, LearnerSummary, LocalLearner } from '../learner-options.ts'
import { plainSgd } from '../optimisers.ts'
import { learnerWith, openPrivateGradients, openPrivateNetwork } from '../private/private-learner.ts'
import { withMomentumAt } from '../training/momentum.ts'
import { type OpenedSamples, openNetworkFor, openSamples } from '../training/open-training.ts'

/**
 * Loads the backend, the data and the model, and returns the learner. Peers with the same seed start from the same
 * parameters, and divide the data in the same way.
 *
 * @param parsed the data settings, if the caller has already parsed them
 * @throws MODEL_*, DATA_*
 */
export async function createLearner(options: LearnerOptions, parsed?: DataSettings): Promise<LocalLearner> {
  const { data, privacy } = options
  const heldOutKey = privacy && 'heldOutKey' in privacy ? privacy.heldOutKey : data.heldOutKey
  const samples = await openSamples({ ...data, heldOutKey }, parsed)
  try {
    return await learnerOn(samples, options)
  } catch (error) {
    await samples.close()
    throw error
  }
}

async function learnerOn(samples: OpenedSamples, options: LearnerOptions): Promise<LocalLearner> {
  const { model, seed, batch, batches, schedule, optimiser = plainSgd } = options
  const { momentum = 0, momentumAt = 'worker', data, privacy } = options
  const { common } = samples
  const isServer = data.split !== undefined && data.index === undefined
  const trains = !isServer && !data.evaluatesOnly
  const own = isServer ? subsetOf(samples.train, new Uint32Array()) : await ownSamples(samples.train, options)
  const { train: clean, test } = data.validates
    ? await holdOutForValidation(own, samples.settings)
    : { train: own, test: samples.test }
  const { train, poisoning } = trainingSamples(clean, trains ? data.poison : undefined, data.poisonOptions)
  const { network, engines } = await (privacy ? openPrivateNetwork : openNetworkFor)(options, samples)
  const gradients = privacy && (await openPrivateGradients(network, train, privacy, poisoning))
  // If all members have the whole data set, they all draw batches as member 0. So they all get the same
  // batches.
  const member = data.split?.kind === 'whole' ? 0 : (data.index ?? 0)
  const classes = train.target?.classes
  const histogram = new Array<number>(classes?.length ?? 0).fill(0)
  if (classes) for (const label of await readClasses(train)) histogram[label] = (histogram[label] ?? 0) + 1
  const isEven = gradients?.hasOffsets ?? isBalanced(batches, train)
  const frequencies = gradients?.mechanism.histogram ?? histogram
  const needsCalibration = isEven && classifiesOwnData(network.loss, options)
  const canCalibrate =
    classes !== undefined && train.size > 0 && !data.evaluatesOnly && !options.isUncalibrated
  const calibration = needsCalibration && canCalibrate ? calibrationOf(classes, frequencies) : undefined
  const { learner, model: held } = learnerWith(gradients, {
    ...{ network, train, test, common, seed, member, batch, batches, optimiser, schedule },
    poisoning,
    minClassSamples: options.minClassSamples,
    softMask: options.softMask,
    calibration: options.calibration === false ? undefined : calibration,
  })
  const warnings = engineWarnings(engines).concat(gradients?.warnings ?? [])
  const summary: LearnerSummary = {
    model,
    dimension: learner.dimension,
    layout: network.layout,
    ...(network.tables.length > 0 && { tables: network.tables }),
    backend: engines.find(({ reason }) => reason === undefined)?.engine ?? '',
    engines,
    ...(warnings.length > 0 && { warnings }),
    samples: trains ? train.size : 0,
    histogram,
    ...(gradients && { counts: gradients.mechanism.counts }),
    testSamples: test.size,
    ...(poisoning && { poisonsData: true }),
  }
  const close = async () => {
    await gradients?.close()
    await network.close()
    await samples.close()
  }
  const save: LocalLearner['save'] = async (directory, notes) => {
    await writeCalibration(directory, calibration)
    const own = network.estimatesStatistics && {
      ownStatistics: JSON.stringify([...network.storedStatistics.keys()]),
    }
    const use = classes && { [calibrationNote]: `${needsCalibration}` }
    await writeTrainedModel(directory, {
      ...(await held.trainedModel()),
      notes: new Map(
        Object.entries({ ...notes, ...own, ...use, samples: samples.format, ...lossNotes(network.loss) }),
      ),
    })
  }
  const trained = withMomentumAt(momentumAt, learner, { momentum, isServer })
  const result = wrapLearner(trains ? trained : withoutData(trained), { close, size: () => summary.samples })
  return { ...result, summary, save }
}

/** If the members divide one data set, or all have the same, their test set is a common one, and is not calibrated. */
function classifiesOwnData(
  { kind }: Loss,
  { data: { source, split, members = 1 } }: LearnerOptions,
): boolean {
  const isOwn = source !== 'mnist' && members === 1 && split?.kind !== 'whole'
  return isOwn && (kind === 'cross-entropy' || kind === 'bce-logits')
}

/** Returns this member's share of the training samples. */
async function ownSamples(train: Dataset, { data, seed, batch }: LearnerOptions): Promise<Dataset> {
  const { split, members = 1, index = 0 } = data
  if (split === undefined) return train
  // A member with its own data takes part even if they are fewer than a batch.
  const atLeast = members === 1 ? 1 : batch
  const rows = (await partitionDataset(train, split, { seed, members, atLeast }))[index]
  if (rows === undefined) {
    const reason = `share ${index} was asked for, of ${members} counted from 0`
    throw dataError({ code: 'DATA_BAD_SPLIT', reason })
  }
  return subsetOf(train, rows)
}
