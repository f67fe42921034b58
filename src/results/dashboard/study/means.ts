/** The mean and the spread of a metric over the repetitions of each experiment. */
import { mean } from '../figures.ts'
import { combineMetric } from '../pooling.ts'
import { heldOutScore, isVoidRun, sitesOfFolds, whyUncounted } from './folds.ts'
import { cautionsAbout, findEqualModels } from './mean-cautions.ts'
import { findExperiments, firstAttempts, type RunChain, repetitionOf } from './repetitions.ts'
import {
  type ComparedRun,
  figureIn,
  heldOutSite,
  type StudyResults,
  sitesWithRole,
  studyMetrics,
} from './results.ts'

export interface ExperimentMean {
  readonly metric: string
  /** The settings that the runs share. */
  readonly settings: ComparedRun['settings']
  readonly f?: number | undefined
  /** The runs from whose models these began, and those whose models they evaluate. */
  readonly from: readonly number[]
  readonly evaluates: readonly number[]
  /** What differs between the averaged values: names of settings, or `held-out site`. */
  readonly over: readonly string[]
  /** Whether the scores are those of held-out sites, and not the combined ones of the training sites. */
  readonly isHeldOut: boolean
  /** The sites whose final figures make up the values. */
  readonly sites: readonly string[]
  /** The runs that count. */
  readonly runs: readonly number[]
  readonly leftOut: readonly { readonly run: number; readonly reason: string }[]
  /** The number of averaged values. */
  readonly count: number
  readonly mean?: number | undefined
  /** The sample standard deviation. Absent for one value, and if final models are bit-equal. */
  readonly sd?: number | undefined
  readonly min?: number | undefined
  readonly max?: number | undefined
  /** The extreme figures of any of `sites` in any of `runs`. Absent for held-out scores, and if the sites agree. */
  readonly lowestSite?: SiteInOneRun | undefined
  readonly highestSite?: SiteInOneRun | undefined
  readonly cautions: readonly string[]
}

export interface SiteInOneRun {
  readonly name: string
  readonly run: number
  readonly value: number
}

/** One of the averaged values, and the runs behind it. */
interface Sample {
  readonly value: number
  readonly chains: readonly RunChain[]
}

interface Spread extends Pick<ExperimentMean, 'over' | 'sites' | 'lowestSite' | 'highestSite'> {
  readonly samples: readonly Sample[]
  readonly caution?: string | undefined
}

interface Question {
  readonly study: StudyResults
  readonly metric: string
  /** The settings in which repetitions differ. */
  readonly over: readonly string[]
}

/** @param keys the settings that only tell repetitions apart, besides `seed` */
export function meansOf(study: StudyResults, metric: string, keys: readonly string[] = []): ExperimentMean[] {
  const over = [...new Set(['seed', ...keys])]
  const question = { study, metric, over }
  return findExperiments(study.runs, over).flatMap((chains) => {
    const areFolds = chains.some(([run]) => heldOutSite(run) !== undefined)
    const spreads = areFolds ? spreadsOfFolds(chains, question) : spreadsOfRuns(chains, question)
    return spreads.map((spread) => summarise(chains, spread, question))
  })
}

export const allMeansOf = (study: StudyResults, keys?: readonly string[]): ExperimentMean[] =>
  studyMetrics(study).flatMap((metric) => meansOf(study, metric, keys))

/** Each run's value covers the same sites: those with a final figure in all runs that count. */
function spreadsOfRuns(chains: readonly RunChain[], question: Question): Spread[] {
  const { metric, over } = question
  const varied = variedAmong(chains, over)
  if (varied.length === 0) return []
  const scored = chains.filter((chain) => finalFigures(chain, question).size > 0)
  const counted = firstAttempts(scored, (chain) => repetitionOf(chain, over))
  const figures = counted.map((chain) => finalFigures(chain, question))
  const measured = [...new Set(figures.flatMap((bySite) => [...bySite.keys()]))]
  const sites = measured.filter((name) => figures.every((bySite) => bySite.has(name)))
  const samples = counted.flatMap((chain, i) => {
    const [first, ...others] = sites.flatMap((name) => figures[i]?.get(name) ?? [])
    if (first === undefined) return []
    const value = others.length === 0 ? first.value : combineMetric(metric, [first, ...others])
    return { value, chains: [chain] }
  })
  const dropped = measured.filter((name) => !sites.includes(name)).join(', ')
  const combinations = varied.reduce((product, name) => product * countValues(counted, name), 1)
  const cautions = [
    dropped && `The values omit ${dropped}, whose final figure is missing in some runs.`,
    counted.length > 0 &&
      counted.length < combinations &&
      `The runs cover only some combinations of ${varied.join(' and ')}.`,
  ]
  const caution = cautions.filter(Boolean).join(' ')
  return [{ over: varied, sites, samples, caution, ...extremeSites(counted, sites, question) }]
}

/** A metric's direction may be unknown, so either end can be the worst site. */
function extremeSites(
  chains: readonly RunChain[],
  sites: readonly string[],
  question: Question,
): Pick<Spread, 'lowestSite' | 'highestSite'> {
  const byRun = chains.map((chain) =>
    [...finalFigures(chain, question)]
      .filter(([name]) => sites.includes(name))
      .map(([name, { value }]) => ({ name, run: chain[0].number, value })),
  )
  if (byRun.every((figures) => new Set(figures.map(({ value }) => value)).size < 2)) return {}

  const ranked = byRun.flat().sort((a, b) => a.value - b.value)
  return { lowestSite: ranked[0], highestSite: ranked.at(-1) }
}

/** Without figures that can be combined, as in a private study, this site's own figure stands alone. */
function finalFigures([run]: RunChain, { study, metric }: Question) {
  const names = run.trainers?.sites ?? [study.self]
  const isUsable = run.state === 'finished' && !isVoidRun(run)
  const entries = sitesWithRole(run, 'trainer').flatMap(({ name, result }) => {
    const value = figureIn(result, metric)
    if (!isUsable || !names.includes(name) || result === undefined || value === undefined) return []
    return result.round === run.rounds ? [[name, { value, samples: result.samples }] as const] : []
  })
  return new Map(entries)
}

/** Only a complete cross-validation counts. Several of them have two spreads: over the sites, and over the repetitions. */
function spreadsOfFolds(chains: readonly RunChain[], { metric, over }: Question): Spread[] {
  // Nobody trains in an evaluation, so only its fold shows who took part.
  const trainings = chains.flatMap((chain) => chain.find(({ evaluates }) => evaluates === undefined) ?? [])
  const { required: sites, absent } = sitesOfFolds(trainings, metric)
  const scored = chains.flatMap((chain) => {
    const [run] = chain
    const heldOut = heldOutSite(run)
    const value = heldOut && !chain.some(isVoidRun) ? heldOutScore({ run, heldOut }, metric) : undefined
    if (heldOut === undefined || value === undefined) return []
    return { chain, value, site: heldOut.name, repetition: repetitionOf(chain, over) }
  })
  const first = firstAttempts(scored, ({ site, repetition }) => JSON.stringify([site, repetition]))
  const repetitions = [...Map.groupBy(first, ({ repetition }) => repetition).values()]
  const complete = repetitions.filter((folds) =>
    sites.every((name) => folds.some(({ site }) => site === name)),
  )
  const sampleOf = (folds: typeof scored): Sample => ({
    value: mean(folds.map(({ value }) => value)),
    chains: folds.map(({ chain }) => chain),
  })
  const unscored = sites.filter((name) => !first.some(({ site }) => site === name))
  const cautions = [
    complete.length < repetitions.length && 'A cross-validation counts only once each site has a score.',
    unscored.length > 0 && `There is no held-out score of ${unscored.join(', ')}.`,
    absent.length > 0 && `${absent.join(', ')} took part in no fold.`,
  ]
  const common = { sites, caution: cautions.filter(Boolean).join(' ') }
  const bySite = [...Map.groupBy(complete.flat(), ({ site }) => site).values()]
  const overSites = { ...common, over: ['held-out site'], samples: bySite.map(sampleOf) }
  if (complete.length < 2) return [overSites]
  return [overSites, { ...common, over: variedAmong(chains, over), samples: complete.map(sampleOf) }]
}

const countValues = (chains: readonly RunChain[], name: string): number =>
  new Set(chains.map((chain) => repetitionOf(chain, [name]))).size

const variedAmong = (chains: readonly RunChain[], over: readonly string[]): string[] =>
  over.filter((name) => countValues(chains, name) > 1)

function summarise(chains: readonly RunChain[], spread: Spread, question: Question): ExperimentMean {
  const { study, metric, over } = question
  const { samples, sites, caution, lowestSite, highestSite } = spread
  const all = chains.map(([run]) => run)
  const counted = chains.filter((chain) => samples.some((sample) => sample.chains.includes(chain)))
  const equal = findEqualModels(samples.map((sample) => sample.chains.map(([run]) => run)))
  const values = samples.map(({ value }) => value)
  const attemptOf = (chain: RunChain) =>
    JSON.stringify([heldOutSite(chain[0])?.name, repetitionOf(chain, over)])
  const countedAttempts = new Map(counted.map((chain) => [attemptOf(chain), chain[0]]))
  const sourcesBy = (field: 'from' | 'evaluates') => [...new Set(all.flatMap((run) => run[field] ?? []))]
  return {
    metric,
    settings: Object.fromEntries(
      Object.entries(all[0]?.settings ?? {}).filter(([name]) => !over.includes(name)),
    ),
    f: all[0]?.f,
    from: sourcesBy('from'),
    evaluates: sourcesBy('evaluates'),
    over: spread.over,
    isHeldOut: all.some((run) => heldOutSite(run) !== undefined),
    sites,
    runs: counted.map(([{ number }]) => number),
    leftOut: chains
      .filter((chain) => !counted.includes(chain))
      .map((chain) => ({
        run: chain[0].number,
        reason: whyUncounted(chain[0], countedAttempts.get(attemptOf(chain))),
      })),
    count: values.length,
    ...(values.length > 0 && { mean: mean(values), min: Math.min(...values), max: Math.max(...values) }),
    sd: values.length > 1 && equal.length === 0 ? sampleDeviation(values) : undefined,
    lowestSite,
    highestSite,
    cautions: [...(caution ? [caution] : []), ...cautionsAbout(counted, equal, study)],
  }
}

function sampleDeviation(values: readonly number[]): number {
  const centre = mean(values)
  return Math.sqrt(values.reduce((sum, value) => sum + (value - centre) ** 2, 0) / (values.length - 1))
}
