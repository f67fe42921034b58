/**
 * Sets up a member's learner, the object that holds the model and computes gradients. The caller may supply its own.
 * Otherwise medoid starts a learner that trains the swarm's model on this member's data.
 */

import { dirname } from 'node:path'
import { needsPreciseEnd } from '../../agreement/gradients/format.ts'
import type { Attack } from '../../attack/parse-attack.ts'
import { type DataSettings, mnistSettings } from '../../data/data-settings.ts'
import { type DataSummary, emptySummary } from '../../data/shared-facts.ts'
import type { Member, PeerId } from '../../messaging/mesh.ts'
import {
  formatNote,
  frozenNote,
  type ModelShape,
  modelShape,
  writeModel,
} from '../../model/files/model-file.ts'
import { unflatten } from '../../model/flatten.ts'
import { isExternal, type Learner, wrapLearner } from '../../model/learner.ts'
import type {
  BackendChoice,
  DataShare,
  LearnerData,
  LearnerOptions,
  LearnerSummary,
  LocalLearner,
} from '../../model/learner-options.ts'
import { startPrivate } from '../../model/private/own-learner.ts'
import { startLearner } from '../../model/thread/worker-learner.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import { withMomentumAt } from '../../model/training/momentum.ts'
import { usesCommitments } from '../../protocols/protocol.ts'
import { peersWithRole } from '../../protocols/roles.ts'
import { digestOfTensors, openWeightFile } from '../../results/record/weights.ts'
import { swarmError } from '../../settings/swarm-file/errors.ts'
import { hasPlaceholderModel } from '../../settings/swarm-file/outline.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { learnerSettings } from '../../settings/training.ts'
import { copyVector } from '../../util/block-pass.ts'
import type { Cleanup } from '../../util/cleanup.ts'
import { daemonError } from '../errors.ts'
import { keepForeignModel } from '../state/foreign-files.ts'
import { makeWorkFolder, modelPath } from '../state/state-directory.ts'
import { carryLateSteps } from './late-steps.ts'
import { type PreciseEnd, withPreciseEnd } from './precise-end.ts'
import type { MemberPrivacy } from './private-run.ts'
import { checkScriptModel } from './script-model.ts'

export interface OpenLearnerOptions {
  readonly swarm: ResolvedSwarm
  readonly members: readonly Member[]
  readonly self: PeerId
  /**
   * This member's share of the data. For example, `{ members: 4, index: 0 }` is the first of four shares. Pass it after
   * a roster change, so that the data are not divided anew.
   * @default the share at this member's index among the members that train
   */
  readonly share?: { readonly members: number; readonly index: number } | undefined
  readonly learner?: Learner | undefined
  /** Wraps `learner` if it is a script, so that the member stays in step while the script is slow or down. */
  readonly keepUp?: ((script: Learner) => Learner) | undefined
  /** Whether an update would be too late for the current round. @default never */
  readonly isRoundClosed?: () => boolean
  readonly backend: BackendChoice
  /** The file or directory with this peer's own data. It replaces the data that the swarm names. */
  readonly dataset?: string | undefined
  /** The file or directory with test samples that all members have. */
  readonly commonTest?: string | undefined
  readonly calibration?: boolean | undefined
  /** Whether the run has saved a model without a calibration. It then goes on without one. */
  readonly isUncalibrated?: boolean | undefined
  /** The disk space that the run needs for its own files. */
  readonly reservedBytes?: number | undefined
  /** The model file; absent if members do not receive the model as a file. */
  readonly file?: FileModel | undefined
  /** Required in a private swarm. */
  readonly privacy?: MemberPrivacy | undefined
  /** The attack that this peer runs. Some attacks change the attacker's training data. */
  readonly attack?: { readonly kind: Pick<Attack, 'poison' | 'poisonOptions' | 'readsModel'> } | undefined
}

/** A model that members received as an ONNX file, and the data for training it. */
export interface FileModel {
  /** The path of the ONNX file, which is in this member's state directory. */
  readonly path: string
  /** The path of this member's own data. */
  readonly source: string
  readonly samples: DataSettings
  /** The statistics that all members use to encode their data, such as the means and categories of columns. */
  readonly facts: DataSummary
}

export interface OpenedLearner {
  readonly learner: Learner
  /** Absent if the step that closes an ended run moves nothing. */
  readonly closingLearner?: PreciseEnd['closingLearner']
  /** Writes the model to the state directory. The second argument is stored in the file's metadata. */
  readonly save: LocalLearner['save']
  readonly layout?: ModelShape['layout']
  /** Returns the digest of the weights that `save` would write. It may use the directory for a temporary copy. */
  readonly digest: (directory: string) => Promise<string>
  /**
   * The engine on which the learner runs, for the log and the status. Absent if the caller provides the
   * learner.
   */
  readonly summary?: {
    readonly engine: string
    /** The graphics card on which the engine computes. */
    readonly gpu: string | undefined
    readonly samples: number
    /** The engines that were not chosen, each with the reason. */
    readonly skipped: readonly { readonly engine: string; readonly reason: string }[]
    readonly warnings: readonly string[]
  }
}

/**
 * Sets up the learner, which holds this member's model and computes gradients. Uses `options.learner` if given, and
 * otherwise starts a new learner.
 *
 * @throws DAEMON_WRONG_DIMENSION, DAEMON_NO_LEARNER, DAEMON_OTHER_FIRST_MODEL, DAEMON_NO_DATASET, DAEMON_WRONG_BACKEND
 * @throws MODEL_*, DATA_*
 */
export async function openLearner(
  options: OpenLearnerOptions,
  context: LearnerContext,
): Promise<OpenedLearner> {
  checkLearner(options.swarm, options.learner)
  return options.learner ? openGiven(options, options.learner) : openBuiltIn(options, context)
}

export const hasOwnData = ({ learner, dataset }: Pick<OpenLearnerOptions, 'learner' | 'dataset'>): boolean =>
  (learner ?? dataset) !== undefined

interface LearnerContext {
  readonly cleanup: Cleanup
  readonly signal: AbortSignal
}

/** Only a private learner has `counts`. */
function guarded({ swarm, privacy }: OpenLearnerOptions, learner: Learner, counts: LearnerSummary['counts']) {
  if (swarm.settings.privacy === undefined) return learner
  if (privacy === undefined || counts === undefined)
    throw new Error('a private swarm needs a private learner')
  return privacy.guard(learner, counts)
}

async function openGiven(options: OpenLearnerOptions, given: Learner): Promise<OpenedLearner> {
  const { swarm, members, self, privacy, isRoundClosed, keepUp = (learner) => learner } = options
  const { settings, protocol, plan } = swarm
  // An attack that reads the model may also ask for its gradient.
  if (given instanceof Trainer && options.attack?.kind.readsModel) given.recordGradients()
  // The guard is innermost, so that the ledger pays only for requests that reach the learner.
  const paying = guarded(options, given, privacy && (await startPrivate(given, privacy.mechanism)))
  const shape = modelShape(plan.dimension)
  const { momentum, scriptMomentum } = settings.training
  const learner = withMomentumAt(
    protocol.momentum ?? 'worker',
    isExternal(given) ? keepUp(paying) : withOwnCopies(paying),
    {
      momentum: (isExternal(given) ? scriptMomentum : undefined) ?? momentum,
      isServer: !peersWithRole(members, protocol.trainer).includes(self),
      buffers: plan.buffers,
    },
  )
  const mayBeCutShort = isExternal(given) && usesCommitments(plan) && (protocol.localSteps ?? 1) > 1
  return {
    learner:
      mayBeCutShort && isRoundClosed
        ? carryLateSteps(learner, { isRoundClosed, buffers: plan.buffers ?? 0 })
        : learner,
    ...(isExternal(given) && needsPreciseEnd(plan) && withPreciseEnd(learner, plan.buffers)),
    ...(isExternal(given) && { layout: given.layout }),
    ...storeParameters(given, isExternal(given) ? { ...shape, layout: given.layout } : shape),
  }
}

async function openBuiltIn(
  options: OpenLearnerOptions,
  { cleanup, signal }: LearnerContext,
): Promise<OpenedLearner> {
  const { plan } = options.swarm
  const learner = await startLearner(learnerOptions(options), { signal })
  cleanup.add(() => learner.close())
  const { dimension, backend, engines, samples, counts, warnings = [] } = learner.summary
  if (dimension !== plan.dimension)
    throw daemonError({ code: 'DAEMON_WRONG_DIMENSION', found: dimension, dimension: plan.dimension })
  return {
    learner: guarded(options, learner, counts),
    layout: learner.summary.layout,
    save: (directory, notes) => learner.save(directory, notes),
    async digest(directory) {
      await using aside = await makeWorkFolder(directory)
      await learner.save(aside.path, {})
      return await (await openWeightFile(modelPath(aside.path))).digest()
    },
    summary: {
      engine: backend,
      gpu: engines.find(({ reason }) => reason === undefined)?.card,
      samples,
      warnings,
      skipped: engines.flatMap(({ engine, reason }) => (reason === undefined ? [] : [{ engine, reason }])),
    },
  }
}

/** A member with a large model reuses its shared vectors. A caller's learner may keep or transfer a vector, so it gets a copy. */
export function withOwnCopies(learner: Learner): Learner {
  const unshared = (vector: Float32Array) =>
    vector.buffer instanceof SharedArrayBuffer ? copyVector(vector) : vector
  return wrapLearner(learner, {
    load: async (model) => learner.load(await unshared(model)),
    apply: async (direction, step) => learner.apply(await unshared(direction), step),
    takeSteps: learner.takeSteps?.bind(learner),
    releaseGradient: undefined,
  })
}

function frozenNotesOf(learner: Learner): Record<string, string> {
  if (learner instanceof Trainer) return learner.frozenNotes
  return isExternal(learner) ? frozenNote(learner.script) : {}
}

/** @param shape how to split the learner's flat vector into tensors */
function storeParameters(learner: Learner, shape: ModelShape): Pick<OpenedLearner, 'save' | 'digest'> {
  const read = async <T>(use: (parameters: Float32Array) => Promise<T>) =>
    isExternal(learner) && learner.readParameters
      ? learner.readParameters(use)
      : use(await learner.parameters())
  return {
    async save(directory, notes) {
      await keepForeignModel(directory, 'model.safetensors')
      const metadata = { ...formatNote, ...frozenNotesOf(learner), ...notes }
      await read((values) => writeModel(modelPath(directory), shape, values, metadata))
    },
    digest: () => read((values) => digestOfTensors(unflatten(values, shape.layout))),
  }
}

/**
 * Checks that a learner supplied by the caller fits the swarm.
 *
 * @throws DAEMON_NO_LEARNER if `learner` is missing, and the swarm specifies only a parameter count instead of a model
 * @throws DAEMON_WRONG_DIMENSION if the learner has the wrong number of parameters
 * @throws DAEMON_OTHER_FIRST_MODEL if a training script's initial model differs from the swarm's, and cannot be replaced
 * @throws SWARM_BAD_VALUE if the swarm has `weights` for a learner that is no script
 * @throws DAEMON_OTHER_EXACT_TENSORS if a script names other tensors in `exact=` than the founder's
 * @throws DAEMON_OTHER_FROZEN_WEIGHTS if the weights that it does not exchange differ
 */
export function checkLearner(swarm: ResolvedSwarm, learner: Learner | undefined): void {
  const { settings, plan } = swarm
  const { dimension } = plan
  if (learner === undefined && typeof settings.model === 'number')
    throw daemonError({ code: 'DAEMON_NO_LEARNER', dimension })
  if (learner !== undefined && learner.dimension !== dimension)
    throw daemonError({ code: 'DAEMON_WRONG_DIMENSION', found: learner.dimension, dimension })
  if (learner === undefined) return
  const { model, weights, scriptModel } = settings
  if (!isExternal(learner)) {
    if (typeof model !== 'number' || weights === 'none') return
    const allowed = 'none for members that bring their own learner'
    throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'weights', value: weights, allowed })
  }
  checkScriptModel(swarm, learner)
  const found = learner.script?.frozen ?? 'none'
  if (scriptModel !== undefined && scriptModel.frozen !== found && !hasPlaceholderModel(settings))
    throw daemonError({ code: 'DAEMON_OTHER_FROZEN_WEIGHTS', found, frozen: scriptModel.frozen })
}

/**
 * Returns the options of the learner that trains the swarm's model.
 *
 * @throws DAEMON_NO_LEARNER, DAEMON_NO_DATASET, DAEMON_WRONG_BACKEND
 */
export function learnerOptions(options: OpenLearnerOptions): LearnerOptions {
  const { swarm, backend, file } = options
  const { model, training } = swarm.settings
  if (file === undefined && swarm.modelKind !== 'reference')
    throw daemonError({ code: 'DAEMON_NO_LEARNER', dimension: swarm.plan.dimension })
  return {
    ...trainingOptions(swarm),
    model: file?.path ?? `${model}`,
    backend: requiredBackend(swarm, backend),
    data: { ...localData(options), ...(file && { scratch: dirname(file.path) }) },
    calibration: options.calibration,
    isUncalibrated: options.isUncalibrated,
    privacy: options.privacy?.mechanism,
    momentum: training.momentum,
    momentumAt: swarm.protocol.momentum,
  }
}

/** Converts the swarm's seed and `training` settings, except `training.momentum`, to options for a learner. */
export function trainingOptions({ settings }: ResolvedSwarm): Omit<LearnerOptions, 'model' | 'data'> {
  return { seed: settings.seed, ...learnerSettings(settings.training) }
}

/**
 * Returns the backend to use, normally `choice`. In some protocols, several members compute the same gradient and the
 * results must match exactly. These protocols get `wasm`, which computes the same bits on every machine.
 *
 * @throws DAEMON_WRONG_BACKEND if `wasm` is needed, but the caller chose another backend
 */
export function requiredBackend({ protocol }: ResolvedSwarm, choice: BackendChoice): BackendChoice {
  if (protocol.data === 'own') return choice
  if (choice === 'auto' || choice === 'wasm') return 'wasm'
  throw daemonError({ code: 'DAEMON_WRONG_BACKEND', protocol: protocol.text, backend: choice })
}

export interface DataSource {
  readonly source: string
  /** How to read the data, such as the picture size or the target column. Absent for the built-in MNIST data. */
  readonly samples?: DataSettings
}

/**
 * Returns where this member's data are, and the settings for reading them. A path comes only from this member's own
 * command line, never from the swarm.
 *
 * @throws DAEMON_NO_DATASET
 */
export function dataSource({ settings }: ResolvedSwarm, dataset: string | undefined): DataSource {
  const isMnist = settings.task.data === 'mnist'
  if (dataset !== undefined) return { source: dataset, samples: isMnist ? mnistSettings : settings.data }
  if (isMnist) return { source: 'mnist' }
  throw daemonError({ code: 'DAEMON_NO_DATASET' })
}

/**
 * Returns where this member's data are, and the settings for reading them. Unlike `dataSource`, this function also
 * returns settings for the built-in MNIST data.
 *
 * @throws DAEMON_NO_DATASET
 */
export function completeDataSource(swarm: ResolvedSwarm, dataset: string | undefined): Required<DataSource> {
  return { samples: mnistSettings, ...dataSource(swarm, dataset) }
}

function localData(options: OpenLearnerOptions): LearnerData {
  const { swarm, dataset, commonTest, file, attack, reservedBytes } = options
  // Without facts, a learner takes those of its own data, and saves them with the model.
  const { source, samples, facts } = file ?? {
    ...dataSource(swarm, dataset),
    facts: swarm.settings.privacy && emptySummary,
  }
  return {
    source,
    commonTest,
    samples,
    facts,
    reservedBytes,
    ...(swarm.keepsJointReading && { isolated: false }),
    ...(swarm.plan.evaluators?.has(options.self) ? { evaluatesOnly: true } : shareOf(options)),
    poison: attack?.kind.poison,
    poisonOptions: attack?.kind.poisonOptions,
  }
}

/** Returns this member's share of the training samples. */
function shareOf({ swarm, members, self, share: given }: OpenLearnerOptions): DataShare {
  const { protocol, settings } = swarm
  const { data, split, alpha } = settings.task
  const trainers = peersWithRole(members, protocol.trainer)
  const index = trainers.indexOf(self)
  const isShared = protocol.data === 'shared'
  // A server has no share of the data.
  if (index < 0) return { split: { kind: isShared ? 'whole' : 'iid' }, members: 1, index: undefined }
  const share = given ?? { members: trainers.length, index }
  if (isShared) return { ...share, split: { kind: 'whole' } }
  const chosen = split === 'auto' ? (data === 'own' ? 'own' : 'iid') : split
  switch (chosen) {
    case 'own':
      // No other member has this member's data, so its share contains all samples.
      return { split: { kind: 'iid' }, members: 1, index: 0 }
    case 'iid':
      return { ...share, split: { kind: 'iid' } }
    case 'dirichlet':
      return { ...share, split: { kind: 'dirichlet', alpha } }
    default:
      return chosen satisfies never
  }
}
