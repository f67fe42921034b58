/** Makes a site's report from its cases. docs/guides/privacy.md#grouped-scores says what the report reveals. */
import type { ScoredCases } from '../../data/cases.ts'
import { divideCases, meanAndDeviationOf } from './divide-cases.ts'
import {
  compress,
  maxClassNameLength,
  maxGroupsOfClass,
  maxScore,
  maxScoredClasses,
  type ScoreMoments,
  type ScoreReport,
  Side,
  scoreColumns,
  scoreDecimals,
} from './score-report.ts'
import { calibratedCases, type SingleCases } from './single-cases.ts'

/** The options of the evaluation. A calibration would raise the pooled AUC by the sites' class frequencies. */
export const casesForGroups = { keepsCases: true, calibratesCases: false } as const

export function canGroup(cases: ScoredCases | undefined): cases is ScoredCases {
  return cases !== undefined && cases.classes.length >= 2 && cases.classes.length <= maxScoredClasses
}

/** Divides each class's cases into groups of at least `minCount` cases with similar scores. */
export function groupScores(cases: SingleCases, minCount: number): ScoreReport {
  const { classes, labels, offsets, guessedScale } = cases
  const least = Math.max(1, minCount)
  const scores = logOddsByClass(cases)

  const byClass = Map.groupBy(labels.keys(), (index) => labels[index])
  const sizes = sizesToPublish(
    classes.map((_, label) => byClass.get(label)?.length ?? 0),
    least,
  )
  const isComplete = sumOf(sizes) === labels.length
  // These describe the very same groups, so no difference between the two kinds of scores describes fewer cases.
  const calibrated = isComplete && mayRevealOffsets(cases, least) && logOddsByClass(calibratedCases(cases))
  const groups = sizes.map((size, label) => {
    const own = scores[label] as LogOddsOf
    const sorted = (byClass.get(label) ?? []).sort((a, b) => own(a) - own(b))
    const others = classes.length === 2 ? [] : scores.toSpliced(label, 1)
    const axes = [own, ...others].map((logOddsOf) => (index: number) => clipped(logOddsOf(index)))
    const parts = divideCases(thinned(sorted, size), maxGroupsOfClass(classes.length), { least, axes })
    return parts.map((indices) => ({
      count: indices.length,
      ...momentsOf(scores, indices),
      sides: scores.map((logOddsOf) => sideOf(indices.map(logOddsOf))).join(''),
      ...(calibrated && { calibrated: momentsOf(calibrated, indices) }),
    }))
  })
  return {
    classes: classes.map((name) => name.slice(0, maxClassNameLength)),
    groups,
    isComplete,
    needsCalibration: offsets !== undefined,
    ...(guessedScale && { guessedScale }),
  }
}

/** Scores with and without the calibration give away the number of training samples of each class. */
function mayRevealOffsets({ trainedSizes }: SingleCases, least: number): boolean {
  return trainedSizes?.every((size) => size === 0 || size >= least) ?? false
}

type LogOddsOf = (index: number) => number

const logOddsByClass = (cases: SingleCases): LogOddsOf[] =>
  cases.classes.map((_, label) => logOddsOfClass(cases, label))

function logOddsOfClass({ classes, logOdds }: SingleCases, label: number): LogOddsOf {
  if (classes.length === 2 && label === 0) return (index) => -Number(logOdds[2 * index + 1])
  return (index) => Number(logOdds[index * classes.length + label])
}

const clipped = (logOdds: number): number => Math.max(-maxScore, Math.min(maxScore, compress(logOdds)))

function momentsOf(scores: readonly LogOddsOf[], indices: readonly number[]): ScoreMoments {
  const moments = scoreColumns(scores.length).map((column) => {
    const values = indices.map(scores[column] as LogOddsOf)
    const { mean, deviation } = meanAndDeviationOf(values.map(clipped))
    const isTied = values.every((value) => value === values[0])
    return { mean, deviation: isTied ? 0 : Math.max(deviation, 10 ** -scoreDecimals) }
  })
  return {
    means: moments.map(({ mean }) => rounded(mean)),
    deviations: moments.map(({ deviation }) => rounded(deviation)),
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
