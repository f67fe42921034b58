/** The final results of each honest site, in arms whose sites have their own test data. */
import { excludeCrashing } from '../../crashes.ts'
import { metricNames, metricOf } from '../../metrics.ts'
import type { FinalMeasurement, RunResult, SiteMeasurement } from '../../results.ts'
import { resolveArm } from '../../scenarios/resolve-arm.ts'
import { isSiteMeasured, sitesOf } from '../../scenarios/same-sites.ts'
import type { ArmSettings } from '../../scenarios/scenario-schema.ts'
import { type MeanMinMax, rangeOf } from '../mean-min-max.ts'
import { accuracyMetric, differ, lossMetric, type RankedMetric, worstOf } from './compare-sites.ts'

interface NamedSite {
  /** Counted from 1 among the members that train, in the order of `task.datasets`. */
  readonly site: number
  /** The site's entry in `task.datasets`, or else a name such as `peer 1`. */
  readonly name: string
  /** False for an honest site that `evaluation.sites` leaves out, usually because it attacks in another arm. */
  readonly isInMean: boolean
}

/** One site in one run. */
export interface SimulatedSiteResult extends NamedSite, SiteMeasurement {
  readonly seed: number
}

/** One site's final figures over the seeds. A figure is null unless the site has it in every run. */
export interface SimulatedSiteSummary extends NamedSite {
  readonly accuracy: MeanMinMax | null
  readonly loss: MeanMinMax | null
  /** A script's further metrics. Absent if there is none. */
  readonly metrics?: Readonly<Record<string, MeanMinMax | null>>
}

/** The worst figure of any site in the mean, with any seed. It is no mean over seeds. */
export interface WorstSite extends Pick<NamedSite, 'site' | 'name'> {
  readonly seed: number
  /** Null if this site has no finite value, although others have. */
  readonly value: number | null
}

export interface SitesSummary {
  /** Each honest site's figures. Absent unless sites have their own test data, and a run has their results. */
  readonly sites?: readonly SimulatedSiteSummary[]
  /**
   * The site with the lowest accuracy, and that with the highest loss. Each is null if no site has the figure. Absent
   * unless every run has the sites' results.
   */
  readonly worstSite?: Readonly<Record<'accuracy' | 'loss', WorstSite | null>>
}

type SeededResult = Pick<RunResult, 'seed' | 'final'>

/** Returns none for a run that ended early, or whose members share their test data. */
export function siteResultsOf(settings: ArmSettings, { seed, final }: SeededResult): SimulatedSiteResult[] {
  const names = sitesOf(settings)
  if (names === undefined || final === null) return []
  return (final.bySite ?? numberStoredMembers(settings, final)).map((measurement) => {
    const index = measurement.site - 1
    return { ...measurement, seed, name: `${names[index]}`, isInMean: isSiteMeasured(settings, index) }
  })
}

/**
 * Releases up to 0.11.0 stored only `byMember`, which has no numbers. They follow from the settings, unless servers were
 * measured, or only some of the members that crashed have finished.
 */
function numberStoredMembers(settings: ArmSettings, { byMember = [] }: FinalMeasurement): SiteMeasurement[] {
  const { measured, protocol } = resolveArm(settings)
  const servers = protocol.servers.length
  const candidates = [measured, excludeCrashing(measured, settings.crashes)]
  const positions = candidates.find(({ length }) => length === byMember.length)
  if (positions === undefined || positions.some((position) => position < servers)) return []
  return byMember.map((member, i) => ({ site: (positions[i] as number) - servers + 1, ...member }))
}

/** Whether a run of an earlier release has stored only the mean of its sites. */
export function lacksSiteResults(settings: ArmSettings, result: SeededResult): boolean {
  const hasOwnTests = sitesOf(settings) !== undefined
  return hasOwnTests && result.final !== null && siteResultsOf(settings, result).length === 0
}

/** @param metric `accuracy`, `loss`, or the name of a script's further metric */
export function valueAtSite(site: SiteMeasurement, metric: string): number | null {
  return metric === 'accuracy' || metric === 'loss' ? site[metric] : metricOf(site, metric)
}

/** Whether the sites of any run have different results. If not, a report by site would only repeat the mean. */
export function sitesDiffer(runs: readonly (readonly SimulatedSiteResult[])[]): boolean {
  return runs.some((sites) =>
    ['accuracy', 'loss', ...testMetricNames(sites)].some((metric) =>
      differ(sites.map((site) => valueAtSite(site, metric))),
    ),
  )
}

/** Returns the scripts' further metrics, without those of training, which say nothing about the global model. */
export function testMetricNames(sites: readonly SimulatedSiteResult[]): string[] {
  return metricNames(sites).filter((name) => !name.startsWith('train'))
}

/** Returns null if no site has the metric. Like the mean, it needs the sites' results in every one of the `runs`. */
export function findWorstSite(
  runs: readonly (readonly SimulatedSiteResult[])[],
  metric: RankedMetric,
): WorstSite | null {
  if (runs.some((sites) => sites.length === 0)) return null
  const figures = runs
    .flat()
    .filter(({ isInMean }) => isInMean)
    .map((one) => ({ site: one.site, name: one.name, seed: one.seed, value: valueAtSite(one, metric.name) }))
  if (figures.every(({ value }) => value === null)) return null
  return worstOf(figures, metric.sign) ?? null
}

export function summariseSites(settings: ArmSettings, results: readonly SeededResult[]): SitesSummary {
  const runs = results.map((result) => siteResultsOf(settings, result))
  const all = runs.flat()
  if (all.length === 0) return {}

  const named = new Map(all.map(({ site, name, isInMean }) => [site, { site, name, isInMean }]))
  const sites = [...named.values()].sort((a, b) => a.site - b.site).map((site) => summariseSite(site, runs))
  if (runs.some((run) => run.length === 0)) return { sites }
  return {
    sites,
    worstSite: { accuracy: findWorstSite(runs, accuracyMetric), loss: findWorstSite(runs, lossMetric) },
  }
}

/** Like `sitesDiffer`, for the accuracies and losses of a summary. */
export function hasUnequalSites({ sites = [] }: SitesSummary): boolean {
  return (['accuracy', 'loss'] as const).some((figure) =>
    (['mean', 'least', 'most'] as const).some((part) =>
      differ(sites.map((site) => site[figure]?.[part] ?? null)),
    ),
  )
}

/** Describes the worst accuracy briefly enough for a cell of a heatmap. */
export function worstSiteLabel({ site, value }: WorstSite): string {
  return `site ${site}: ${value?.toFixed(3) ?? 'no value'}`
}

function summariseSite(
  named: NamedSite,
  runs: readonly (readonly SimulatedSiteResult[])[],
): SimulatedSiteSummary {
  const bySeed = runs.map((sites) => sites.find(({ site }) => site === named.site) ?? null)
  const over = (metric: string) => rangeOf(bySeed.map((one) => one && valueAtSite(one, metric)))
  const metrics = metricNames(bySeed).map((name) => [name, over(name)] as const)
  return {
    ...named,
    accuracy: over('accuracy'),
    loss: over('loss'),
    ...(metrics.length > 0 && { metrics: Object.fromEntries(metrics) }),
  }
}
