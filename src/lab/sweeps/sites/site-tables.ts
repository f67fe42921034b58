/**
 * Shows the worst site beside the mean, in a table for each metric. The other tables keep their columns, which programs
 * may read by position.
 */

import { printable } from '../../../util/coded-error.ts'
import { fitColumns } from '../../../util/fit-columns.ts'
import { metricOf } from '../../metrics.ts'
import { rangeOf } from '../../report/mean-min-max.ts'
import { formatSiteValue, type RankedMetric } from '../../report/sites/compare-sites.ts'
import { findWorstSite, sitesDiffer } from '../../report/sites/site-results.ts'
import { type ArmSites, allRuns, describeWorstSite, measuredMetrics, rankingOf } from './sweep-sites.ts'

/** Returns each table's rows, with the header first. None if all sites have the same results. */
export function siteTables(arms: readonly ArmSites[]): string[][][] {
  if (!sitesDiffer(allRuns(arms))) return []
  return measuredMetrics(arms)
    .map((name) => tableOf(arms, name))
    .filter((rows) => rows.length > 1)
}

export function siteTableLines(arms: readonly ArmSites[]): string[] {
  return siteTables(arms).flatMap((rows) => ['', ...fitColumns(rows, { keys: 2 })])
}

/** Returns an arm's mean over its sites and seeds, as the other tables show it. */
export function meanOf({ results }: ArmSites, metric: string): number | null {
  const values = results.map(({ final }) =>
    metric === 'accuracy' || metric === 'loss' ? (final?.[metric] ?? null) : metricOf(final, metric),
  )
  return rangeOf(values)?.mean ?? null
}

function tableOf(arms: readonly ArmSites[], name: string): string[][] {
  const ends = endsOf(name)
  const rows = arms.flatMap((one) => {
    const sites = ends.flatMap(({ metric }) => findWorstSite(one.runs, metric) ?? [])
    if (sites.length === 0) return []
    const cells = sites.map((site) => describeWorstSite(site, one))
    return [[`${one.arm.number}`, one.arm.label, formatSiteValue(meanOf(one, name)), ...cells]]
  })
  return [['arm', '', `mean ${printable(name, 32)}`, ...ends.map(({ title }) => title)], ...rows]
}

/** If the direction of a metric is unknown, either end may be the worst. */
function endsOf(name: string): { title: string; metric: RankedMetric }[] {
  const metric = rankingOf(name)
  if (metric !== undefined) return [{ title: 'worst site', metric }]
  return [
    { title: 'lowest site', metric: { name, sign: 1 } },
    { title: 'highest site', metric: { name, sign: -1 } },
  ]
}
