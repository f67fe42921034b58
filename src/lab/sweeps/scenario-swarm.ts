/** Turns the swarm file that a scenario names into the scenario's defaults. */

import { basename, dirname, resolve } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { daemonError } from '../../daemon/errors.ts'
import { exampleTrainer } from '../../model/trainer/script-language.ts'
import { defaultWireLimits } from '../../peer/limits/pulls.ts'
import { isPlain } from '../../settings/defaults/with-defaults.ts'
import { idleScriptSettings } from '../../settings/swarm-file/idle-settings.ts'
import { isOwnRuleSetting } from '../../settings/swarm-file/own-rule-setting.ts'
import { type ResolvedSwarm, withScriptDefaults } from '../../settings/swarm-file/resolve-swarm.ts'
import { parseSettingsYaml, parseSwarmFile, readSwarmFile } from '../../settings/swarm-file/swarm-file.ts'
import { settingRows } from '../../settings/swarm-file/swarm-schema.ts'
import { isCodedError, printable, reworded } from '../../util/coded-error.ts'
import { valueAt } from '../../util/settings-table.ts'
import { scenarioError } from '../errors.ts'
import { scenarioRows } from '../scenarios/scenario-schema.ts'
import { mergeSections, type Section } from '../scenarios/sweep.ts'
import { withoutEffect } from './unsimulated-settings.ts'

export interface ScenarioSwarm {
  readonly swarmPath: string
  /** The swarm's settings, as fields of a scenario. */
  readonly defaults: Section
  /** Sentences about the parts of the swarm that the simulation leaves out. */
  readonly notes: readonly string[]
}

/** Whether each arm of the scenario sets at least one of these fields. */
type IsSet = (...paths: readonly string[]) => boolean

/** These are the usual values, so the user needs no note on them. */
const usualValues: Readonly<Record<string, number>> = {
  saveEverySteps: 2,
  'limits.inlineBytes': defaultWireLimits.inlineLimit,
}

/** These have a counterpart that differs in name or values. */
const translated = /^(?:task\.(?:data|split)|model)$/

/** A scenario without a script does not take these over, because its stored results are found by its settings. */
const forScripts = /^(?:config|training\.scriptMomentum)$/

/**
 * @param scenario the unchecked scenario, whose field `swarm` is a path relative to `scenarioPath`
 * @throws SCENARIO_BAD_VALUE, SCENARIO_CANNOT_SIMULATE, DAEMON_EMPTY_SWARM_FILE, SWARM_*
 */
export async function readScenarioSwarm(scenario: Section, scenarioPath: string): Promise<ScenarioSwarm> {
  const { swarm: path, arms } = scenario
  if (typeof path !== 'string' || path === '') {
    const [value, allowed] = [JSON.stringify(path), 'the path of one swarm file']
    throw scenarioError({ code: 'SCENARIO_BAD_VALUE', field: 'swarm', value, allowed })
  }
  const ofFile = await readNamedSwarm(path, scenarioPath)
  const listedArms: unknown[] = Array.isArray(arms) ? arms : [{}]
  const hasScript = [scenario, ...listedArms].some((part) => valueAt(part, ['trainer']) !== undefined)
  const swarm = hasScript ? withScriptDefaults(ofFile) : ofFile
  const isSet: IsSet = (...fields) =>
    listedArms.every((arm) =>
      fields.some((field) => [scenario, arm].some((part) => valueAt(part, field.split('.')) !== undefined)),
    )
  const standIn = [swarm.settings, scenario, ...listedArms].every(allowsQuadratic) ? 'quadratic' : 'mnist'
  const { shared, others } = sortSettings(swarm, hasScript)
  const unsupported = others.find((field) => !withoutEffect.test(field))
  const obstacle = unsupported
    ? { what: `its setting ${unsupported}`, remedy: 'Remove it from a copy of that file.' }
    : findObstacle(swarm, isSet, standIn)
  if (obstacle !== undefined) throw scenarioError({ code: 'SCENARIO_CANNOT_SIMULATE', path, ...obstacle })
  // The scenario's own values get their warning under the table.
  const unused = hasScript ? idleScriptSettings(swarm).filter((field) => !isSet(field)) : []
  const notes = [
    ...(hasOwnLearner(swarm) && !isSet('trainer')
      ? [
          "the script does not run without the field trainer; the scenario's task, model and training stand in for it",
        ]
      : []),
    ...(others.length > 0 ? [`the simulation ignores these settings: ${others.join(', ')}`] : []),
    ...(unused.length > 0
      ? [
          `these settings have no effect, because a script has its own data, model and optimiser: ${unused.join(', ')}`,
        ]
      : []),
  ]
  return {
    swarmPath: path,
    defaults: {
      ...mergeSections(shared, translateTask(swarm, isSet)),
      ...(isPlain(swarm.filled?.written) && { defaults: 'plain' }),
    },
    notes: notes.map((note) => `${path}: ${note}`),
  }
}

/** Reads the swarm file of a scenario. Every error says which of the two files is wrong. */
async function readNamedSwarm(path: string, scenarioPath: string): Promise<ResolvedSwarm> {
  try {
    const swarm = await readSwarmFile(resolve(dirname(scenarioPath), path))
    if (swarm.isFileEmpty) throw daemonError({ code: 'DAEMON_EMPTY_SWARM_FILE' })
    return swarm
  } catch (error) {
    if (!isCodedError(error) || error.code === 'SWARM_UNREADABLE') throw error
    const place = `In ${printable(path)}, the swarm file of ${printable(scenarioPath)}`
    throw reworded(error, (sentence) => `${place}: ${sentence}`)
  }
}

/** Returns the error of an invalid YAML scenario. If the file is a swarm file, the message says so instead. */
export function explainIfSwarmFile(error: unknown, path: string, text: string): unknown {
  if (!isCodedError(error) || !isSwarmFile(text)) return error
  return reworded(
    error,
    () =>
      `${printable(path)} is a swarm file, not a scenario. Write a file scenario.yaml beside it, with the lines "name: trial" and "swarm: ${printable(basename(path))}", and give that file instead.`,
  )
}

/** Whether `text` is a valid swarm file, with a top-level key that scenarios lack. */
function isSwarmFile(text: string): boolean {
  try {
    parseSwarmFile(text)
  } catch {
    return false
  }
  const fields = new Set(['name', ...scenarioRows().map(({ path }) => path)])
  return Object.keys(parseSettingsYaml(text) ?? {}).some((key) => !fields.has(key))
}

/** The quadratic task has no records to keep private, and no optimiser but SGD without momentum. */
function allowsQuadratic(settings: unknown): boolean {
  const optimiser = (name: string) => valueAt(settings, ['training', 'optimiser', name])
  const isPlainSgd = (optimiser('kind') ?? 'sgd') === 'sgd' && !optimiser('momentum')
  return isPlainSgd && valueAt(settings, ['privacy']) === undefined
}

/** Returns the settings that scenarios have too, and the paths of the others that differ from their defaults. */
function sortSettings(
  { settings }: ResolvedSwarm,
  hasScript: boolean,
): { shared: Section; others: string[] } {
  const fields = new Set(scenarioRows().map(({ path }) => path))
  let shared: Section = {}
  const others: string[] = []
  for (const { path, allowed, fallback } of settingRows()) {
    const names = path.split('.')
    const value = valueAt(settings, names)
    if (allowed === undefined || value === undefined || translated.test(path)) continue
    if (value === usualValues[path]) continue
    if (fields.has(path) && (hasScript || !forScripts.test(path)))
      shared = mergeSections(shared, sectionWith(names, value))
    else if (path !== 'training.scriptMomentum' && !isDeepStrictEqual(value, fallback)) others.push(path)
  }
  return { shared, others }
}

function sectionWith([name = '', ...inner]: readonly string[], value: unknown): Section {
  return { [name]: inner.length === 0 ? value : sectionWith(inner, value) }
}

function hasOwnLearner({ isForScript, modelKind }: ResolvedSwarm): boolean {
  return isForScript === true || modelKind === 'own'
}

/** Returns a part of the swarm that the scenario must replace, and does not. */
function findObstacle(
  swarm: ResolvedSwarm,
  isSet: IsSet,
  standIn: string,
): { what: string; remedy: string } | undefined {
  const { task, agreement, training } = swarm.settings
  const hasData = isSet('task.data', 'task.datasets', 'trainer')
  if (hasOwnLearner(swarm) && !hasData)
    return {
      what: "the members' script",
      remedy: `Name it in the scenario, as in trainer: ${exampleTrainer()}, or give a stand-in, such as task: { data: ${standIn} }.`,
    }
  if (hasOwnLearner(swarm) && training.scriptMomentum && !isSet('training.momentum', 'trainer'))
    return {
      what: 'its setting training.scriptMomentum',
      remedy: 'Set training.momentum in the scenario instead.',
    }
  if (task.data === 'own' && swarm.dataset === undefined && !hasData)
    return {
      what: "the members' own data",
      remedy: 'Name the data in the scenario, with task.data or task.datasets.',
    }
  if (task.split === 'own' && !hasData && !isSet('task.split'))
    return {
      what: 'task.split: own without a data set for each member',
      remedy: 'Set task.datasets or task.split in the scenario.',
    }
  if (isOwnRuleSetting(agreement.rule) && !isSet('agreement.rule'))
    return {
      what: 'its rule, of which it has only the digest',
      remedy: "Name the rule's file in the scenario, as in agreement: { rule: ./rule.ts }.",
    }
  return undefined
}

/** The data sets of a scenario replace the swarm's data and their split. */
function translateTask({ settings: { task, model }, dataset }: ResolvedSwarm, isSet: IsSet): Section {
  const shares = {
    ...(dataset && { data: dataset }),
    ...(task.split === 'dirichlet' && { split: task.split }),
  }
  return {
    task: isSet('task.datasets') ? {} : shares,
    ...(typeof model === 'string' && { model }),
  }
}
