/** What the page of a sweep shows of the sites, in its table of arms. */
import { finiteFigures } from '../../../results/dashboard/figures.ts'
import type { SweepArm } from '../../../results/status/run-content.ts'
import { findWorstSite, sitesDiffer } from '../../report/sites/site-results.ts'
import type { RunResult } from '../../results.ts'
import type { Arm } from '../../scenarios/scenario.ts'
import { siteNotes } from './site-notes.ts'
import { allRuns, describeSite, leadMetric, sitesByArm } from './sweep-sites.ts'

export type SitesOnPage = Pick<SweepArm, 'figures' | 'notes'>

/** @param results those of the runs that have ended so far */
export function sitesOnPage(arms: readonly Arm[], results: readonly RunResult[]): Map<Arm, SitesOnPage> {
  const all = sitesByArm(arms, results)
  const metric = sitesDiffer(allRuns(all)) ? leadMetric(all) : undefined
  const notes = siteNotes(all)

  const entries = all.map((one): [Arm, SitesOnPage] => {
    const onArm = notes.filter(({ arms }) => arms.includes(one.arm)).map(({ text }) => text)
    // The page's means also cover only the runs that have reached their end.
    const finished = one.runs.filter((_, i) => one.results[i]?.final !== null)
    const worst = metric && findWorstSite(finished, metric)
    if (!metric || !worst) return [one.arm, { figures: {}, notes: onArm }]

    const figures = finiteFigures({ [`Worst site's ${metric.name}`]: worst.value })
    return [one.arm, { figures, notes: [`worst site: ${describeSite(worst, one)}`, ...onArm] }]
  })
  return new Map(entries)
}
