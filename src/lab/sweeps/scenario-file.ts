/** Reads scenario files: YAML, or a TypeScript or JavaScript module that exports a scenario. */
import { readFile } from 'node:fs/promises'
import { reasonOf } from '../../util/coded-error.ts'
import { importModule, isModulePath, isReadAsCommonJs } from '../../util/module-file.ts'
import { parseYaml } from '../../util/settings-yaml.ts'
import { scenarioError } from '../errors.ts'
import { checkScenario, type Scenario } from '../scenarios/scenario.ts'
import { isSection } from '../scenarios/sweep.ts'
import { withScripts } from '../scenarios/with-scripts.ts'

export interface ScenarioFile {
  readonly path: string
  /** The text of the file, followed by the texts of the scripts that the scenario names. */
  readonly source: string
  /** The paths of those scripts. */
  readonly scripts?: readonly string[]
  readonly scenario: Scenario
  /** The swarm file that the scenario names, as it is written there. */
  readonly swarmPath?: string
  /** Sentences about the parts of the scenario's swarm file that the simulation leaves out. */
  readonly notes?: readonly string[]
}

/**
 * Reads and checks a scenario, from a YAML file or from a TypeScript or JavaScript module.
 *
 * @throws SCENARIO_UNREADABLE, SCENARIO_NOT_YAML, SCENARIO_NONE_IN_MODULE, the errors of `checkScenario`,
 *   `readScenarioSwarm` and `readScriptFile`, and any error that importing the module throws
 */
export async function readScenarioFile(path: string): Promise<ScenarioFile> {
  const source = await readFile(path, 'utf8').catch((cause: Error) => {
    throw scenarioError({ code: 'SCENARIO_UNREADABLE', path, reason: cause.message }, { cause })
  })
  const isModule = isModulePath(path)
  const described = isModule ? await exported(path) : parseScenarioYaml(source)
  if (isModule && isDefined(described)) return { path, source, scenario: described }
  return resolveScenario(described, path, source)
}

/** Loads the files that an unchecked scenario names, relative to `path`, and checks it. */
export async function resolveScenario(
  described: unknown,
  path: string,
  source: string,
): Promise<ScenarioFile> {
  const { scenario, sources, scripts } = await withScripts(described, path)
  const file = { path, scripts, source: [source, ...sources].join('\n') }
  if (!isSection(scenario) || scenario.swarm === undefined) {
    try {
      return { ...file, scenario: checkScenario(scenario) }
    } catch (error) {
      if (isModulePath(path)) throw error
      const { explainIfSwarmFile } = await import('./scenario-swarm.ts')
      throw explainIfSwarmFile(error, path, source)
    }
  }
  // Each process of a sweep reads the scenario, and most need none of the daemon's modules.
  const { readScenarioSwarm } = await import('./scenario-swarm.ts')
  const { defaults, ...swarm } = await readScenarioSwarm(scenario, path)
  const { swarm: _, ...own } = scenario
  return { ...file, scenario: checkScenario(own, defaults), ...swarm }
}

function parseScenarioYaml(source: string): unknown {
  try {
    return parseYaml(source)
  } catch (cause) {
    throw scenarioError({ code: 'SCENARIO_NOT_YAML', reason: reasonOf(cause) }, { cause })
  }
}

/**
 * Imports a module and returns its `scenario` export, or else its default export. The export may be a scenario, or
 * plain settings like those in a YAML file.
 */
async function exported(path: string): Promise<unknown> {
  const module = await importModule(path).catch((cause: unknown) => {
    if (!(cause instanceof SyntaxError && isReadAsCommonJs(cause.message))) throw cause
    throw scenarioError({ code: 'SCENARIO_UNREADABLE', path, reason: cause.message }, { cause })
  })
  const scenario = module.scenario ?? module.default
  if (isSection(scenario)) return scenario
  throw scenarioError({ code: 'SCENARIO_NONE_IN_MODULE', path })
}

/**
 * Whether `value` was returned by `defineScenario`. Such a scenario is recognised by its arms, which all have
 * `settings` and `seeds`.
 */
function isDefined(value: unknown): value is Scenario {
  if (!isSection(value) || !Array.isArray(value.arms)) return false
  return (
    value.arms.length > 0 && value.arms.every((arm) => isSection(arm) && 'settings' in arm && 'seeds' in arm)
  )
}
