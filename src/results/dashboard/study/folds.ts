/** Leave-one-site-out cross-validation: finds the folds among the runs of a study, and summarises their scores. */
import { mean } from '../figures.ts'
import { firstAttempts } from './repetitions.ts'
import {
  type ComparedRun,
  describeRuns,
  describeVariant,
  figureIn,
  heldOutSite,
  type SiteInRun,
  type StudyResults,
} from './results.ts'

export interface SiteFold {
  readonly run: ComparedRun
  readonly heldOut: SiteInRun
}

/** All folds with the same settings, repeated and failed ones included. */
export interface CrossValidation {
  readonly variant: string
  readonly folds: readonly SiteFold[]
}

export function crossValidationsOf({ runs }: StudyResults): CrossValidation[] {
  const folds = runs.flatMap((run) => {
    const heldOut = heldOutSite(run)
    return heldOut === undefined || run.evaluates !== undefined ? [] : { run, heldOut }
  })
  const groups = Map.groupBy(folds, ({ run }) => describeVariant(run, runs))
  return Array.from(groups, ([variant, folds]) => ({ variant, folds }))
}

/** A replacement of the held-out site trains, so such a fold validates nothing. Nor does a test of another model. */
export const isVoidRun = ({ flags, heldOut }: ComparedRun): boolean =>
  flags.some(({ kind }) => kind === 'other model' || (kind === 'changed members' && heldOut !== undefined))

/** Only the last round counts: choosing a round by the held-out score would tune on the test data. */
export function heldOutScore(fold: SiteFold, metric: string): number | undefined {
  const { run, heldOut } = fold
  const isFinal = run.state === 'finished' && heldOut.result?.round === run.rounds
  return isFinal && !isVoidRun(run) ? figureIn(heldOut.result, metric) : undefined
}

export const formatScore = (value: number | undefined): string =>
  value === undefined ? '-' : `${Number(value.toPrecision(4))}`

/** Returns the sites whose folds a mean needs. A site that was absent from all folds cannot be among them. */
export function sitesOfFolds(folds: readonly ComparedRun[], metric: string) {
  const entries = folds.flatMap((run) =>
    run.sites
      .filter((site) => site.name === run.heldOut || (site.role === 'trainer' && !isVoidRun(run)))
      .map((site) => ({ run, site })),
  )
  const bySite = [...Map.groupBy(entries, ({ site }) => site.name)]
  const wasAbsent = (own: typeof entries) =>
    own.some(({ site }) => site.role === 'trainer' && site.trainedRounds === 0) &&
    own.every(({ site }) => !site.trainedRounds && figureIn(site.result, metric) === undefined)
  const namesOf = (isAbsent: boolean) =>
    bySite.flatMap(([name, own]) => (wasAbsent(own) === isAbsent ? name : []))
  return { required: namesOf(false), absent: namesOf(true) }
}

/** @param counted the attempt that counts in its place, if there is one */
export function whyUncounted(run: ComparedRun, counted: ComparedRun | undefined): string {
  if (counted !== undefined && counted.number < run.number)
    return 'only the first attempt with a score counts'
  if (run.state !== 'finished') return run.state
  return isVoidRun(run) ? 'void' : 'incomplete'
}

/** States the mean of the held-out scores, or why there is none. It needs a score of each site. */
export function summariseFolds({ folds }: CrossValidation, metric: string): string[] {
  const scored = folds.filter((fold) => heldOutScore(fold, metric) !== undefined)
  const counted = firstAttempts(scored, ({ heldOut }) => heldOut.name)
  const countedOf = (site: string) => counted.find(({ heldOut }) => heldOut.name === site)?.run
  const { required, absent } = sitesOfFolds(
    folds.map(({ run }) => run),
    metric,
  )
  const missing = required.filter((site) => countedOf(site) === undefined)
  if (missing.length > 0) return [`No mean: there is no held-out ${metric} of ${missing.join(', ')}.`]

  const scores = counted.flatMap((fold) => heldOutScore(fold, metric) ?? [])
  const range = `from ${formatScore(Math.min(...scores))} to ${formatScore(Math.max(...scores))}`
  const flagged = counted.filter(({ run }) => run.flags.length > 0).length
  const caution = flagged > 0 ? ` Flagged folds: ${flagged}.` : ''
  const others = folds.filter((fold) => !counted.includes(fold)).map(({ run }) => run.number)
  return [
    `Held-out ${metric}: unweighted mean ${formatScore(mean(scores))} over ${scores.length} sites, ${range}.${caution}`,
    ...(others.length > 0
      ? [`The mean takes each site's first attempt with a score, and so omits ${describeRuns(others)}.`]
      : []),
    ...(absent.length > 0 ? [`The mean omits ${absent.join(', ')}, which took part in no fold.`] : []),
  ]
}
