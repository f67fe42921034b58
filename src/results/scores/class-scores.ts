/** Computes one class's figures against all other classes, from reports that have the same classes. */
import { wilsonInterval } from '../../util/wilson-interval.ts'
import { aucWithInterval, countOrderedPairs } from './auc.ts'
import { averagePrecisionOf } from './average-precision.ts'
import { calibrationCurve, precisionRecallCurve, rocCurve } from './curves.ts'
import {
  aucBounds,
  averagePrecisionBounds,
  type BoundedCount,
  calibrationBounds,
  countFrom,
} from './grouping-error.ts'
import { rangeOfAuc, rangeOfAveragePrecision, rangeOfMean } from './leave-out.ts'
import type { ClassScores, Estimate, Interval, PooledCalibration } from './pooled-scores.ts'
import { type CaseCounts, countCases, type ScoreLevel, scoreLevels } from './score-points.ts'
import { scoreOf } from './score-report.ts'
import { type ScoreSlice, scoreSlicesOf } from './score-slices.ts'
import { isComplete, predictedScoresOf, type SiteScores, sizesOf } from './site-scores.ts'

export interface NamedReport {
  readonly name: string
  readonly report: SiteScores
}

export interface PoolingOptions {
  /** How many sites may lie. */
  readonly f: number
  readonly threshold: number
}

interface ClassOptions extends PoolingOptions {
  /** The number of sites that have offered their scores, including those that withhold all of them. */
  readonly offering: number
}

/** How many of the cases of one kind the model gets right. */
interface Hits extends BoundedCount {
  readonly cases: number
}

interface Site extends CaseCounts {
  readonly name: string
  readonly slices: readonly ScoreSlice[]
  readonly found: Hits
  readonly cleared: Hits
}

type Figure = Omit<Estimate, 'range'>

export function classScoresOf(
  reports: readonly NamedReport[],
  label: number,
  { f, threshold, offering }: ClassOptions,
): ClassScores {
  // The other cases of a site that withholds the class would be compared only with other sites' cases of it.
  const sites = reports
    .filter(({ report }) => isComplete(report) || sizesOf(report)[label] !== 0)
    .map(({ name, report }) => siteOf(name, scoreSlicesOf(report, label), scoreOf(threshold)))
  const pooled = isEnough(sites.length, offering) ? sites : []
  const levels = scoreLevels(pooled.map(({ slices }) => slices))
  const auc = aucOf(pooled, levels)
  const precision = precisionOf(pooled, levels)

  return {
    name: reports[0]?.report.classes[label] ?? '',
    ...countCases(sites),
    auc: auc && { ...auc, range: rangeOfAuc(countOrderedPairs(levels, pooled.length), pooled, f) },
    averagePrecision: precision && { ...precision, range: rangeOfAveragePrecision(levels, pooled, f) },
    sensitivity: pooledShare(
      pooled.map(({ found }) => found),
      f,
    ),
    specificity: pooledShare(
      pooled.map(({ cleared }) => cleared),
      f,
    ),
    roc: auc ? rocCurve(levels) : [],
    precisionRecall: precision ? precisionRecallCurve(levels) : [],
    calibration: calibrationOf(reports, label, offering),
    sites: sites.map(figuresOfSite),
  }
}

/** The figure of the only site that withholds nothing would pass for that of the consortium. */
const isEnough = (covered: number, offering: number): boolean => covered >= Math.min(2, offering)

function siteOf(name: string, slices: readonly ScoreSlice[], limit: number): Site {
  const hitsAmong = (isPositive: boolean): Hits => {
    const ofKind = slices.filter((slice) => slice.isPositive === isPositive)
    const cases = ofKind.reduce((sum, { count }) => sum + count, 0)
    const { likely, least, most } = countFrom(ofKind, limit)
    if (isPositive) return { cases, likely, least, most }
    return { cases, likely: cases - likely, least: cases - most, most: cases - least }
  }
  const [found, cleared] = [hitsAmong(true), hitsAmong(false)]
  return { name, slices, positives: found.cases, negatives: cleared.cases, found, cleared }
}

function figuresOfSite(site: Site): ClassScores['sites'][number] {
  const { name, positives, negatives } = site
  const levels = scoreLevels([site.slices])
  const [auc, precision] = [aucOf([site], levels), precisionOf([site], levels)]
  const [sensitivity, specificity] = [shareOf([site.found]), shareOf([site.cleared])]
  return {
    ...{ name, positives, negatives },
    auc: auc?.value ?? null,
    averagePrecision: precision?.value ?? null,
    sensitivity: sensitivity?.value ?? null,
    specificity: specificity?.value ?? null,
    grouping: {
      auc: auc?.grouping,
      averagePrecision: precision?.grouping,
      sensitivity: sensitivity?.grouping,
      specificity: specificity?.grouping,
    },
  }
}

function aucOf(sites: readonly Site[], levels: readonly ScoreLevel[]): Figure | null {
  const { positives, negatives } = countCases(sites)
  if (positives === 0 || negatives === 0) return null

  const { value, interval } = aucWithInterval(levels)
  const [low, high] = aucBounds(
    value,
    sites.flatMap(({ slices }) => slices),
    levels,
  )
  return {
    value,
    interval: [Math.max(0, interval[0] + low - value), Math.min(1, interval[1] + high - value)],
    grouping: [low, high],
  }
}

/** The interval is that of a share among the positive cases, after Boyd, Eng and Page (ECML PKDD, 2013). */
function precisionOf(sites: readonly Site[], levels: readonly ScoreLevel[]): Figure | null {
  const { positives, negatives } = countCases(sites)
  if (positives === 0 || negatives === 0) return null

  const value = averagePrecisionOf(levels)
  const slices = sites.flatMap((site) => site.slices)
  return asShareOf(positives, value, averagePrecisionBounds(value, slices, levels))
}

function asShareOf(cases: number, value: number, [low, high]: Interval): Figure {
  return {
    value,
    interval: [wilsonInterval(low, cases)[0], wilsonInterval(high, cases)[1]],
    grouping: [low, high],
  }
}

function shareOf(sites: readonly Hits[]): Figure | null {
  const sumOf = (key: keyof Hits) => sites.reduce((sum, site) => sum + site[key], 0)
  const cases = sumOf('cases')
  if (cases === 0) return null

  return asShareOf(cases, sumOf('likely') / cases, [sumOf('least') / cases, sumOf('most') / cases])
}

function pooledShare(sites: readonly Hits[], f: number): Estimate | null {
  const share = shareOf(sites)
  const shares = sites.map((site) => ({ value: shareOf([site])?.value ?? 0, weight: site.cases }))
  return share && { ...share, range: rangeOfMean(shares, f) }
}

function calibrationOf(
  reports: readonly NamedReport[],
  label: number,
  offering: number,
): PooledCalibration | null {
  const sites = reports.flatMap(({ name, report }) => {
    const predicted = isComplete(report) ? predictedScoresOf(report) : undefined
    return predicted ? { name, slices: scoreSlicesOf(predicted, label) } : []
  })
  if (!isEnough(sites.length, offering)) return null
  const slices = sites.map((site) => site.slices)
  const curve = calibrationCurve(scoreLevels(slices))
  return { sites: sites.map(({ name }) => name), ...curve, grouping: calibrationBounds(curve, slices.flat()) }
}
