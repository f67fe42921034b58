/** Starts the training script of `medoid up --trainer`, and completes a founder's settings with the script's model. */
import { resolve } from 'node:path'
import type { SwarmOrigin } from '../daemon/find-swarm.ts'
import { memberNumber } from '../daemon/member-number.ts'
import type { DaemonOptions } from '../daemon/options.ts'
import { type ResolvedSwarm, resolveSwarm } from '../daemon/resolve-swarm.ts'
import {
  keyPath,
  makeStateDirectory,
  readMembership,
  releaseDirectory,
  type StoredMembership,
} from '../daemon/state-directory.ts'
import { formatSwarmDescription, parseSwarmDescription } from '../daemon/swarm-file.ts'
import type { SwarmSettings } from '../daemon/swarm-schema.ts'
import type { ExternalLearner } from '../model/learner.ts'
import { startTrainer, type Trainer, type TrainerOptions } from '../model/trainer/trainer.ts'
import { readOrCreateIdentity } from '../peer/identity.ts'
import { withTrainerDefaults } from '../protocols/protocol-table.ts'
import { chooseStateDirectory } from './choose-state-directory.ts'

export interface TrainerFlags extends Pick<TrainerOptions, 'command' | 'timeoutMs' | 'log' | 'signal'> {
  /** The state directory. @default a free directory under `.medoid` */
  readonly data: string | undefined
  readonly dataset: string | undefined
  /** Called with each script that has started. The caller must end the last one. */
  readonly onStart: (trainer: Trainer) => void
}

type ScriptRun = Pick<DaemonOptions, 'data' | 'origin' | 'learner' | 'learnerFor'>

/**
 * Returns the options with which the daemon trains by the script. A founder starts its script now, because it signs the
 * script's model. Any other peer starts it once it knows the swarm's settings.
 *
 * @throws MODEL_TRAINER_*
 */
export async function prepareScript(origin: SwarmOrigin, options: TrainerFlags): Promise<ScriptRun> {
  if (origin.kind === 'found') return found(origin.swarm, options)
  const data = options.data ?? (await chooseStateDirectory(origin))
  return {
    data,
    origin,
    learnerFor: ({ settings, membership }) =>
      start({ ...options, data }, { settings, isPlain: settings.scriptModel === undefined, membership }),
  }
}

async function found(given: ResolvedSwarm, options: TrainerFlags): Promise<ScriptRun> {
  const startIn = async (data: string) => {
    const membership = await readMembership(data)
    const stored = membership && storedSettings(membership)
    const { firstModel, scriptModel } = stored ?? given.settings
    const isPlain = firstModel !== 'any' && scriptModel === undefined
    const learner = await start({ ...options, data }, { settings: given.settings, isPlain, member: 1 })
    const origin = { kind: 'found', swarm: withModelOf(learner, given) } as const
    return { data, origin, learner, isAnotherRun: stored !== undefined && !isRunOf(origin.swarm, stored) }
  }
  if (options.data !== undefined) return startIn(options.data)

  // The script must know its directory, but the choice depends on the script's model. So the first choice is a guess.
  const mayFit = (membership: StoredMembership) => {
    const stored = storedSettings(membership)
    if (typeof stored?.model !== 'number') return false
    const model = { dimension: stored.model, firstModel: stored.firstModel, script: stored.scriptModel }
    return isRunOf(withModelOf(model, given), stored)
  }
  const guess = await startIn(await chooseStateDirectory({ kind: 'found', swarm: given }, mayFit))
  if (!guess.isAnotherRun) return guess
  await guess.learner.abort(
    'The state directory belongs to another model. The script starts again with its own.',
  )
  releaseDirectory(guess.data)
  return startIn(await chooseStateDirectory(guess.origin))
}

/** Returns undefined if the settings are damaged. The daemon reports that. */
function storedSettings({ document }: StoredMembership): SwarmSettings | undefined {
  try {
    return parseSwarmDescription(document.description).settings
  } catch {
    return undefined
  }
}

function isRunOf({ settings }: ResolvedSwarm, stored: SwarmSettings): boolean {
  return formatSwarmDescription(settings) === formatSwarmDescription(stored)
}

interface KnownRun {
  readonly settings: SwarmSettings
  readonly isPlain: boolean
  readonly membership?: StoredMembership | undefined
  readonly member?: number
}

async function start(
  { data, dataset, onStart, ...options }: TrainerFlags & { readonly data: string },
  { settings, isPlain, membership, member }: KnownRun,
): Promise<Trainer> {
  await makeStateDirectory(data)
  const { peer } = await readOrCreateIdentity(keyPath(data))
  const trainer = await startTrainer({
    ...options,
    isPlain,
    run: {
      // Until the roster is complete, a joiner knows only that it is not the founder.
      member: member ?? (membership === undefined ? 2 : memberNumber(membership, peer)),
      name: peer,
      steps: settings.training.steps,
      state: resolve(data),
      dataset: dataset && resolve(dataset),
    },
  })
  onStart(trainer)
  return trainer
}

/**
 * Fills in the settings that a founder with a training script may leave out of the swarm file:
 * - `model` (the number of parameters), `firstModel` and `scriptModel` come from the script.
 * - The protocol gets defaults that suit a script, such as one local step per round.
 */
function withModelOf(
  { dimension, firstModel: found, script }: Pick<ExternalLearner, 'dimension' | 'firstModel' | 'script'>,
  { settings }: ResolvedSwarm,
): ResolvedSwarm {
  const model = typeof settings.model === 'number' ? settings.model : dimension
  const firstModel = settings.firstModel === 'any' ? found : settings.firstModel
  const scriptModel = script && { ...script, buffers: Math.min(script.buffers, model) }
  const agreement = { ...settings.agreement, protocol: withTrainerDefaults(settings.agreement.protocol) }
  return resolveSwarm({ ...settings, model, firstModel, scriptModel, agreement })
}
