/** The files of a sweep with each site's figures, and with a plot of the worst site. */
import { joinCsv, spreadsheetText } from '../../../results/dashboard/csv.ts'
import { drawBars, scaleFor } from '../../../results/plots/charts.ts'
import { metricNames } from '../../metrics.ts'
import { describeSharedSettings } from '../../report/pictures.ts'
import { findWorstSite, sitesDiffer, valueAtSite } from '../../report/sites/site-results.ts'
import { metricColumn } from '../../report/summary.ts'
import type { RunResult } from '../../results.ts'
import type { Scenario } from '../../scenarios/scenario.ts'
import { meanOf } from './site-tables.ts'
import { type ArmSites, allRuns, describeSite, leadMetric, sitesByArm } from './sweep-sites.ts'

/** The prefix protects a user's own `sites.csv` in the directory of an earlier sweep. */
export const siteFileNames = ['medoid-sites.csv', 'medoid-sites.svg'] as const

/** Returns none if all sites have the same results. */
export async function siteFiles(
  scenario: Scenario,
  results: readonly RunResult[],
): Promise<{ name: string; content: string }[]> {
  const arms = sitesByArm(scenario.arms, results)
  if (!sitesDiffer(allRuns(arms))) return []

  const [csvName, plotName] = siteFileNames
  const plot = await drawWorstSites(scenario, arms)
  return [{ name: csvName, content: sitesCsv(arms) }, ...(plot ? [{ name: plotName, content: plot }] : [])]
}

/** Has a row for each honest site of each run that has reached its end. */
function sitesCsv(arms: readonly ArmSites[]): string {
  const metrics = metricNames(allRuns(arms).flat())
  const head = ['arm', 'label', 'seed', 'site', 'name', 'in_mean', 'samples', 'accuracy', 'loss']
  const rows = arms.flatMap(({ arm, runs }) =>
    runs
      .flat()
      .map((site) => [
        arm.number,
        spreadsheetText(arm.label),
        site.seed,
        site.site,
        spreadsheetText(site.name),
        site.isInMean,
        site.samples,
        ...['accuracy', 'loss', ...metrics].map((metric) => valueAtSite(site, metric)),
      ]),
  )
  return joinCsv([
    [...head, ...metrics.map((name) => spreadsheetText(metricColumn(name)))],
    ...rows.map((row) => row.map((cell) => `${cell ?? ''}`)),
  ])
}

function drawWorstSites(scenario: Scenario, arms: readonly ArmSites[]): Promise<string> | undefined {
  const metric = leadMetric(arms)
  if (metric === undefined) return undefined
  const groups = arms.flatMap((one) => {
    const worst = findWorstSite(one.runs, metric)
    if (worst === null) return []
    const site = `${worst.value === null ? 'no value at' : 'worst:'} ${describeSite(worst, one)}`
    const label = `${one.arm.number}. ${one.arm.label} (${site})`
    return [{ label, values: [meanOf(one, metric.name), worst.value] }]
  })
  const values = groups.flatMap((group) => group.values.filter((value) => value !== null))
  if (values.length === 0) return undefined

  return drawBars({
    title: `${scenario.name}: final ${metric.name} at the honest sites`,
    subtitle: describeSharedSettings(scenario),
    value: { title: metric.name, scale: metric.sign < 0 ? scaleFor(values) : 'linear' },
    series: ['mean over sites and seeds', 'worst site of any seed'],
    groups,
    labelWidth: 640,
  })
}
