/** Judges a member's models by the metric that suits its task, or that its user has named. */

import type { ScoredCases } from '../../data/cases.ts'
import { usualName } from '../../util/metric-names.ts'
import type { BestMetric } from '../state/best-round.ts'
import { readingsOf } from './case-influence.ts'
import { compareModels, furtherConfidence, type ModelComparison, mainConfidence } from './compare-models.ts'
import { type DecidingMetric, decidingMetric, type MetricReason } from './deciding-metric.ts'
import { type Tested, valuesOf } from './scores.ts'

export interface JudgedBy {
  readonly metric: string
  readonly direction: 'max' | 'min'
  readonly reason: MetricReason
  /** The metric that the user has named, if the results lack it. */
  readonly absent?: string
  /** Whether medoid has computed figures from the global model's scores. */
  readonly hasScores: boolean
}

export interface Judgement extends JudgedBy {
  /** Each model's value of the metric; null if it has none. */
  readonly values: Readonly<Record<'together' | 'alone' | 'own', number | null>>
  /** What the member could have had without the swarm: its baseline, or a constant answer if that is better. */
  readonly rival: 'alone' | 'mostFrequent'
  /** The global model against the rival. Null if one of them has no finite value. */
  readonly together: ModelComparison | null
  /** The personalised model against the rival. Present only if it is made from the global model by fine-tuning. */
  readonly fineTuned?: ModelComparison | undefined
  /** The personalised model against the global one. */
  readonly ownOverTogether?: ModelComparison | undefined
}

/** The judgement of `--personalise`: the personalised model against the global one, on the test samples. */
export type FineTuningJudgement = JudgedBy & { readonly ownOverTogether: ModelComparison }

export interface JudgedModels {
  readonly together: Tested
  /** Null if that training has diverged. */
  readonly alone: Tested | null
  readonly own?: Tested | undefined
  readonly isFineTuned: boolean
  /** The most frequent class of the training samples. @default that of the test samples */
  readonly mostFrequent?: string | undefined
}

function chooseMetric(models: readonly Tested[], named: BestMetric | undefined): DecidingMetric | undefined {
  const names = models.flatMap((model) => [...valuesOf(model).keys()])
  const sizes = models.map(({ byClass, classSizes }) => byClass?.map(({ samples }) => samples) ?? classSizes)
  const classSizes = sizes.find((one) => one !== undefined)?.filter((size) => size > 0)
  return decidingMetric(names, classSizes, named)
}

function judgedBy(
  { name, sign, reason }: DecidingMetric,
  named: BestMetric | undefined,
  together: Tested,
): JudgedBy {
  const absent = named && reason !== 'named' ? { absent: named.name } : {}
  return {
    metric: name,
    direction: sign > 0 ? 'max' : 'min',
    reason,
    ...absent,
    hasScores: together.figures !== undefined,
  }
}

/** Returns undefined if no metric suits. */
export function judgeModels(models: JudgedModels, named?: BestMetric): Judgement | undefined {
  const { together, alone, own, isFineTuned } = models
  const metric = chooseMetric(alone ? [together, alone] : [together], named)
  if (metric === undefined) return undefined
  const metricOf = (model: Tested | null | undefined) => (model && valuesOf(model).get(metric.name)) ?? null

  const constant = constantAnswer(models, metric)
  const isConstantBetter =
    constant !== undefined && Number(metricOf(constant)) > (metricOf(alone) ?? -1) + 1e-6
  const rival = isConstantBetter ? constant : alone
  const againstRival = (model: Tested, confidence: number) =>
    rival && compareModels(metric, model, rival, confidence, alone ?? rival)
  const fineTuned = own && isFineTuned && againstRival(own, furtherConfidence)
  const ownOverTogether = own && compareModels(metric, own, together, furtherConfidence)
  return {
    ...judgedBy(metric, named, together),
    values: { together: metricOf(together), alone: metricOf(alone), own: metricOf(own) },
    rival: isConstantBetter ? 'mostFrequent' : 'alone',
    together: againstRival(together, mainConfidence) ?? null,
    ...(fineTuned && { fineTuned }),
    ...(ownOverTogether && { ownOverTogether }),
  }
}

/** Returns undefined if no metric suits. */
export function judgeFineTuning(
  together: Tested,
  own: Tested,
  named?: BestMetric,
): FineTuningJudgement | undefined {
  const metric = chooseMetric([together, own], named)
  const ownOverTogether = metric && compareModels(metric, own, together, mainConfidence)
  return metric && ownOverTogether && { ...judgedBy(metric, named, together), ownOverTogether }
}

/** The metrics in which a useless model can beat a worse one, although a constant answer beats both. */
const constantMetrics = ['accuracy', 'auc', 'balancedAccuracy']

/** Returns the result of always answering the most frequent class, if the cases are known and the metric has one. */
function constantAnswer(
  { together, mostFrequent }: JudgedModels,
  { name, sign }: BestMetric,
): Tested | undefined {
  const scored = together.cases?.scored
  const isShare = Number(valuesOf(together).get(name)) <= 1
  if (scored === undefined || sign < 0 || !isShare || !constantMetrics.includes(usualName(name)))
    return undefined
  const answer = mostFrequent === undefined ? mostFrequentLabel(scored) : scored.classes.indexOf(mostFrequent)
  const predicted = scored.labels.map(() => answer)
  const cases = {
    scored: { ...scored, predicted, logOdds: new Float64Array(scored.logOdds.length) },
    losses: together.cases?.losses?.map(() => 0),
  }
  const value = readingsOf(name, cases)[0]?.value ?? Number.NaN
  return { samples: together.samples, accuracy: null, loss: null, metrics: { [name]: value }, cases }
}

function mostFrequentLabel({ classes, labels }: ScoredCases): number {
  const sizes = classes.map(() => 0)
  for (const label of labels) sizes[label] = (sizes[label] ?? 0) + 1
  return sizes.indexOf(sizes.reduce((a, b) => Math.max(a, b)))
}
