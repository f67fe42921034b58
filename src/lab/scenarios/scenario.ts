/**
 * Scenarios describe simulated swarms as data. A setting may be a list, such as `n: [7, 11]`. The scenario then has one
 * arm for each combination of the listed values (a sweep). Arms can also be written one by one, under `arms`. Every arm
 * runs once for each seed.
 */

import type { AgreementRule } from '../../agreement/rule.ts'
import type { Attack } from '../../attack/parse-attack.ts'
import { type DefaultsKey, withDefaults } from '../../settings/defaults/with-defaults.ts'
import { currentEdition, earlierEditionNotice, namesEarlierEdition } from '../../settings/edition.ts'
import type { IdleValue } from '../../settings/effects.ts'
import { firstProblem } from '../../util/settings-table.ts'
import { scenarioError } from '../errors.ts'
import { checkArm } from './check-arm.ts'
import { checkClaim, type ScenarioClaim } from './claim.ts'
import { findIdleValues } from './idle-values.ts'
import { labelArms, pathsOfDefaults } from './labels.ts'
import { numberNamesakes } from './namesakes.ts'
import { planOfArm, resolveArm } from './resolve-arm.ts'
import { measureAtSameSites } from './same-sites.ts'
import { type ArmInput, type ArmSettings, armSchema } from './scenario-schema.ts'
import { withScriptData } from './script-arm.ts'
import { countCombinations, expandCombinations, isSection, mergeSections, type Section } from './sweep.ts'

type Leaf = string | number | boolean | AgreementRule | Attack

/** Like T, but each setting, however deeply nested, can also be a list of values to try: `n: [7, 11]`. */
export type Sweepable<T> = [T] extends [Leaf]
  ? T | readonly T[]
  : T extends readonly unknown[]
    ? T
    : { readonly [K in keyof T]?: Sweepable<Exclude<T[K], undefined>> | undefined }

/** The argument of `defineScenario`, and the content of a YAML file. */
export interface ScenarioInput extends Sweepable<ArmInput & DefaultsKey> {
  /** The name in reports and pictures. */
  readonly name: string
  /** A sentence for readers of the results. */
  readonly about?: string
  /** If given, the output ends with a sentence that says whether the results support it. It is the default `about`. */
  readonly claim?: ScenarioClaim
  /**
   * Arms listed one by one. The settings of each entry override the scenario's top-level settings. An entry with lists
   * of values expands into several arms.
   */
  readonly arms?: readonly Sweepable<ArmInput & DefaultsKey>[]
}

/** A checked scenario. */
export interface Scenario {
  readonly name: string
  readonly about: string
  readonly claim?: ScenarioClaim
  readonly arms: readonly Arm[]
}

/** One combination of settings, which runs once with each seed. */
export interface Arm {
  /** The arm's position in the scenario, counted from 1. */
  readonly number: number
  /** The arm's name in the results. No other arm of the scenario has the same name. */
  readonly label: string
  readonly seeds: readonly number[]
  /** The arm's settings, with `seed` set to the first of `seeds`. */
  readonly settings: ArmSettings
  /** The values that the scenario states for this arm, although they have no effect. Absent if there is none. */
  readonly idle?: readonly IdleValue[]
}

/**
 * Maximum number of runs of a scenario. More runs probably indicate a mistake, such as sweeping over too many settings
 * at once.
 */
const maxRuns = 10_000

/**
 * Checks a scenario and returns it with defaults for all absent settings.
 *
 * @throws SCENARIO_UNKNOWN_FIELD, SCENARIO_BAD_VALUE, SCENARIO_TOO_MANY_RUNS, and SCENARIO_BAD_NAME for an invalid
 *   protocol, rule, attack or model
 */
export function defineScenario(input: ScenarioInput): Scenario {
  return checkScenario(input)
}

/**
 * Checks an untyped scenario, such as parsed YAML, and fills in defaults. Throws the errors of `defineScenario`.
 *
 * @param defaults settings that apply unless the scenario has its own. Their lists are no sweeps
 */
export function checkScenario(value: unknown, defaults: Section = {}): Scenario {
  if (!isSection(value))
    throw scenarioError({
      code: 'SCENARIO_BAD_VALUE',
      field: 'the scenario',
      value: JSON.stringify(value) ?? 'absent',
      allowed: 'a mapping of settings',
    })
  const { claim: stated, ...described } = value
  const claim = stated === undefined ? undefined : checkClaim(stated)
  const { name, about = claim ? `Claim: ${claim.text}.` : '', arms = [{}], ...common } = described
  const listedArms = listOfArms(arms)
  requireFewRuns(
    listedArms.map((arm) => mergeSections(common, arm)),
    defaults,
  )
  const combinations = listedArms.flatMap((arm, position) =>
    expandCombinations(mergeSections(common, arm)).map((combination) => ({ position, arm, combination })),
  )
  const parsed = combinations.map(({ position, arm, combination }) => {
    const { seed, ...written } = withScriptData(mergeSections(defaults, combination))
    const parseArm = (input: unknown) => parse(input, position, arm)
    const filled = withArmDefaults(written, parseArm)
    const seeds = Array.isArray(seed) ? seed : [seed]
    const repeated = seeds.map((seed) =>
      checkArm(parseArm(seed === undefined ? filled : { ...filled, seed })),
    )
    return { written, settings: repeated[0] as ArmSettings, seeds: repeated.map(({ seed }) => seed) }
  })
  if (combinations.some(({ combination }) => namesEarlierEdition(combination)))
    process.emitWarning(earlierEditionNotice)
  checkBackends(parsed.map(({ settings }) => settings))
  const distinct = numberNamesakes(parsed.map(({ settings }) => settings))
  const labels = labelArms(distinct, pathsOfDefaults(parsed.map(({ written }) => written)))
  const fair = measureAtSameSites(distinct)
  return {
    name: textOf('name', name, 64),
    about: about === '' ? '' : textOf('about', about, 1000),
    ...(claim && { claim }),
    arms: parsed.map(({ seeds }, i) => {
      const settings = fair[i] as ArmSettings
      const idle = findIdleValues(settings, combinations[i]?.combination)
      return { number: i + 1, label: labels[i] as string, settings, seeds, ...(idle.length > 0 && { idle }) }
    }),
  }
}

function withArmDefaults(written: Section, parseArm: (input: unknown) => ArmSettings): Section {
  const { input } = withDefaults<ArmSettings>(written, {
    isForScript: written.trainer !== undefined,
    resolve(input) {
      const arm = resolveArm(parseArm(input))
      return { ...arm, plan: planOfArm(arm, 1) }
    },
    refuse: (problem) => scenarioError({ code: 'SCENARIO_BAD_VALUE', ...problem }),
  })
  return input as Section
}

/** Checks that all arms have the same backend: a process runs many arms, but loads only one backend. */
function checkBackends(arms: readonly ArmSettings[]): void {
  const [first, other] = new Set(arms.map(({ backend }) => backend))
  if (other === undefined) return
  const allowed = `the same in all arms, such as ${first}`
  throw scenarioError({ code: 'SCENARIO_BAD_VALUE', field: 'backend', value: `"${other}"`, allowed })
}

function listOfArms(arms: unknown): Section[] {
  if (Array.isArray(arms) && arms.length > 0 && arms.every(isSection)) return arms
  const value = JSON.stringify(arms) ?? 'absent'
  throw scenarioError({ code: 'SCENARIO_BAD_VALUE', field: 'arms', value, allowed: 'a list of mappings' })
}

function textOf(field: string, value: unknown, maxLength: number): string {
  if (typeof value === 'string' && value.length > 0 && value.length <= maxLength) return value
  const allowed = `a text of 1 to ${maxLength} characters`
  throw scenarioError({
    code: 'SCENARIO_BAD_VALUE',
    field,
    value: JSON.stringify(value) ?? 'absent',
    allowed,
  })
}

/**
 * Checks one combination of settings and gives omitted ones their plain values. Errors give the field's path in the scenario:
 * `arms.2.training.batch` for a field in an arm, `training.batch` for a field outside `arms`.
 */
function parse(combination: unknown, position: number, arm: Section): ArmSettings {
  const { data, error } = armSchema.safeParse(combination)
  // The keys of stored results have the edition, so those of an earlier behaviour are never reused.
  if (error === undefined) return { ...data, edition: currentEdition }
  const problem = firstProblem(error, combination, armSchema)
  const isOfArm = problem.field !== '' && hasPath(arm, problem.field.split('.'))
  const field = isOfArm ? `arms.${position + 1}.${problem.field}` : problem.field
  if (problem.field === 'swarm') {
    const allowed =
      'at the top of a YAML file, or of plain fields that a module exports without defineScenario'
    throw scenarioError({ code: 'SCENARIO_BAD_VALUE', field, value: 'set here', allowed })
  }
  if (problem.kind === 'unknown field') {
    const known = field.includes('.')
      ? problem.known
      : ['name', 'about', 'swarm', 'arms', 'defaults', ...problem.known]
    throw scenarioError({ code: 'SCENARIO_UNKNOWN_FIELD', field, known })
  }
  const { value, allowed } = problem
  throw scenarioError({ code: 'SCENARIO_BAD_VALUE', field, value, allowed })
}

/**
 * Whether `value` sets the field at a path, such as `['training', 'batch']`. Also true if a parent of the field is set
 * to a list or a plain value, as in `{ training: 5 }`.
 */
function hasPath(value: unknown, [first, ...rest]: readonly string[]): boolean {
  if (first === undefined || !isSection(value)) return true
  return first in value && hasPath(value[first], rest)
}

/** A few lists can describe more runs than fit into memory. @throws SCENARIO_TOO_MANY_RUNS */
function requireFewRuns(arms: readonly Section[], defaults: Section): void {
  const runs = arms.reduce((sum, arm) => {
    const { seed } = mergeSections(defaults, arm)
    return sum + countCombinations(arm) * (Array.isArray(seed) ? seed.length : 1)
  }, 0)
  if (runs > maxRuns) throw scenarioError({ code: 'SCENARIO_TOO_MANY_RUNS', runs, most: maxRuns })
}
