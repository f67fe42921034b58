/** Formats the figures of the pooled scores, and names the cases that they cover. */

import { printableName } from '../../../util/coded-error.ts'
import type { ScoredModel } from '../../scores/comparisons.ts'
import type {
  ClassScores,
  Estimate,
  Interval,
  PooledCalibration,
  PooledScores,
} from '../../scores/pooled-scores.ts'

/** Other members choose the names of classes. Long ones often differ only in their ends, as grades of a diagnosis do. */
export function classLabel(name: string): string {
  return printableName(name.length <= 43 ? name : `${name.slice(0, 24)}...${name.slice(-16)}`)
}

export const fileSuffixOf = (model: ScoredModel): string => (model === 'global' ? '' : `-${model}`)

export const threeDigits = (value: number | null | undefined): string => value?.toFixed(3) ?? '-'

export const countText = (value: number): string => value.toLocaleString('en')

export const plural = (number: number, noun: string): string =>
  `${countText(number)} ${noun}${number === 1 ? '' : 's'}`

type Figure = Pick<Estimate, 'value' | 'grouping'>

/** The grouping may move a figure this far before the tables mark it. */
export const roughFrom = 0.02

export const isRough = ({ value, grouping: [low, high] }: Figure): boolean =>
  Math.max(value - low, high - value) > roughFrom

export function figureText(figure: Figure | null): string {
  return figure === null ? '-' : `${isRough(figure) ? '~' : ''}${threeDigits(figure.value)}`
}

export function calibrationText(
  calibration: PooledCalibration | null,
  figure: 'predicted' | 'brier',
): string {
  return figureText(calibration && { value: calibration[figure], grouping: calibration.grouping[figure] })
}

export function estimateText(estimate: Estimate | null): string {
  if (estimate === null) return '-'
  return `${figureText(estimate)} (${estimate.interval.map(threeDigits).join('-')})`
}

/** Rounds outwards, so that the text is still a bound. */
export function rangeText(range: Interval | undefined): string {
  if (range === undefined) return '-'
  return `${threeDigits(Math.floor(1000 * range[0] + 1e-9) / 1000)}-${threeDigits(Math.ceil(1000 * range[1] - 1e-9) / 1000)}`
}

export const rangeTitle = (f: number): string => `without ${plural(f, 'site')}`

/** Has four significant digits of the distance from 0, or from 1. */
export function thresholdText(threshold: number): string {
  const nines = threshold < 1 ? Math.floor(-Math.log10(1 - threshold)) : 0
  return `${Number(threshold.toPrecision(4 + nines))}`
}

/** Of two classes, the rarer one is usually the outcome of interest. */
export function leadClasses({ classes }: Pick<PooledScores, 'classes'>): ClassScores[] {
  const [first, second] = classes
  if (classes.length !== 2 || first === undefined || second === undefined) return classes
  return [first.positives < second.positives ? first : second]
}

/** Such as `1,200 cases of 5 sites`. */
export function casesOfSites(cases: number, sites: readonly unknown[], evaluatesOnly = false): string {
  return `${plural(cases, 'case')} of ${plural(sites.length, evaluatesOnly ? 'evaluating site' : 'site')}`
}

export const describeCases = ({ cases, sites, evaluatesOnly }: PooledScores): string =>
  casesOfSites(cases, sites, evaluatesOnly)

export const casesOfClass = ({ positives, negatives, sites }: ClassScores, evaluatesOnly = false): string =>
  casesOfSites(positives + negatives, sites, evaluatesOnly)

/** Returns the sites that the figures of this class lack. */
export function sitesWithout({ sites, leftOut }: PooledScores, scores: ClassScores): string[] {
  const covered = new Set(scores.sites.map(({ name }) => name))
  return [...sites.filter((name) => !covered.has(name)), ...leftOut.map(({ name }) => name)]
}
