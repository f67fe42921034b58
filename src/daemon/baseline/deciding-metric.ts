/** Chooses the metric by which a verdict compares two models. */

import { metricAmong, signOfMetric, usualName } from '../../util/metric-names.ts'
import type { BestMetric } from '../state/best-round.ts'

/** Why a metric decides. */
export type MetricReason =
  'named' | 'one class' | 'rare class' | 'balanced classes' | 'task' | 'unknown classes' | 'only'

export interface DecidingMetric extends BestMetric {
  readonly reason: MetricReason
}

/** Returns those of the metrics whose direction is known. */
export function knownMetrics(names: readonly string[]): BestMetric[] {
  return names.flatMap((name) => {
    const sign = signOfMetric(name)
    return sign === undefined ? [] : [{ name, sign }]
  })
}

/** Whether a class has less than half of an even share. Among two classes, that is less than a quarter. */
export function hasRareClass(classSizes: readonly number[]): boolean {
  const total = classSizes.reduce((sum, size) => sum + size, 0)
  return classSizes.some((size) => size < total / (2 * classSizes.length))
}

/**
 * Chooses Dice for segmentation, the AUC or else the loss if a class is rare, and the accuracy for other classes. A script
 * that returns no labels is judged by its `auc`, `balancedAccuracy` or `f1`. Anything else is judged by the loss. Returns
 * undefined if no metric suits.
 *
 * @param names the metrics that the global model has
 * @param classSizes the number of test samples of each class, if that is known
 */
export function decidingMetric(
  names: readonly string[],
  classSizes: readonly number[] | undefined,
  named: BestMetric | undefined,
): DecidingMetric | undefined {
  const found = metricAmong(names, named)
  if (found) return { ...found, reason: 'named' }
  const known = knownMetrics(names)
  const first = (reason: MetricReason, ...wanted: string[]) => {
    const [metric] = wanted.flatMap((name) => known.filter((one) => usualName(one.name) === name))
    return metric && { ...metric, reason }
  }
  const segments = first('task', 'dice')
  if (segments) return segments
  if (classSizes?.length === 1) return first('one class', 'loss')
  if (classSizes !== undefined && hasRareClass(classSizes))
    return first('rare class', 'auc', 'loss', 'balancedAccuracy', 'f1')
  return (
    (classSizes && first('balanced classes', 'accuracy')) ??
    first('task', 'auc', 'balancedAccuracy', 'f1') ??
    // An accuracy may only show how frequent the most frequent class is.
    first(names.includes('accuracy') ? 'unknown classes' : 'task', 'loss') ??
    first('task', 'rootMeanSquaredError', 'meanAbsoluteError', 'perplexity') ??
    first('only', 'accuracy')
  )
}
