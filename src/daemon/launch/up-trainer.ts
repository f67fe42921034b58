/** Starts the training script of `medoid up --trainer`, and completes a founder's settings with the script's model. */

import { basename, resolve } from 'node:path'
import { turnTf32Off } from '../../model/engines/tf32.ts'
import {
  asStatisticsRequest,
  digestOfColumns,
  type FeatureStatistics,
  StatisticsRequest,
} from '../../model/trainer/feature-statistics.ts'
import { exampleTrainer, startsJavaScript } from '../../model/trainer/script-language.ts'
import { startTrainer, type Trainer, type TrainerOptions } from '../../model/trainer/trainer.ts'
import { swarmIdOf } from '../../peer/membership/swarm-document.ts'
import { replaceAutoOptimiser } from '../../settings/defences.ts'
import { storedTables } from '../../settings/swarm-file/choose-tables.ts'
import { idleSettingWarnings } from '../../settings/swarm-file/idle-settings.ts'
import { isOutline } from '../../settings/swarm-file/outline.ts'
import {
  type ResolvedSwarm,
  resolveUncheckedSwarm,
  withScriptDefaults,
} from '../../settings/swarm-file/resolve-swarm.ts'
import { withEditionOf } from '../../settings/swarm-file/stored-description.ts'
import { formatSwarmDescription, parseSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { noteFirstStart } from '../baseline/script-notes.ts'
import { daemonError } from '../errors.ts'
import { type ScriptSwarm, scriptFacts, scriptProtocol, withoutPartition } from '../learner/script-facts.ts'
import {
  hasScriptStatistics,
  hasStoredStatistics,
  keepInheritedStatistics,
  statisticsPath,
} from '../learner/script-statistics.ts'
import type { KnownSwarm, SwarmOrigin } from '../membership/find-swarm.ts'
import { ownName } from '../membership/member-names.ts'
import { expectedNumber, memberNumber } from '../membership/member-number.ts'
import type { DaemonOptions, StatisticsSteps } from '../start/options.ts'
import { checkScriptStatistics } from '../start/script-fit.ts'
import { backupWarnings, refuseProvisionalFiles } from '../state/earlier-script-files.ts'
import { openKey } from '../state/key.ts'
import { storedSwarms } from '../state/local-tensors.ts'
import { readRunState } from '../state/run-state.ts'
import { readMembership, type StoredMembership, writingDirectory } from '../state/state-directory.ts'
import { withStoredDefaults } from '../state/stored-defaults.ts'
import {
  environmentForWeights,
  type FoundingModel,
  foundingModel,
  outlineModel,
  statisticsOfWeights,
} from './founding-model.ts'

export interface TrainerFlags
  extends Pick<TrainerOptions, 'command' | 'timeoutMs' | 'gpu' | 'log' | 'signal' | 'onFailure'> {
  /** The state directory. It must exist. */
  readonly data: string
  readonly dataset: string | undefined
  readonly name?: string | undefined
  /** @default swarm */
  readonly phase?: 'doctor' | undefined
  /** Gets the warnings about the script's files. @default the log */
  readonly onWarning?: (problem: CodedError) => void
  /** Called with each script that has started. The caller must end the last one. */
  readonly onStart: (trainer: Trainer) => void
}

type ScriptRun = Pick<
  DaemonOptions,
  'origin' | 'learner' | 'learnerFor' | 'learnerNeedsNumber' | 'statisticsSteps'
>

/**
 * Returns the options with which the daemon trains by the script. A founder starts its script now, because it signs the
 * script's model, or an outline if the script asks for common statistics. Any other peer starts it once it knows the
 * swarm's settings, its own number and those statistics, and so does a founder that returns.
 *
 * @throws MODEL_TRAINER_*
 */
export async function prepareScript(origin: SwarmOrigin, options: TrainerFlags): Promise<ScriptRun> {
  if (origin.kind !== 'found' || origin.swarm.settings.continues !== undefined)
    return { origin, learnerNeedsNumber: true, ...startLater(options) }

  const given = await withStoredDefaults(options.data, withScriptDefaults(origin.swarm))
  const returning = await returnAsFounder(given, options)
  if (returning !== undefined) return returning

  const { swarm, learner, ownStatistics } = await found(given, options)
  const { learnerFor, statisticsSteps } = startLater(options, { given, ownStatistics })
  return { origin: { kind: 'found', swarm }, statisticsSteps, ...(learner ? { learner } : { learnerFor }) }
}

interface Founder {
  /** The swarm file. */
  readonly given?: ResolvedSwarm
  /** Those that the script has reported already. */
  readonly ownStatistics?: FeatureStatistics | undefined
}

/** Lets the daemon start the script for a swarm that it has found. */
function startLater(options: TrainerFlags, { given, ownStatistics }: Founder = {}) {
  const isJavaScript = startsJavaScript(options.command)
  const startFor = async ({ settings, membership, document }: KnownSwarm, statistics?: string) => {
    const { founder } = document
    const isPlain = settings.scriptModel === undefined
    const environment = isOutline(settings)
      ? await environmentForWeights(given?.settings.weights ?? 'none')
      : {}
    const script = await start(options, {
      settings,
      isPlain,
      membership,
      founder,
      environment,
      statistics,
    }).catch(asStatisticsRequest)
    checkScriptStatistics({ settings }, { ownStatistics: script.ownStatistics, isJavaScript })
    return script
  }

  return {
    async learnerFor(swarm: KnownSwarm): Promise<Trainer> {
      const path = hasScriptStatistics(swarm.settings) ? statisticsPath(options.data) : undefined
      const script = await startFor(swarm, path)
      if (script instanceof StatisticsRequest) throw script
      return script
    },
    statisticsSteps: {
      isJavaScript,
      async readOwn(swarm) {
        if (ownStatistics !== undefined) return ownStatistics
        const script = await startFor(swarm)
        if (script instanceof StatisticsRequest) return script.ownStatistics
        const reason = 'it joins without waiting for the common statistics. Upgrade its client'
        throw daemonError({ code: 'DAEMON_UNFIT_SCRIPT', reason })
      },
      describeModel: (outline, script) => completeOutline(outline, script, given, options.log),
    } satisfies StatisticsSteps,
  }
}

/** @param given the swarm file; undefined if the founder has returned without it */
async function completeOutline(
  outline: KnownSwarm,
  script: Trainer,
  given: ResolvedSwarm | undefined,
  log: Log,
): Promise<ResolvedSwarm> {
  const { settings, document } = outline
  if (given === undefined && settings.weights !== 'none') {
    const allowed = 'the swarm file, because the founder has not read its weights yet'
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--swarm', allowed })
  }
  const { model = script.dimension, firstModel = 'any', weights = 'none' } = given?.settings ?? {}
  const wishedTables = settings.scriptModel?.wishedTables
  const asked = {
    ...outline,
    settings: { ...settings, model, firstModel, weights, lookupTables: wishedTables },
  }
  const built = await foundingModel(script, asked, { founder: document.founder, log })
  // The outline has fixed the server optimiser.
  return withModelOf(
    { ...built, script: built.script && { ...built.script, wishedTables }, expectsFedAvg: false },
    asked,
  )
}

/** Without its script, a swarm of `init --script` would train the default model on MNIST. @throws COMMAND_BAD_OPTION */
export function requireScript({ isForScript }: ResolvedSwarm, trainer: string | undefined): void {
  if (!isForScript || trainer !== undefined) return
  const allowed = `the command of your script, such as '${exampleTrainer()}', because the swarm file is for a script`
  throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--trainer', allowed })
}

/** Returns undefined unless `data` has an unfinished run of this swarm file. Its daemon must not wait for the script. */
async function returnAsFounder(given: ResolvedSwarm, options: TrainerFlags): Promise<ScriptRun | undefined> {
  const { data } = options
  const { kind, run } = await readRunState(data)
  const stored = run && kind !== 'finished' ? storedSettings(run.membership) : undefined
  const swarm = stored && asStoredRun(given, stored)
  if (swarm === undefined) return undefined
  const later = { origin: { kind: 'found', swarm }, ...startLater(options, { given }) } as const
  if (hasScriptStatistics(swarm.settings)) return later
  return {
    origin: later.origin,
    async learnerFor({ id, document: { founder } }) {
      const { swarm: described, learner } = await found(given, options)
      if (learner && isRunOf(described, swarm.settings)) return learner
      const description = formatSwarmDescription(described.settings)
      throw daemonError({
        code: 'DAEMON_ANOTHER_SWARM',
        data,
        stored: id,
        given: swarmIdOf({ description, founder }),
      })
    },
  }
}

async function found(given: ResolvedSwarm, options: TrainerFlags) {
  const { settings } = given
  // A file of `medoid init` without --script can list settings for a built-in model, which nobody has chosen.
  const level = given.isForScript || given.fileFormat === undefined ? 'warn' : 'info'
  for (const warning of idleSettingWarnings(given)) options.log[level](...logLineOf(warning))
  const membership = await readMembership(options.data)
  const stored = membership && storedSettings(membership)
  const environment = await environmentForWeights(settings.weights)
  let statistics =
    stored && (await hasStoredStatistics(options.data, stored)) ? statisticsPath(options.data) : undefined
  const startAs = (isPlain: boolean) =>
    start(options, {
      settings,
      membership: stored && membership,
      isPlain,
      environment,
      statistics,
      member: 1,
      runs: stored && [stored],
    })
  let learner = await startAs(isPlainSwarm(stored ?? settings)).catch(asStatisticsRequest)
  if (learner instanceof StatisticsRequest) {
    const { ownStatistics, expectsFedAvg } = learner
    const columns = digestOfColumns(ownStatistics)
    const swarm = withOutline(given, columns, expectsFedAvg)
    checkScriptStatistics(swarm, { ownStatistics, isJavaScript: startsJavaScript(options.command) })
    const { weights } = settings
    const inherited =
      weights === 'none' ? undefined : await statisticsOfWeights(weights, columns, options.log)
    if (inherited === undefined) return { swarm, ownStatistics }
    statistics = await keepInheritedStatistics(options.data, inherited)
    learner = await startAs(false)
  }
  // A swarm file without `scriptModel` may count tied weights and constant buffers.
  const hasOtherSize = typeof settings.model === 'number' && settings.model !== learner.dimension
  const restartAs = (last: Trainer, isPlain: boolean) => last.abort().then(() => startAs(isPlain))
  if (hasOtherSize && !stored && learner.script !== undefined && settings.scriptModel === undefined) {
    learner = await restartAs(learner, true)
    // The size in a file of `init --from` is that of the earlier run, whose script may have exchanged more.
    if (settings.weights !== 'none' && settings.model !== learner.dimension)
      learner = await restartAs(learner, false)
  }
  const { peer: founder } = await openKey(options.data, options.log)
  const model = await foundingModel(learner, given, { stored, founder, log: options.log })
  return { swarm: withModelOf(model, given), learner, ownStatistics: learner.ownStatistics }
}

/** Returns the outline of the swarm file. @param columns the digest of the script's columns */
export function withOutline(given: ResolvedSwarm, columns: string, expectsFedAvg: boolean): ResolvedSwarm {
  const settings = { ...given.settings, model: 1, firstModel: 'any' }
  return withModelOf(outlineModel(given, columns, expectsFedAvg), { ...given, settings })
}

/** Completes the swarm file with the model of a stored run. Returns undefined if that run has another file. */
export function asStoredRun(given: ResolvedSwarm, stored: SwarmSettings): ResolvedSwarm | undefined {
  if (typeof stored.model !== 'number') return undefined
  const expectsFedAvg = stored.agreement.serverOptimiser === 'none'
  const model = {
    ...stored,
    dimension: stored.model,
    script: stored.scriptModel,
    lookupTables: storedTables(given, stored),
    expectsFedAvg,
  }
  const swarm = isOutline(stored)
    ? withOutline(given, stored.scriptModel?.statistics ?? '', expectsFedAvg)
    : withModelOf(model, given)
  return isRunOf(swarm, stored) ? swarm : undefined
}

/** Whether the settings name a first model whose buffers count as parameters. */
export function isPlainSwarm({ firstModel, scriptModel }: SwarmSettings): boolean {
  return firstModel !== 'any' && scriptModel === undefined
}

/** Returns undefined if the settings are damaged. The daemon reports that. */
export function storedSettings({ document }: StoredMembership): SwarmSettings | undefined {
  try {
    return parseSwarmDescription(document.description).settings
  } catch {
    return undefined
  }
}

export function isRunOf(swarm: ResolvedSwarm, stored: SwarmSettings): boolean {
  return formatSwarmDescription(withEditionOf(stored, swarm).settings) === formatSwarmDescription(stored)
}

interface KnownRun extends ScriptSwarm, Pick<TrainerOptions, 'environment' | 'statistics'> {
  readonly isPlain: boolean
  readonly member?: number
  readonly founder?: string
}

async function start(
  { data, dataset, name, phase, onStart, onWarning, ...options }: TrainerFlags,
  swarm: KnownRun,
): Promise<Trainer> {
  const { settings, isPlain, environment, statistics, membership } = swarm
  const { peer } = await openKey(data, options.log)
  if (settings.privacy !== undefined) await turnTf32Off()
  const member =
    swarm.member ??
    (membership ? memberNumber(membership, peer) : expectedNumber(settings, swarm.founder, peer))
  const own = { member: member ?? 1, name: (await ownName(data, settings, peer, name)) ?? peer, dataset }
  const evaluatesOnly = settings.membership.evaluators?.includes(peer)
  const facts = scriptFacts(swarm, own, phase ?? 'swarm')
  const run = {
    ...(member === undefined ? withoutPartition(facts) : facts),
    evaluatesOnly,
    state: resolve(data),
  }
  await writingDirectory(data, () => noteFirstStart(data))
  await refuseProvisionalFiles(data)
  for (const warning of backupWarnings(data))
    (onWarning ?? (({ message }) => options.log.warn(message)))(warning)
  const trainer = await startTrainer({
    ...options,
    statistics,
    isPlain,
    environment,
    run,
    swarms: () => storedSwarms(data),
  })
  onStart(trainer)
  return trainer
}

/**
 * Fills in the settings that a founder with a training script may leave out of the swarm file:
 * - `model` (the number of parameters), `firstModel`, `scriptModel` and `modelFile` come from the script.
 * - The protocol gets defaults that suit a script, such as one local step per round. Not so in a private swarm, where
 *   each request to train is one step that the ledger pays for.
 * - A Flower app keeps plain FedAvg, unless the file names a server optimiser.
 */
export function withModelOf(
  { dimension, firstModel: found, script, lookupTables, modelFile, expectsFedAvg }: FoundingModel,
  { settings, fileFormat, filled }: ResolvedSwarm,
): ResolvedSwarm {
  // With `weights`, the tensors' names and shapes have identified the model.
  const model = typeof settings.model === 'number' && settings.weights === 'none' ? settings.model : dimension
  const firstModel = settings.firstModel === 'any' ? found : settings.firstModel
  const scriptModel = script && { ...script, buffers: Math.min(script.buffers, model) }
  const chosen = expectsFedAvg ? replaceAutoOptimiser(settings.agreement, 'none') : settings.agreement
  const agreement = { ...chosen, protocol: scriptProtocol(settings) }
  const file = { weights: basename(settings.weights), modelFile: modelFile ?? settings.modelFile }
  return {
    ...resolveUncheckedSwarm({
      ...settings,
      ...file,
      model,
      firstModel,
      scriptModel,
      lookupTables,
      agreement,
    }),
    ...(fileFormat && { fileFormat }),
    ...(filled && { filled }),
  }
}
