/** Compares the runs of a stress test by one metric, always at the same honest sites. */

import { type BestMetric, parseBestMetric } from '../../daemon/state/best-round.ts'
import { commandError } from '../../util/command-errors.ts'
import { metricAmong } from '../../util/metric-names.ts'
import { differ, worstOf } from '../report/sites/compare-sites.ts'
import { isSameCase, type Method, type StressCase } from './cases.ts'
import type { StressRun, StressSite } from './report.ts'
import type { StrongestAttack } from './strongest-attack.ts'

/** The mean of the metric over the honest sites, or why there is none. */
export type SummaryCell = number | 'diverged' | 'failed' | 'no value' | 'not run'

export interface SummaryRow extends Readonly<Record<Method, SummaryCell>> {
  readonly behaviour: string
}

export interface WorstSiteCell {
  readonly site: number
  /** Null if this site has no finite value, although others have. */
  readonly value: number | null
}

/** A cell is null if no honest site has a value. */
export interface WorstSiteRow extends Readonly<Record<Method, WorstSiteCell | null>> {
  readonly behaviour: string
}

export interface SummaryTable {
  readonly metric: BestMetric
  readonly attacker: number
  readonly honestSites: readonly number[]
  readonly rows: readonly SummaryRow[]
  /** The worst of `honestSites` for each of `rows`. Absent if the sites have the same value in every run. */
  readonly worstSites?: readonly WorstSiteRow[]
}

export interface Summary extends SummaryTable {
  /** The honest updates that the attacker knows under the swarm's rule. Under FedAvg, it knows those of this round. */
  readonly attackerSees: 'this round' | 'earlier rounds'
  readonly strongestAttack: StrongestAttack
}

/** Returns the site with the most training samples, and the last of equal ones. Undefined if a size is unknown. */
export function largestSite(sites: readonly StressSite[]): number | undefined {
  if (sites.some(({ trainingSamples }) => trainingSamples === null)) return undefined
  return sites.toSorted((a, b) => (a.trainingSamples ?? 0) - (b.trainingSamples ?? 0)).at(-1)?.site
}

/** @throws COMMAND_BAD_OPTION unless all `sites` have the metric */
export function chooseMetric(sites: readonly StressSite[], asked: BestMetric | undefined): BestMetric {
  const common = Object.keys(sites[0]?.metrics ?? {}).filter((name) =>
    sites.every(({ metrics }) => name in metrics),
  )
  const metric = asked ?? parseBestMetric(common.includes('accuracy') ? 'accuracy' : 'loss')
  const found = metricAmong(common, metric)
  if (found) return found
  throw commandError({
    code: 'COMMAND_BAD_OPTION',
    option: '--metric',
    value: metric.name,
    allowed: 'a metric that every honest site measures on the final model',
    explanation:
      common.length > 0
        ? `These are: ${common.join(', ')}.`
        : 'There is none. Each site needs test data, and a script must pass evaluate to medoid.join.',
  })
}

/** @param runs the first is the run in which all sites are honest */
export function summariseStress(
  runs: readonly StressRun[],
  cases: readonly StressCase[],
  attacker: number,
  asked: BestMetric | undefined,
): SummaryTable {
  const honest = runs[0]?.sites.filter(({ site }) => site !== attacker) ?? []
  const metric = chooseMetric(honest, asked)
  const honestSites = honest.map(({ site }) => site)
  const tabulate = <Cell>(cellOf: (run: StressRun | undefined) => Cell) => {
    const cell = (method: Method, behaviour: string) =>
      cellOf(runs.find((one) => isSameCase(one, { method, behaviour })))
    return [...new Set(cases.map(({ behaviour }) => behaviour))].map((behaviour) => ({
      behaviour,
      medoid: cell('medoid', behaviour),
      FedAvg: cell('FedAvg', behaviour === 'silent' ? 'left-out' : behaviour),
    }))
  }
  const rows = tabulate((run): SummaryCell => {
    if (run === undefined) return 'not run'
    return run.outcome === 'finished' ? meanAt(honest, run, metric.name) : run.outcome
  })

  const valuesIn = (run: StressRun | undefined): WorstSiteCell[] =>
    honestSites.map((site) => ({
      site,
      value: run?.sites.find((one) => one.site === site)?.metrics[metric.name] ?? null,
    }))
  const worstSites = tabulate((run) => {
    const sites = valuesIn(run)
    return sites.some(({ value }) => value !== null) ? (worstOf(sites, metric.sign) ?? null) : null
  })
  const sitesDiffer = runs.some((run) => differ(valuesIn(run).map(({ value }) => value)))
  return { metric, attacker, honestSites, rows, ...(sitesDiffer && { worstSites }) }
}

/** A site without a value spoils the mean. Leaving it out would hide the site that an attack has hurt most. */
function meanAt(honest: readonly StressSite[], run: StressRun, metric: string): SummaryCell {
  const hasCounts = honest.every(({ testSamples }) => testSamples > 0)
  let [sum, weights] = [0, 0]
  for (const { site, testSamples } of honest) {
    const value = run.sites.find((one) => one.site === site)?.metrics[metric]
    if (value === undefined) return 'no value'
    const weight = hasCounts ? testSamples : 1
    sum += weight * value
    weights += weight
  }
  return sum / weights
}
