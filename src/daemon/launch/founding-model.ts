/** Chooses the first model of a founder with a script: that of its stored run, of `weights`, or of the script itself. */

import { existsSync } from 'node:fs'
import { daemonError } from '../../daemon/errors.ts'
import { digestOfScriptModel, modelFileOf, readScriptModel } from '../../daemon/learner/script-model.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { readScriptWeights } from '../../model/files/state-dict.ts'
import { readWeights } from '../../model/files/weight-files.ts'
import { type ExternalLearner, untrainedLength } from '../../model/learner.ts'
import {
  decodeFeatureStatistics,
  digestOfColumns,
  encodeFeatureStatistics,
  type FeatureStatistics,
} from '../../model/trainer/feature-statistics.ts'
import { type StatedFacts, sharedFactsSchema } from '../../model/trainer/stated-facts.ts'
import { chooseTables } from '../../settings/swarm-file/choose-tables.ts'
import { isFold } from '../../settings/swarm-file/fold.ts'
import { hasPlaceholderModel } from '../../settings/swarm-file/outline.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { printable } from '../../util/coded-error.ts'
import { sha256, toHex } from '../../util/digest.ts'
import type { Log } from '../../util/log.ts'
import { bytesOf } from '../../util/typed-array.ts'
import { readRunState } from '../state/run-state.ts'

/** What a founder signs about its script's model. */
export type FoundingModel = Pick<ExternalLearner, 'dimension' | 'firstModel'> &
  Partial<Pick<SwarmSettings, 'lookupTables' | 'modelFile'>> & {
    readonly script?: SwarmSettings['scriptModel'] | undefined
    readonly expectsFedAvg?: boolean | undefined
  }

interface Founding {
  /** The settings of the run to which the founder returns. */
  readonly stored?: SwarmSettings | undefined
  readonly founder?: PeerId
  readonly log?: Log
}

/**
 * Loads `weights` into the script, if the swarm names any.
 *
 * @throws DAEMON_UNFIT_SCRIPT, MODEL_OTHER_WEIGHTS, and the errors of `readWeights`
 */
export async function foundingModel(
  learner: ExternalLearner & {
    readonly facts?: StatedFacts
    readonly expectsFedAvg?: boolean
    readonly ownStatistics?: FeatureStatistics | undefined
  },
  swarm: ResolvedSwarm,
  { stored, founder, log }: Founding,
): Promise<FoundingModel> {
  const { weights, privacy, membership } = swarm.settings
  const { dimension, layout, expectsFedAvg } = learner
  const stated = Object.fromEntries(Object.entries(learner.facts ?? {}).filter(([, one]) => !one.advisory))
  const maySign = privacy === undefined && Object.keys(stated).length > 0
  const facts = stored ? stored.scriptModel?.facts : maySign && sharedFactsSchema.parse(stated)
  const statistics = learner.ownStatistics && digestOfColumns(learner.ownStatistics)
  const script = learner.script && {
    ...learner.script,
    ...(facts && { facts }),
    ...(statistics && { statistics, afterStatistics: true as const }),
    ...(statistics && stored?.scriptModel && signedWithStatistics(stored, stored.scriptModel)),
  }
  const trained = layout.filter(({ end }) => end <= dimension - (learner.script?.buffers ?? 0))
  const lookupTables = chooseTables(swarm, { layout: trained, tables: learner.tables }, stored)
  const own = { lookupTables, dimension, script, expectsFedAvg, firstModel: learner.firstModel }
  if (weights !== 'none') {
    const inherited = await statisticsOfWeights(weights, statistics, log)
    const model = await learner.parameters()
    const unused = await readScriptWeights(weights, layout, model, untrainedLength(script))
    if (unused.length > 0)
      log?.warn('the script keeps its own values of the tensors in weights that it does not exchange', {
        tensors: printable(unused.join(', ')),
      })
    await learner.load(model, { isLent: true })
    return {
      ...own,
      firstModel: await digestOfScriptModel(learner, bytesOf(model)),
      modelFile: { ...modelFileOf(learner), ...(inherited && { facts: toHex(sha256(inherited)) }) },
    }
  }
  if (stored !== undefined) return { ...own, firstModel: stored.firstModel, modelFile: stored.modelFile }
  // Before it joins, a script may have seen private records or those of an evaluator, also through a checkpoint.
  // A model that all members build alike cannot depend on one member's records.
  const mayLeak =
    privacy !== undefined || isFold(swarm.settings) || membership.evaluators?.some((peer) => peer === founder)
  return mayLeak ? own : { ...own, modelFile: modelFileOf(learner) }
}

/** The part of a stored run's `scriptModel` that its script cannot show again. */
function signedWithStatistics(stored: SwarmSettings, signed: NonNullable<SwarmSettings['scriptModel']>) {
  const { afterStatistics, wishedTables, frozen } = signed
  return { afterStatistics, wishedTables, ...(hasPlaceholderModel(stored) && { frozen }) }
}

/** Returns what a founder can sign before its script has the common statistics. @param columns their digest */
export function outlineModel(
  { settings }: ResolvedSwarm,
  columns: string,
  expectsFedAvg: boolean,
): FoundingModel {
  const { lookupTables = 'none' } = settings
  const script = { buffers: 0, frozen: 'none', statistics: columns, afterStatistics: true } as const
  return {
    dimension: 1,
    firstModel: 'any',
    script: { ...script, ...(lookupTables !== 'none' && { wishedTables: lookupTables }) },
    expectsFedAvg,
  }
}

/**
 * Asks a TensorFlow.js script to order the weights of a wrapped model as the file `weights` does. In the order of the
 * layers, they have names such as `0.layer.kernel` (client/model-tensors.ts).
 */
export async function environmentForWeights(weights: string): Promise<NodeJS.ProcessEnv> {
  // `foundingModel` reports a missing file.
  if (weights === 'none' || !existsSync(weights)) return {}
  const { names } = await readWeights(weights, new Set())
  return names.some((name) => /(?:^|\.)layer\.[^.]+$/.test(name)) ? {} : { MEDOID_WRAPPED_ORDER: 'creation' }
}

/** Trained weights fit only the statistics of their own run. @param columns the digest of the script's columns */
export async function statisticsOfWeights(
  weights: string,
  columns: string | undefined,
  log: Log | undefined,
): Promise<string | undefined> {
  const earlier = decodeFeatureStatistics((await readWeights(weights, new Set())).metadata.statistics ?? '')
  if (earlier === undefined) return undefined
  if (columns === undefined) {
    log?.warn('the weights were trained with common statistics, but the script does not ask for them')
    return undefined
  }
  if (digestOfColumns(earlier) === columns) return encodeFeatureStatistics(earlier)
  const reason = `its weights were trained with the columns ${printable(earlier.columns.join(', '), 1024)}. Ask for the common statistics of these, in this order, or set weights: none`
  throw daemonError({ code: 'DAEMON_UNFIT_SCRIPT', reason })
}

/** Whether `data` has an unfinished run whose first model fits the script, whatever values the script starts with. */
export async function awaitsScript(
  data: string,
  stored: SwarmSettings,
  script: ExternalLearner,
): Promise<boolean> {
  const { kind } = await readRunState(data)
  return kind !== 'finished' && (await readScriptModel(data, script, stored.firstModel)) !== undefined
}
