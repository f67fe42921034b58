/** Compares two models by one metric, and finds the other metrics that contradict it. */
import type { BestMetric } from '../state/best-round.ts'
import { differSignificantly, studentQuantile } from './chance.ts'
import { knownMetrics } from './deciding-metric.ts'
import { areSameCases, pairedUncertainty } from './paired-gain.ts'
import { type Tested, valuesOf } from './scores.ts'

/** The confidence of a verdict's main claim. */
export const mainConfidence = 0.95

/** That of each further claim. With these, a verdict on equally good models makes some claim in about 6 of 100 runs. */
export const furtherConfidence = 0.995

export interface Gain {
  readonly metric: string
  /** The metric of the model that is judged, and of its rival. */
  readonly values: readonly [model: number, rival: number]
  /** By how much the model is better. It is positive for a lower loss too. */
  readonly gain: number
  readonly confidence: number
  /** The confidence interval of `gain`, from the same cases; null if it is unknown. */
  readonly interval: readonly [number, number] | null
  readonly standardError: number | null
  /** Whether the difference is too large for chance; null if that is unknown. */
  readonly isClear: boolean | null
  /** Whether a score differs by 0.02 or 2 %, or an error by a tenth. It matters where `isClear` is unknown. */
  readonly isLarge: boolean
  /** Why there is no interval. */
  readonly lacks?: 'cases' | 'same cases' | 'matching cases'
}

export interface ModelComparison extends Gain {
  /** The other metrics by which the other model is clearly better, or far better if the uncertainty is unknown. */
  readonly contradictions: readonly Gain[]
}

/** Returns undefined if a model lacks the metric. */
export function measureGain(
  { name, sign }: BestMetric,
  model: Tested,
  rival: Tested,
  confidence: number,
): Gain | undefined {
  const [value, other] = [model, rival].map((one) => valuesOf(one).get(name))
  if (value === undefined || other === undefined) return undefined
  const size = Math.max(Math.abs(value), Math.abs(other))
  // A script may have computed in float32.
  const gain = Math.abs(value - other) <= 1e-7 * size ? 0 : sign * (value - other)
  const isLarge = gain !== 0 && Math.abs(gain) >= (sign > 0 ? 0.02 * Math.max(1, size) : 0.1 * size)
  const known = { metric: name, values: [value, other], gain, confidence, isLarge } as const
  const unknown = (lacks: NonNullable<Gain['lacks']>): Gain => {
    const isClear = name === 'accuracy' && differInAccuracy(value, other, model.samples, confidence)
    return { ...known, interval: null, standardError: null, isClear: isClear || null, lacks }
  }

  if (model.cases === undefined || rival.cases === undefined) return unknown('cases')
  if (!areSameCases(model.cases, rival.cases)) return unknown('same cases')
  const uncertainty = pairedUncertainty(
    name,
    { value, cases: model.cases },
    { value: other, cases: rival.cases },
  )
  if (uncertainty === undefined) return unknown('matching cases')
  const { standardError, degrees } = uncertainty
  const radius = standardError * studentQuantile(confidence, degrees)
  return {
    ...known,
    interval: [gain - radius, gain + radius],
    standardError,
    isClear: Math.abs(gain) > radius,
  }
}

/** A share's variance is known without the cases. So a large difference is clear, although a small one may be real too. */
function differInAccuracy(a: number, b: number, samples: number, confidence: number): boolean {
  const areShares = [a, b].every((share) => share >= 0 && share <= 1)
  return areShares && samples > 0 && differSignificantly(a, b, samples, studentQuantile(confidence))
}

/**
 * Returns undefined if a model lacks the metric.
 *
 * @param otherRival the rival in the other metrics, if `rival` has only this one
 */
export function compareModels(
  metric: BestMetric,
  model: Tested,
  rival: Tested,
  confidence: number,
  otherRival = rival,
): ModelComparison | undefined {
  const main = measureGain(metric, model, rival, confidence)
  if (main === undefined) return undefined
  const contradictions = knownMetrics([...valuesOf(model).keys()]).flatMap((other) => {
    const found =
      other.name === metric.name ? undefined : measureGain(other, model, otherRival, furtherConfidence)
    const isOpposite = found !== undefined && (main.gain > 0 ? found.gain < 0 : found.gain > 0)
    return isOpposite && (found.isClear ?? found.isLarge) ? [found] : []
  })
  return { ...main, contradictions }
}
