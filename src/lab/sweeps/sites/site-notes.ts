/** The notes on single sites under the tables of a sweep. */

import { printable } from '../../../util/coded-error.ts'
import {
  findOddSites,
  formatSiteValue,
  type RankedMetric,
  worstOf,
} from '../../report/sites/compare-sites.ts'
import { oddSiteAdvice } from '../../report/sites/odd-site-advice.ts'
import {
  findWorstSite,
  lacksSiteResults,
  type SimulatedSiteResult,
  sitesDiffer,
  valueAtSite,
} from '../../report/sites/site-results.ts'
import { resolveArm } from '../../scenarios/resolve-arm.ts'
import type { Arm } from '../../scenarios/scenario.ts'
import { type ArmSites, allRuns, leadMetric } from './sweep-sites.ts'

interface SiteNote {
  readonly text: string
  /** The arms that the text names. */
  readonly arms: readonly Arm[]
}

export const siteNoteLines = (arms: readonly ArmSites[]): string[] => siteNotes(arms).map(({ text }) => text)

export function siteNotes(arms: readonly ArmSites[]): SiteNote[] {
  const metric = sitesDiffer(allRuns(arms)) ? leadMetric(arms) : undefined
  if (metric === undefined) return storedMeanNotes(arms)
  return [
    ...storedMeanNotes(arms),
    ...missingValueNotes(arms, metric),
    ...leftOutSiteNotes(arms, metric),
    ...adviceNotes(arms, metric),
  ]
}

function listArms(arms: readonly ArmSites[]): string {
  return `${arms.length === 1 ? 'arm' : 'arms'} ${arms.map(({ arm }) => arm.number).join(', ')}`
}

function valuesOf(sites: readonly SimulatedSiteResult[], { arm }: ArmSites, metric: RankedMetric) {
  return sites.map((site) => ({
    ...site,
    arm,
    value: valueAtSite(site, metric.name),
    where: `in arm ${arm.number} with seed ${site.seed}`,
  }))
}

function storedMeanNotes(arms: readonly ArmSites[]): SiteNote[] {
  const lacking = arms.filter(({ arm, results }) =>
    results.some((one) => lacksSiteResults(arm.settings, one)),
  )
  if (lacking.length === 0) return []
  const text = `An earlier release stored results of ${listArms(lacking)} without each site's figures, so the worst site is unknown. Pass --rerun to medoid simulate to measure it.`
  return [{ text, arms: lacking.map(({ arm }) => arm) }]
}

/** The mean of an accuracy skips a site that has none. */
function missingValueNotes(arms: readonly ArmSites[], metric: RankedMetric): SiteNote[] {
  const namesIn = ({ runs }: ArmSites) =>
    runs.flatMap((sites) => {
      const missing = sites.filter((site) => valueAtSite(site, metric.name) === null)
      return missing.length < sites.length ? missing.map(({ name }) => printable(name)) : []
    })
  const affected = arms.filter((arm) => namesIn(arm).length > 0)
  if (affected.length === 0) return []

  const names = [...new Set(affected.flatMap(namesIn))].join(', ')
  const text = `warning: ${listArms(affected)}: ${names} reported no finite ${printable(metric.name)}, so no mean covers all sites. Check the test data and the evaluation there.`
  return [{ text, arms: affected.map(({ arm }) => arm) }]
}

/** The worst site covers the same sites as the mean, so that arms can be compared. That must not hide an honest one. */
function leftOutSiteNotes(arms: readonly ArmSites[], metric: RankedMetric): SiteNote[] {
  const worseThanShown = arms.flatMap((arm) => {
    const shown = findWorstSite(arm.runs, metric)?.value ?? null
    return valuesOf(arm.runs.flat(), arm, metric).filter(
      ({ value }) => shown !== null && value !== null && metric.sign * value < metric.sign * shown,
    )
  })
  const worst = worstOf(worseThanShown, metric.sign)
  if (worst === undefined) return []
  const text = `The tables leave out ${printable(worst.name)}, which is honest and worse than their worst site ${worst.where}: its ${printable(metric.name)} is ${formatSiteValue(worst.value)}.`
  return [{ text, arms: [worst.arm] }]
}

/** A model that an attack has ruined is uneven by chance. So attacked arms count only if no other arm has results. */
function adviceNotes(arms: readonly ArmSites[], metric: RankedMetric): SiteNote[] {
  const calm = arms.filter(
    ({ arm, runs }) => runs.flat().length > 0 && resolveArm(arm.settings).attacks.size === 0,
  )
  const odd = (calm.length > 0 ? calm : arms).flatMap((arm) =>
    arm.runs.flatMap((sites) => findOddSites(valuesOf(sites, arm, metric), metric)),
  )
  const hasScript = arms.some(({ arm }) => arm.settings.trainer !== undefined)
  const advice = oddSiteAdvice(odd, metric, { hasScript, tool: 'the simulator' })
  const worst = worstOf(odd, metric.sign)
  return advice && worst ? [{ text: advice, arms: [worst.arm] }] : []
}
