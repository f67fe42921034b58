/** Shows the worst honest site of a stress test beside the mean. */
import type { Group } from '../../results/plots/charts.ts'
import { printable } from '../../util/coded-error.ts'
import { differ, findOddSites, formatSiteValue, worstOf } from '../report/sites/compare-sites.ts'
import { oddSiteAdvice } from '../report/sites/odd-site-advice.ts'
import { firstCase, isMisbehaviour, isSameCase, type Method, methods } from './cases.ts'
import type { StressRun } from './report.ts'
import type { SummaryTable, WorstSiteCell, WorstSiteRow } from './summary.ts'

export function formatWorstSite(cell: WorstSiteCell | null | undefined): string {
  return cell ? `${cell.value?.toPrecision(4) ?? 'no value'} at site ${cell.site}` : ''
}

/** Returns the bars under those of a run's means; none if no site has a value. */
export function worstSiteBars(run: string, row: WorstSiteRow | undefined): Group[] {
  const sites = methods.flatMap((method) => (row?.[method] ? `${method}: ${row[method].site}` : []))
  if (sites.length === 0) return []
  const values = methods.map((method) => row?.[method]?.value ?? null)
  return [{ label: `${run}, worst site (${sites.join(', ')})`, values }]
}

/** The attack that hurts one site most need not be the one with the worst mean. */
export function worstSiteVerdict(summary: SummaryTable, method: Method): string | undefined {
  const { worstSites = [], metric, attacker } = summary
  const attacked = worstSites.flatMap(({ behaviour, [method]: cell }) =>
    cell && isMisbehaviour(behaviour) ? { behaviour, ...cell } : [],
  )
  const worst = worstOf(attacked, metric.sign)
  const without = worstSites.find(({ behaviour }) => behaviour === 'left-out')?.[method]
  if (worst === undefined) return undefined

  const hasGaps = summary.rows.some(
    (row, i) => isMisbehaviour(row.behaviour) && row[method] !== 'not run' && !worstSites[i]?.[method],
  )
  const subject = `Worst site under ${method}${hasGaps ? ', among the runs with figures' : ''}`
  const reference = without ? `, against ${formatWorstSite(without)} without site ${attacker}` : ''
  return `${subject}: ${formatWorstSite(worst)} (${printable(worst.behaviour, 200)})${reference}.`
}

/** Judges the run in which nobody attacks. The later attacker is honest there, although the table leaves it out. */
export function oddSiteLines(
  summary: SummaryTable,
  runs: readonly StressRun[],
  hasScript: boolean,
): string[] {
  const { metric, attacker } = summary
  const calm = runs.find((run) => isSameCase(run, firstCase))
  const sites = (calm?.sites ?? []).map(({ site, metrics, testSamples }) => ({
    site,
    name: `site ${site}`,
    where: 'when nobody attacks',
    value: metrics[metric.name] ?? null,
    samples: testSamples,
  }))
  const advice = oddSiteAdvice(findOddSites(sites, metric), metric, { hasScript, tool: 'a stress test' })

  const worst = worstOf(sites, metric.sign)
  const leftOut = `The table leaves out site ${attacker}, which is the worst when nobody attacks: ${formatSiteValue(worst?.value ?? null)}.`
  const isHidden = worst?.site === attacker && differ(sites.map(({ value }) => value))
  return [...(isHidden ? [leftOut] : []), ...(advice === undefined ? [] : [advice])]
}
