/** The sites of a sweep, arm by arm, and the metrics by which they can be ranked. */

import { parseBestMetric } from '../../../daemon/state/best-round.ts'
import { isCodedError, printable } from '../../../util/coded-error.ts'
import {
  accuracyMetric,
  formatSiteValue,
  lossMetric,
  type RankedMetric,
} from '../../report/sites/compare-sites.ts'
import {
  type SimulatedSiteResult,
  siteResultsOf,
  testMetricNames,
  valueAtSite,
  type WorstSite,
} from '../../report/sites/site-results.ts'
import type { RunResult } from '../../results.ts'
import type { Arm } from '../../scenarios/scenario.ts'

export interface ArmSites {
  readonly arm: Arm
  readonly results: readonly RunResult[]
  /** The sites of each result. A list is empty if its run has no results by site. */
  readonly runs: readonly (readonly SimulatedSiteResult[])[]
}

export function sitesByArm(arms: readonly Arm[], all: readonly RunResult[]): ArmSites[] {
  return arms.flatMap((arm) => {
    const results = all.filter((result) => result.arm === arm.number)
    const runs = results.map((result) => siteResultsOf(arm.settings, result))
    return results.length === 0 ? [] : [{ arm, results, runs }]
  })
}

export const allRuns = (arms: readonly ArmSites[]): ArmSites['runs'] => arms.flatMap(({ runs }) => runs)

/** Returns the names of the metrics that any site has measured on its test data. */
export function measuredMetrics(arms: readonly ArmSites[]): string[] {
  const sites = allRuns(arms).flat()
  return [accuracyMetric.name, lossMetric.name, ...testMetricNames(sites)].filter((name) =>
    sites.some((site) => valueAtSite(site, name) !== null),
  )
}

/** Returns undefined for a script's metric of which medoid does not know whether higher values are better. */
export function rankingOf(name: string): RankedMetric | undefined {
  try {
    const metric = parseBestMetric(name)
    return metric.name === name ? metric : undefined
  } catch (error) {
    if (isCodedError(error, 'DAEMON_BAD_METRIC')) return undefined
    throw error
  }
}

/** Returns the metric for notes and plots: the accuracy, or else the loss, or else a known one such as `dice`. */
export function leadMetric(arms: readonly ArmSites[]): RankedMetric | undefined {
  return measuredMetrics(arms).map(rankingOf).find(Boolean)
}

/** Names a site, and its seed if the arm has several. */
export function describeSite({ name, seed }: WorstSite, { runs }: ArmSites): string {
  return runs.length > 1 ? `${printable(name)}, seed ${seed}` : printable(name)
}

export function describeWorstSite(worst: WorstSite, arm: ArmSites): string {
  return `${formatSiteValue(worst.value)} (${describeSite(worst, arm)})`
}
