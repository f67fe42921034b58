/** Makes a site's report from its cases. docs/guides/privacy.md#grouped-scores says what the report reveals. */
import type { ScoredCases } from '../data/cases.ts'
import { divideCases, meanAndDeviationOf } from './divide-cases.ts'
import {
  compress,
  maxClassNameLength,
  maxGroupsOfClass,
  maxScore,
  maxScoredClasses,
  type ScoreGroup,
  type ScoreReport,
  Side,
  scoreColumns,
  scoreDecimals,
} from './score-report.ts'

/** The options of the evaluation. A calibration would reveal the site's class frequencies, and raise the pooled AUC by them. */
export const casesForGroups = { keepsCases: true, calibratesCases: false } as const

export function canGroup(cases: ScoredCases | undefined): cases is ScoredCases {
  return cases !== undefined && cases.classes.length >= 2 && cases.classes.length <= maxScoredClasses
}

/** Divides each class's cases into groups of at least `minCount` cases with similar scores. */
export function groupScores(cases: ScoredCases, minCount: number): ScoreReport {
  const { classes, labels, offsets, guessedScale } = cases
  const least = Math.max(1, minCount)
  const scores = classes.map((_, label) => logOddsOfClass(cases, label))

  const byClass = Map.groupBy(labels.keys(), (index) => labels[index])
  const sizes = sizesToPublish(
    classes.map((_, label) => byClass.get(label)?.length ?? 0),
    least,
  )
  const groups = sizes.map((size, label) => {
    const own = scores[label] as LogOddsOf
    const sorted = (byClass.get(label) ?? []).sort((a, b) => own(a) - own(b))
    const others = classes.length === 2 ? [] : scores.toSpliced(label, 1)
    const axes = [own, ...others].map((logOddsOf) => (index: number) => clipped(logOddsOf(index)))
    const parts = divideCases(thinned(sorted, size), maxGroupsOfClass(classes.length), { least, axes })
    return parts.map((indices) => describeGroup(scores.map((logOddsOf) => indices.map(logOddsOf))))
  })
  return {
    classes: classes.map((name) => name.slice(0, maxClassNameLength)),
    groups,
    isComplete: sumOf(sizes) === labels.length,
    needsCalibration: offsets !== undefined,
    ...(guessedScale && { guessedScale }),
  }
}

type LogOddsOf = (index: number) => number

function logOddsOfClass({ classes, logOdds }: ScoredCases, label: number): LogOddsOf {
  if (classes.length === 2 && label === 0) return (index) => -Number(logOdds[2 * index + 1])
  return (index) => Number(logOdds[index * classes.length + label])
}

const clipped = (logOdds: number): number => Math.max(-maxScore, Math.min(maxScore, compress(logOdds)))

/** @param logOdds for each class, its log-odds at the group's cases */
function describeGroup(logOdds: readonly (readonly number[])[]): ScoreGroup {
  const moments = scoreColumns(logOdds.length).map((column) => {
    const values = logOdds[column] ?? []
    const { mean, deviation } = meanAndDeviationOf(values.map(clipped))
    const isTied = values.every((value) => value === values[0])
    return { mean, deviation: isTied ? 0 : Math.max(deviation, 10 ** -scoreDecimals) }
  })
  return {
    count: logOdds[0]?.length ?? 0,
    means: moments.map(({ mean }) => rounded(mean)),
    deviations: moments.map(({ deviation }) => rounded(deviation)),
    sides: logOdds.map(sideOf).join(''),
  }
}

function sideOf(logOdds: readonly number[]): string {
  if (logOdds.every((value) => value >= 0)) return Side.above
  return logOdds.every((value) => value < 0) ? Side.below : Side.both
}

/**
 * Returns how many cases of each class are published. Members may know the site's total from its metrics, so the
 * withheld cases must be none or at least `least` too. Cases of the largest classes fill them up. A single class
 * that remains would be in no figure, so it is withheld too.
 */
function sizesToPublish(sizes: readonly number[], least: number): number[] {
  const published = sizes.map((size) => (size < least ? 0 : size))
  for (let withheld = sumOf(sizes) - sumOf(published); withheld > 0 && withheld < least; withheld++) {
    const largest = Math.max(...published)
    const label = published.indexOf(largest)
    published[label] = largest <= least ? 0 : largest - 1
    if (largest <= least) break
  }
  const isUseful = sumOf(published) === sumOf(sizes) || published.filter(Boolean).length >= 2
  return isUseful ? published : sizes.map(() => 0)
}

/** Keeps `size` items, evenly spread over the sorted list, so that the distribution of the scores stays. */
function thinned(sorted: readonly number[], size: number): number[] {
  return Array.from({ length: size }, (_, i) => sorted[Math.floor(((i + 0.5) * sorted.length) / size)] ?? 0)
}

const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0)

/** Adding 0 turns -0 into the 0 that the other members read from JSON. */
const rounded = (value: number): number => Number(value.toFixed(scoreDecimals)) + 0
