/** Compares sites that have each measured a model on their own test data. Simulations and stress tests share it. */

export interface RankedMetric {
  readonly name: string
  /** 1 if a higher value is better, and -1 if a lower one is. */
  readonly sign: 1 | -1
}

export const accuracyMetric: RankedMetric = { name: 'accuracy', sign: 1 }
export const lossMetric: RankedMetric = { name: 'loss', sign: -1 }

export interface SiteValue {
  /** Null if the site has reported no finite value. */
  readonly value: number | null
  /** The number of test samples, if it is known. */
  readonly samples?: number | undefined
}

/** Returns the first of the worst. A site without a value is worse than all others, because its model may be ruined. */
export function worstOf<Site extends SiteValue>(sites: readonly Site[], sign: 1 | -1): Site | undefined {
  const quality = ({ value }: Site) => (value === null ? -Number.MAX_VALUE : sign * value)
  return sites.toSorted((a, b) => quality(a) - quality(b))[0]
}

/** Two scripts with one model and one test set may still round their sums differently. */
const relativeRounding = 1e-6

/** False if the sites agree, as those do that share one test set and one model. */
export function differ([first, ...others]: readonly (number | null)[]): boolean {
  return others.some((other) =>
    other === null || typeof first !== 'number'
      ? other !== first
      : Math.abs(other - first) > relativeRounding * Math.abs(first),
  )
}

/** A score such as the accuracy is far worse if it lies this much below the other sites' median. */
const farScoreGap = 0.1

/** A loss or an error is far worse if it is this many times the other sites' median. */
const farLossRatio = 2

/** With few test samples, an accuracy must also lie this many standard errors below the median. */
const farStandardErrors = 3

/** A site that is far worse than the other sites of its run, whose median is `median`. */
export type OddSite<Site> = Site & { readonly value: number; readonly median: number }

/** @param sites those of one run */
export function findOddSites<Site extends SiteValue>(
  sites: readonly Site[],
  metric: RankedMetric,
): OddSite<Site>[] {
  return sites.flatMap((site) => {
    const { value, samples } = site
    const median = medianOf(sites.flatMap((other) => (other === site ? [] : (other.value ?? []))))
    if (value === null || median === undefined) return []

    const gap = metric.sign * (median - value)
    return gap > toleratedGap(metric, median, samples) ? [{ ...site, value, median }] : []
  })
}

function toleratedGap({ name, sign }: RankedMetric, median: number, samples: number | undefined): number {
  // A ratio means nothing for a loss that can be negative, such as a log-likelihood.
  if (sign < 0) return (farLossRatio - 1) * (median < 0 ? Math.max(1, -median) : median)

  const scoreGap = farScoreGap * Math.max(1, Math.abs(median))
  const hasStandardError = name === accuracyMetric.name && samples && median >= 0 && median <= 1
  if (!hasStandardError) return scoreGap
  return Math.max(scoreGap, farStandardErrors * Math.sqrt((median * (1 - median)) / samples))
}

function medianOf(values: readonly number[]): number | undefined {
  const sorted = values.toSorted((a, b) => a - b)
  const middle = (sorted.length - 1) / 2
  const [low, high] = [sorted[Math.floor(middle)], sorted[Math.ceil(middle)]]
  return low === undefined || high === undefined ? undefined : (low + high) / 2
}

export const formatSiteValue = (value: number | null): string =>
  value === null ? 'no value' : `${Number(value.toPrecision(4))}`
