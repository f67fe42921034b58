/** Pools the sites' reports. Daemons, the simulator and `medoid status` all use this. Training never does. */
import { classScoresOf, type NamedReport, type PoolingOptions } from './class-scores.ts'
import { isRangeExact } from './leave-out.ts'
import type { ClassScores, Estimate, Interval, Omission, PooledScores } from './pooled-scores.ts'
import { areCases, isComplete, lacksCalibration, type SiteScores, sizesOf, totalOf } from './site-scores.ts'

export const defaultThreshold = 0.5

export interface ScoredSite {
  readonly name: string
  readonly isSelf?: boolean | undefined
  readonly evaluatesOnly?: boolean | undefined
  /** A checked report, or the reason why there is none. */
  readonly report: SiteScores | Omission
}

export const bySiteName = (a: Pick<ScoredSite, 'name'>, b: Pick<ScoredSite, 'name'>): number =>
  a.name.localeCompare(b.name, 'en', { numeric: true })

/** Returns the results of the training sites, and then of those that only evaluate. A kind without reports has none. */
export function poolScores(
  sites: readonly ScoredSite[],
  f: number,
  threshold = defaultThreshold,
): PooledScores[] {
  const sorted = sites.toSorted(bySiteName)
  return [false, true].flatMap((evaluatesOnly) => {
    const cohort = sorted.filter((site) => (site.evaluatesOnly ?? false) === evaluatesOnly)
    if (cohort.every(({ report }) => report === 'no-report')) return []
    return withSixDigits({ evaluatesOnly, ...poolCohort(cohort, { f, threshold }) })
  })
}

function poolCohort(
  cohort: readonly ScoredSite[],
  options: PoolingOptions,
): Omit<PooledScores, 'evaluatesOnly'> {
  const { pooled, leftOut } = selectReports(cohort, options.f)
  const withholding = leftOut.filter(
    ({ reason }) => reason === 'few-cases' || reason === 'other-scale',
  ).length
  const classes = (pooled[0]?.report.classes ?? []).map((_, label) =>
    classScoresOf(pooled, label, { ...options, offering: pooled.length + withholding }),
  )
  const reports = pooled.map(({ report }) => report)
  const incomplete = pooled.filter(({ report }) => !isComplete(report)).map(({ name }) => name)
  const needs = reports.map(lacksCalibration)
  return {
    source: reports.length > 0 && reports.every(areCases) ? 'cases' : 'groups',
    sites: pooled.map(({ name }) => name),
    cases: reports.reduce((sum, report) => sum + totalOf(report), 0),
    incomplete,
    needsCalibration: needs.includes(true) || (needs.includes(undefined) ? null : false),
    leftOut,
    ...options,
    isRangeExact: isRangeExact(pooled.length, options.f),
    classes,
    macroAuc: macroAucOf(classes, incomplete.length + withholding > 0),
  }
}

function selectReports(
  cohort: readonly ScoredSite[],
  f: number,
): { pooled: NamedReport[]; leftOut: PooledScores['leftOut'] } {
  const classes = commonValue(cohort, f, classesOf)
  const scale = commonValue(cohort, f, ({ guessedScale }) => guessedScale)
  const pooled: NamedReport[] = []
  const leftOut: PooledScores['leftOut'] = []
  // Sites that share one test set would count each case several times, and narrow the intervals.
  const seen = new Map<string, string>()
  for (const { name, report } of cohort) {
    if (typeof report === 'string') {
      leftOut.push({ name, reason: report })
      continue
    }
    const content = areCases(report) ? `${report.labels} ${report.logOdds}` : JSON.stringify(report.groups)
    const sameAs = seen.get(content)
    if (classesOf(report) !== classes) leftOut.push({ name, reason: 'other-classes' })
    else if (report.guessedScale && report.guessedScale !== scale)
      leftOut.push({ name, reason: 'other-scale' })
    else if (!hasUsableCases(report)) leftOut.push({ name, reason: 'few-cases' })
    else if (sameAs !== undefined) leftOut.push({ name, reason: 'duplicate', sameAs })
    else {
      seen.set(content, name)
      pooled.push({ name, report })
    }
  }
  return { pooled, leftOut }
}

/** If a site withholds all classes but one, that class has no other to be compared with. */
function hasUsableCases(report: SiteScores): boolean {
  return sizesOf(report).filter(Boolean).length >= (isComplete(report) ? 1 : 2)
}

const classesOf = ({ classes }: SiteScores): string => JSON.stringify(classes)

/** Returns the most frequent value. If only f sites have it, those may all lie, and this site's own value counts. */
function commonValue(
  cohort: readonly ScoredSite[],
  f: number,
  read: (report: SiteScores) => string | undefined,
): string | undefined {
  const stated = cohort.flatMap(({ report, isSelf }) => {
    const value = typeof report === 'string' ? undefined : read(report)
    return value === undefined ? [] : { value, isSelf }
  })
  const [commonest = []] = [...Map.groupBy(stated, ({ value }) => value).values()].sort(
    (a, b) => b.length - a.length,
  )
  const own = commonest.length > f ? undefined : stated.find(({ isSelf }) => isSelf)
  return (own ?? commonest[0])?.value
}

function macroAucOf(classes: readonly ClassScores[], isAnyWithheld: boolean): PooledScores['macroAuc'] {
  const aucs = classes.flatMap(({ auc }) => auc ?? [])
  if (classes.length < 3 || aucs.length === 0 || (isAnyWithheld && aucs.length < classes.length)) return null
  const meanOf = (pick: (auc: Estimate) => number) =>
    aucs.reduce((sum, auc) => sum + pick(auc), 0) / aucs.length
  const endsOf = (key: 'grouping' | 'range'): Interval => [
    meanOf((auc) => auc[key][0]),
    meanOf((auc) => auc[key][1]),
  ]
  return { value: meanOf(({ value }) => value), grouping: endsOf('grouping'), range: endsOf('range') }
}

/**
 * Keeps the status short. Rounding keeps the order, so a range still contains each figure that it contained. Thresholds
 * stay whole, because those of a confident model differ from 1 only in their last digits.
 */
function withSixDigits(results: PooledScores): PooledScores {
  const round = (key: string, value: unknown) =>
    key !== 'threshold' && typeof value === 'number' && !Number.isInteger(value)
      ? Number(value.toPrecision(6))
      : value
  return JSON.parse(JSON.stringify(results, round))
}
