/** The settings of `medoid init`, for scenarios. Every simulated figure of the defaults comes through here. */

import { withRamps } from '../../model/built-in/table-text.ts'
import type { Config } from '../../settings/config.ts'
import type { ResolvedSwarm } from '../../swarm-file/resolve-swarm.ts'
import { formatScriptSwarmFile } from '../../swarm-file/script-swarm-file.ts'
import { parseSwarmFile } from '../../swarm-file/swarm-file.ts'
import type { SwarmSettings } from '../../swarm-file/swarm-schema.ts'
import { valueAt } from '../../util/settings-table.ts'
import { type LearnRule, learnRules } from '../shared/choices.ts'
import { commandError } from '../shared/errors.ts'
import { applyAssignments } from '../shared/options.ts'
import { declinedRamps, defaultRamps, wantsRamps } from './defaults/ramps-default.ts'
import { newSwarm, withFlagDefaults } from './init.ts'
import { reportUnsimulated, warnOfIgnored } from './unsimulated-settings.ts'

/** The settings that decide what a swarm learns. A scenario has the same fields. */
export interface InitSettings
  extends Pick<SwarmSettings, 'edition' | 'n' | 'f' | 'data' | 'agreement' | 'lookupTables'> {
  readonly model: string
  readonly training: Omit<SwarmSettings['training'], 'scriptMomentum'>
  readonly privacy?: NonNullable<SwarmSettings['privacy']>
  readonly seed?: number
  readonly task?: { readonly data?: string; readonly split?: 'iid' | 'dirichlet'; readonly alpha?: number }
  readonly evaluation?: Partial<SwarmSettings['evaluation']>
  readonly config?: NonNullable<SwarmSettings['config']>
}

/** Also says how the members wait for each other. */
export interface InitScenario extends InitSettings, Pick<SwarmSettings, 'synchrony'> {}

/** The options of `medoid init` with the same names. */
export interface InitOptions {
  readonly learn?: LearnRule | undefined
  /** The scenario must then name the script in its field `trainer`. */
  readonly script?: boolean | undefined
  readonly records?: number | undefined
}

/**
 * Returns what `medoid init` writes, in the form of a scenario.
 *
 *     defineScenario({ name: 'mine', ...initScenario(['n=7'], { learn: 'mda' }), attack: ['none', 'alie'] })
 *
 * The result has `seed`, `task`, `agreement.boundedTraffic` and `synchrony.timetable` only if `set` names them. A field that you write after it replaces a whole section,
 * so extend one as in `task: { ...fields.task, data: 'table.csv' }`.
 *
 * The model `table` has ramps only if `set` names them, as in `model=table:ramps=24`, because they would hide the stored
 * results of sweeps. A warning says where `medoid init` would add them, and `ramps=0` declines them.
 *
 * @param set the values of `--set`. Data other than MNIST need `task.data=own`, and a private swarm `privacy.epsilon`
 * @throws SWARM_*, and COMMAND_BAD_OPTION for a setting that changes rounds but cannot be simulated
 */
export function initScenario(set: readonly string[] = [], flags: InitOptions = {}): InitScenario {
  if (typeof flags !== 'object')
    throw badOption('The second argument of initScenario', `${flags}`, 'an object, such as { records: 5000 }')

  const swarm = writtenSwarm(set, flags)
  const { settings, modelKind } = swarm
  const { edition, n, f, model, data, agreement, privacy, lookupTables, seed, evaluation } = settings
  const { scriptMomentum: _, ...training } = settings.training
  const stated = applyAssignments(set)
  // These defaults are for the restarts and downloads of daemons. They would hide the stored results of sweeps.
  const { timetable, ...synchrony } = settings.synchrony
  const { boundedTraffic, ...unbounded } = agreement

  // The demo's models have no tables, and a further field would hide their sweeps' stored results.
  const mayHaveTables = modelKind !== 'reference'
  const fields = {
    ...(edition && { edition }),
    n,
    f,
    model: `${model}`,
    data,
    training,
    agreement: valueAt(stated, ['agreement', 'boundedTraffic']) === undefined ? unbounded : agreement,
    synchrony: valueAt(stated, ['synchrony', 'timetable']) === undefined ? synchrony : settings.synchrony,
    ...(privacy && { privacy }),
    ...((mayHaveTables || 'lookupTables' in stated) && { lookupTables }),
    ...('seed' in stated && { seed }),
    ...('evaluation' in stated && { evaluation }),
    ...taskField(swarm, stated),
    ...(flags.script && scriptFields(settings)),
  }
  reportUnsimulated(stated, settings, fields)
  return fields
}

const badOption = (option: string, value: string, allowed: string): Error =>
  commandError({ code: 'COMMAND_BAD_OPTION', option, value, allowed })

/** Returns the swarm as a founder would read it from the file of `medoid init`. */
function writtenSwarm(
  set: readonly string[],
  { learn, script = false, records, ...others }: InitOptions,
): ResolvedSwarm {
  const [unknown] = Object.keys(others)
  if (unknown !== undefined) throw badOption('An option of initScenario', unknown, 'learn, script or records')
  if (learn !== undefined && !learnRules.includes(learn))
    throw badOption('learn', `${learn}`, learnRules.join(' or '))

  const assignments = withFlagDefaults(set, { learn, script })
  const swarm = newSwarm(assignments, records)
  if (!script) {
    if (wantsRamps(swarm.settings)) warnOfMissingRamps(`${swarm.settings.model}`)
    return newSwarm([...assignments, ...declinedRamps(swarm.settings)], records)
  }

  // A script's file leaves out what `init` has chosen for a built-in model.
  const paths = set.map((text) => text.split('=', 1)[0] ?? '')
  return { ...swarm, settings: parseSwarmFile(formatScriptSwarmFile(swarm.settings, paths)).settings }
}

function warnOfMissingRamps(model: string): void {
  process.emitWarning(
    `The scenario has the model ${model}, so that stored results stay valid, but medoid init writes ${withRamps(model, defaultRamps)}. Name that model, or silence this with ramps=0.`,
  )
}

function taskField({ settings, dataset }: ResolvedSwarm, stated: object): Pick<InitSettings, 'task'> {
  const { data, split, alpha } = settings.task
  const task = {
    ...(dataset && { data: dataset }),
    ...((split === 'iid' || split === 'dirichlet') && { split }),
    ...(valueAt(stated, ['task', 'alpha']) !== undefined && { alpha }),
  }
  if (Object.keys(task).length === 0) return {}
  // If this section replaces the one with the user's path, the run must fail and not fall back to MNIST.
  return { task: { ...(data === 'own' && { data }), ...task } }
}

function scriptFields({ training, evaluation, lookupTables, config }: SwarmSettings) {
  return {
    training,
    evaluation,
    ...(lookupTables && { lookupTables }),
    ...(config && { config: withoutSweeps(config) }),
  }
}

/** A scenario takes a list for a sweep, so a list must become a sweep of one value. */
function withoutSweeps(config: Config) {
  const entries = Object.entries(config).map(([key, value]) => [key, Array.isArray(value) ? [value] : value])
  return Object.fromEntries(entries)
}

/**
 * Like `initScenario`, but without the section `synchrony`. The scenario keeps its own, by default a fixed deadline of a
 * second. Stored sweeps are found by their settings, so this result must not gain a field that `set` does not name.
 *
 * @param set the values of `--set`
 * @throws as `initScenario`
 */
export function initSettings(set: readonly string[] = [], options: InitOptions = {}): InitSettings {
  const { synchrony: _, ...settings } = initScenario(set, options)
  const stated = applyAssignments(set)
  if ('synchrony' in stated) warnOfIgnored('synchrony', 'only initScenario returns it')

  const { sparseColumns, ...agreement } = settings.agreement
  const isNamed = valueAt(stated, ['agreement', 'sparseColumns']) !== undefined
  return isNamed ? settings : { ...settings, agreement }
}
