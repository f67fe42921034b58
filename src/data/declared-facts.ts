/** Facts about a table that the swarm file states, so that members need not tell each other about their data. */
import type { DataSettings } from './data-settings.ts'
import { dataError } from './errors.ts'
import type { DataSummary } from './shared-facts.ts'

/** A declared scale is rough, so a scaled input is kept within this distance of 0. */
const maxScaled = 5

/** Returns the largest magnitude of a numeric input after scaling. */
export function inputBound({ scales, normalise }: DataSettings): number {
  return scales === undefined || normalise === 'none' ? Number.POSITIVE_INFINITY : maxScaled
}

const byColumn = <T>(values: Readonly<Record<string, T>> = {}) =>
  Object.entries(values).sort(([a], [b]) => (a < b ? -1 : 1))

/**
 * Returns the facts in `data.scales` and `data.levels`; undefined if the settings have neither.
 *
 * @throws DATA_BAD_FACTS
 */
export function declaredFacts(settings: DataSettings): DataSummary | undefined {
  const { kind, scales, levels, inputs, categories, target, predict, group } = settings
  if (scales === undefined && levels === undefined) return undefined
  const numbers = new Map(
    byColumn(scales).map(([column, [mean, deviation]]) => [column, { mean, deviation }]),
  )
  const terms = new Map(byColumn(levels))
  const refuse = (reason: string) => dataError({ code: 'DATA_BAD_FACTS', reason })
  const refuseAny = (columns: readonly string[], problem: string) => {
    if (columns.length > 0) throw refuse(`${JSON.stringify(columns[0])} ${problem}`)
  }
  if (kind !== 'table') throw refuse(`data.kind is ${kind}, and they are for tables`)
  const isDeclared = (column: string) => numbers.has(column) || terms.has(column)
  refuseAny(
    [...terms.keys()].filter((column) => numbers.has(column)),
    'is in both',
  )
  refuseAny(
    inputs.filter((column) => column !== target && column !== group && !isDeclared(column)),
    'is in data.inputs, but in neither',
  )
  refuseAny(
    categories.filter((column) => numbers.has(column)),
    'is in data.categories and in data.scales',
  )
  refuseAny(group !== undefined && isDeclared(group) ? [group] : [], 'is data.group, which is not an input')
  refuseAny(
    predict === 'number' && !numbers.has(target) ? [target] : [],
    'is predicted, but not in data.scales',
  )
  return { numbers, terms, words: new Map() }
}
