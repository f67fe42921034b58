/** The settings of `medoid init`, for scenarios. Every simulated figure of the defaults comes through here. */

import { type LearnRule, learnRules } from '../../settings/choices.ts'
import type { Config } from '../../settings/config.ts'
import { type DefaultsKey, isPlain } from '../../settings/defaults/with-defaults.ts'
import { applyAssignments } from '../../settings/init/assignments.ts'
import { newSwarm, withFlagDefaults } from '../../settings/init/new-swarm.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { commandError } from '../../util/command-errors.ts'
import { valueAt } from '../../util/settings-table.ts'
import { reportUnsimulated, warnOfIgnored } from './unsimulated-settings.ts'

/** The settings that decide what a swarm learns. A scenario has the same fields. */
export interface InitSettings
  extends Pick<SwarmSettings, 'edition' | 'n' | 'f' | 'data' | 'agreement' | 'lookupTables'>,
    DefaultsKey {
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
 * Returns the settings of `medoid init` with all defaults, in the form of a scenario.
 *
 *     defineScenario({ name: 'mine', ...initScenario(['n=7'], { learn: 'mda' }), attack: ['none', 'alie'] })
 *
 * The result has `seed` and `task` only if `set` names them. A field that you write after it replaces a whole section,
 * so extend one as in `task: { ...fields.task, data: 'table.csv' }`.
 *
 * @param set the values of `--set`. Data other than MNIST need `task.data=own`, and a private swarm `privacy.epsilon`
 * @throws SWARM_*, and COMMAND_BAD_OPTION for a setting that changes rounds but cannot be simulated
 */
export function initScenario(set: readonly string[] = [], flags: InitOptions = {}): InitScenario {
  if (typeof flags !== 'object')
    throw badOption('The second argument of initScenario', `${flags}`, 'an object, such as { records: 5000 }')

  const swarm = writtenSwarm(set, flags)
  const { settings } = swarm
  const { edition, n, f, model, data, agreement, privacy, lookupTables, seed, evaluation } = settings
  const { scriptMomentum: _, ...training } = settings.training
  const stated = applyAssignments(set)
  const fields = {
    ...(isPlain(stated) && { defaults: 'plain' as const }),
    ...(edition && { edition }),
    n,
    f,
    model: `${model}`,
    data,
    training,
    agreement,
    synchrony: settings.synchrony,
    ...(privacy && { privacy }),
    ...(lookupTables && { lookupTables }),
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

function writtenSwarm(
  set: readonly string[],
  { learn, script = false, records, ...others }: InitOptions,
): ResolvedSwarm {
  const [unknown] = Object.keys(others)
  if (unknown !== undefined) throw badOption('An option of initScenario', unknown, 'learn, script or records')
  if (learn !== undefined && !learnRules.includes(learn))
    throw badOption('learn', `${learn}`, learnRules.join(' or '))

  return newSwarm(withFlagDefaults(set, { learn, script }), records)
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

function scriptFields({ training, evaluation, config }: SwarmSettings) {
  return {
    training,
    evaluation,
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
 * second.
 *
 * @param set the values of `--set`
 * @throws as `initScenario`
 */
export function initSettings(set: readonly string[] = [], options: InitOptions = {}): InitSettings {
  const { synchrony: _, ...settings } = initScenario(set, options)
  if ('synchrony' in applyAssignments(set)) warnOfIgnored('synchrony', 'only initScenario returns it')
  return settings
}
