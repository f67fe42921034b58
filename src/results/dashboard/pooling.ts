/** Combines one metric of several sites. Only some metrics can be pooled; the others get a mean of the sites. */

/** Converts a metric to the mean over samples of which it is a function, and back. */
interface Pooling {
  readonly toMean: (value: number) => number
  readonly fromMean: (mean: number) => number
}

const mean: Pooling = { toMean: (value) => value, fromMean: (value) => value }
const rootOfMean: Pooling = { toMean: (value) => value ** 2, fromMean: Math.sqrt }
const exponentialOfMean: Pooling = { toMean: Math.log, fromMean: Math.exp }

/** The usual names, in lower case and without separators. */
const poolings: readonly (readonly [Pooling, readonly string[]])[] = [
  [mean, ['loss', 'logloss', 'accuracy', 'acc', 'mae', 'meanabsoluteerror', 'mse', 'meansquarederror']],
  [rootOfMean, ['rmse', 'rmsd', 'rmsle', 'rootmeansquarederror', 'rootmeansquareerror']],
  [exponentialOfMean, ['perplexity', 'ppl']],
]

/** Scripts add the name of their data split, as in `val_rmse` or `RMSE/test`. */
const splitName = /^(?:validation|valid|val|eval|test)|(?:validation|valid|val|eval|test)$/

/** Returns a metric's name in lower case, without separators and without the name of a data split. */
function plainMetricName(metric: string): string {
  return metric
    .toLowerCase()
    .replace(/[\s_./-]/g, '')
    .replace(splitName, '')
}

function poolingOf(metric: string): Pooling | undefined {
  const name = plainMetricName(metric)
  return poolings.find(([, names]) => names.includes(name))?.[0]
}

/** Whether the sites' figures determine that of all samples together. An AUC or an F1 score does not. */
export const canPool = (metric: string): boolean => poolingOf(metric) !== undefined

/** Returns the pooled figure if `canPool(metric)`, and otherwise the mean of the sites, weighted by samples. */
export function combineMetric(
  metric: string,
  sites: readonly { readonly value: number; readonly samples: number }[],
): number {
  const { toMean, fromMean } = poolingOf(metric) ?? mean
  const total = sites.reduce((sum, { samples }) => sum + samples, 0)
  return fromMean(sites.reduce((sum, { value, samples }) => sum + (samples / total) * toMean(value), 0))
}
