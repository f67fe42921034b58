/** Expands list-valued settings into every combination of their values. */
import { scenarioError } from '../errors.ts'
import { isAttack, isRule } from './scenario-schema.ts'

/** A mapping of settings, not yet checked. */
export type Section = Readonly<Record<string, unknown>>

/**
 * Settings for which a list is a single value, such as `data.classes: [cat, dog]`, rather than alternatives to try. An
 * empty list is valid for these settings.
 */
const plainLists = new Set([
  'network.partitions',
  'slow',
  'crashes',
  'task.datasets',
  'task.sizes',
  'evaluation.sites',
  'data.classes',
  'data.inputs',
  'data.categories',
  'training.train',
  'training.freeze',
  'lookupTables',
])

/** A list in a scenario normally creates one arm for each of its values. The settings in this set are exceptions. */
const lists = new Set(['seed', ...plainLists])

/** Settings whose value is a list too, but for which a list of lists names alternatives. */
const sweepableLists = /^data\.(?:exact$|(?:merge|scales|levels)\.)/

/** Whether a value is a section: an object that holds settings. False for arrays, rule objects and attack objects. */
export function isSection(value: unknown): value is Section {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return false
  return !isRule(value) && !isAttack(value)
}

/**
 * Returns the settings of `below`, overridden by the settings of `above`. Sections are merged; all other values are
 * replaced.
 */
export function mergeSections(below: Section, above: Section): Section {
  const overlaid = Object.entries(above).map(([name, value]) => {
    const under = Object.hasOwn(below, name) ? below[name] : undefined
    return [name, isSection(under) && isSection(value) ? mergeSections(under, value) : value] as const
  })
  return Object.fromEntries([...Object.entries(below), ...overlaid])
}

/**
 * Expands settings that hold lists into all combinations with one value from each list. The last list varies fastest.
 *
 * @throws SCENARIO_BAD_VALUE for an empty list
 */
export function expandCombinations(settings: Section, prefix = ''): Section[] {
  return Object.entries(settings).reduce<Section[]>(
    (combinations, [name, value]) => {
      const values = valuesOf(prefix + name, value)
      return combinations.flatMap((combination) => values.map((one) => ({ ...combination, [name]: one })))
    },
    [{}],
  )
}

/** Counts what `expandCombinations` would return, without building it. */
export function countCombinations(settings: Section, prefix = ''): number {
  return Object.entries(settings).reduce((count, [name, value]) => {
    const path = prefix + name
    return count * (isSection(value) ? countCombinations(value, `${path}.`) : valuesOf(path, value).length)
  }, 1)
}

function valuesOf(path: string, value: unknown): readonly unknown[] {
  if (isSection(value)) return expandCombinations(value, `${path}.`)
  if (!Array.isArray(value)) return [value]
  if (sweepableLists.test(path) && !value.some(Array.isArray)) return [value]
  if (value.length === 0 && !plainLists.has(path)) {
    const allowed = 'one value or a list of them'
    throw scenarioError({ code: 'SCENARIO_BAD_VALUE', field: path, value: '[]', allowed })
  }
  return lists.has(path) ? [value] : value
}
