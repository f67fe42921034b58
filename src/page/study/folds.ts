/** Leave-one-site-out cross-validation: finds the folds among the runs of a study, and summarises their scores. */
import { mean } from '../figures.ts'
import {
  type ComparedRun,
  describeVariant,
  figureIn,
  type SiteInRun,
  type StudyResults,
  sitesWithRole,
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
  const folds = runs.flatMap((run) => sitesWithRole(run, 'held-out').map((heldOut) => ({ run, heldOut })))
  const groups = Map.groupBy(folds, ({ run }) => describeVariant(run, runs))
  return Array.from(groups, ([variant, folds]) => ({ variant, folds }))
}

/** A replacement of the held-out site trains, so such a fold validates nothing. */
export const isVoidFold = ({ run }: SiteFold): boolean =>
  run.flags.some(({ kind }) => kind === 'changed members')

/** Only the last round counts: choosing a round by the held-out score would tune on the test data. */
export function heldOutScore(fold: SiteFold, metric: string): number | undefined {
  const { run, heldOut } = fold
  const isFinal = run.state === 'finished' && heldOut.result?.round === run.rounds
  return isFinal && !isVoidFold(fold) ? figureIn(heldOut.result, metric) : undefined
}

export const formatScore = (value: number | undefined): string =>
  value === undefined ? '-' : `${Number(value.toPrecision(4))}`

/** States the mean of the held-out scores, or why there is none. It needs exactly one score of each site. */
export function summariseFolds({ folds }: CrossValidation, metric: string): string {
  const scored = folds.filter((fold) => heldOutScore(fold, metric) !== undefined)
  const members = folds
    .filter((fold) => !isVoidFold(fold))
    .flatMap(({ run }) => sitesWithRole(run, 'trainer'))
  const sites = [...new Set([...folds.map(({ heldOut }) => heldOut), ...members].map(({ name }) => name))]
  const attemptsOf = (site: string) => scored.filter(({ heldOut }) => heldOut.name === site).length

  const missing = sites.filter((site) => attemptsOf(site) === 0)
  if (missing.length > 0) return `No mean: there is no held-out ${metric} of ${missing.join(', ')}.`
  const repeated = sites.filter((site) => attemptsOf(site) > 1)
  if (repeated.length > 0)
    return `No mean: there are several folds of ${repeated.join(', ')}, and medoid does not choose among them.`

  const scores = scored.flatMap((fold) => heldOutScore(fold, metric) ?? [])
  const range = `from ${formatScore(Math.min(...scores))} to ${formatScore(Math.max(...scores))}`
  const flagged = scored.filter(({ run }) => run.flags.length > 0).length
  const caution = flagged > 0 ? ` Flagged folds: ${flagged}.` : ''
  return `Held-out ${metric}: unweighted mean ${formatScore(mean(scores))} over ${scores.length} sites, ${range}.${caution}`
}
