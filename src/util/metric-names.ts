/** The names that scripts have for medoid's metrics, and which way each metric is better. */

const aliases: readonly (readonly [pattern: RegExp, name: string])[] = [
  [/^(?:roc[_ -]?auc|auc[_ -]?roc|auroc|auc)$/i, 'auc'],
  [/^balanced[_ -]?acc(?:uracy)?$/i, 'balancedAccuracy'],
  [/^(?:macro[_ -]?)?f1(?:[_ -]?(?:macro|score))?$/i, 'f1'],
  [/^dice$/i, 'dice'],
  [/^iou$/i, 'iou'],
  [/^(?:recall|sensitivity)$/i, 'recall'],
  [/^precision$/i, 'precision'],
  [/^specificity$/i, 'specificity'],
  [/^mae$/i, 'meanAbsoluteError'],
  [/^rmse$/i, 'rootMeanSquaredError'],
]

/** Returns medoid's own name of a script's metric. */
export const usualName = (name: string): string =>
  aliases.find(([pattern]) => pattern.test(name))?.[1] ?? name

/** Returns the one of `names` that stands for `wanted`. The same spelling wins. */
export function findMetricName(names: Iterable<string>, wanted: string): string | undefined {
  const all = [...names]
  return all.includes(wanted) ? wanted : all.find((name) => usualName(name) === usualName(wanted))
}

/** Returns the metric under the name that it has among `names`, or undefined if it is not there. */
export function metricAmong<Metric extends { readonly name: string }>(
  names: Iterable<string>,
  metric: Metric | undefined,
): Metric | undefined {
  const name = metric && findMetricName(names, metric.name)
  return metric && name !== undefined ? { ...metric, name } : undefined
}

const overClasses = ['auc', 'balancedAccuracy', 'f1', 'recall', 'precision', 'specificity']

/** Whether a metric gives a class the same weight however few cases it has, or is that of one class. */
export const weighsClasses = (name: string): boolean =>
  overClasses.includes(usualName(name)) || /^(?:average[_ -]?precision|auprc|pr[_ -]?auc)$/i.test(name)

const higher = [
  'accuracy',
  'balancedAccuracy',
  'f1',
  'auc',
  'dice',
  'iou',
  'recall',
  'precision',
  'specificity',
]
const lower = ['loss', 'perplexity', 'meanAbsoluteError', 'rootMeanSquaredError']
export const directedMetrics: readonly string[] = [...higher, ...lower]

/** Returns 1 if a higher value is better, -1 if a lower one is, and undefined if medoid does not know. */
export function signOfMetric(name: string): 1 | -1 | undefined {
  if (higher.includes(usualName(name))) return 1
  return lower.includes(usualName(name)) ? -1 : undefined
}
