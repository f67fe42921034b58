/** The area under the ROC curve of one class. */
import { AucSum } from './auc-sum.ts'

/**
 * The most scores, over all test cases and classes, from which a built-in model's AUC is computed exactly.
 *
 * They take 32 MB. Beyond that, scores whose log-odds differ by less than 1/64 may count as tied.
 */
export const maxExactScores = 4_000_000

/** The width of a histogram's bin, in log-odds. */
const binWidth = 1 / 64
const bins = 4096

/** The scores of the samples that belong to the class, and those of the other samples. */
interface Sides<T> {
  readonly own: T
  readonly others: T
}

/** Collects the scores (log-odds) that a model gives to one class, to compute the AUC. */
export class RocScores {
  readonly #maxKept: number
  #kept: Sides<number[]> = { own: [], others: [] }
  /** They replace `#kept` once that is full. */
  #histograms: Sides<Uint32Array> | undefined

  /** @param maxKept the number of scores up to which the AUC is exact */
  constructor(maxKept: number) {
    this.#maxKept = maxKept
  }

  add(score: number, isOwn: boolean): void {
    // NaN has no rank. The loss shows that it has occurred.
    if (Number.isNaN(score)) return

    const { own, others } = this.#kept
    if (this.#histograms === undefined && own.length + others.length >= this.#maxKept) {
      this.#histograms = { own: histogramOf(own), others: histogramOf(others) }
      this.#kept = { own: [], others: [] }
    }

    const side = isOwn ? 'own' : 'others'
    if (this.#histograms === undefined) this.#kept[side].push(score)
    else countIn(this.#histograms[side], score)
  }

  /**
   * The AUC. Pairs every sample of the class with every other sample. The AUC is the share of these pairs in which the
   * sample of the class has the higher score. A tie counts half. Null if there is no such pair.
   */
  get area(): number | null {
    return this.#histograms === undefined ? exactArea(this.#kept) : binnedArea(this.#histograms)
  }
}

function exactArea({ own, others }: Sides<readonly number[]>): number | null {
  if (own.length === 0 || others.length === 0) return null

  const [positives, negatives] = [Float64Array.from(own).sort(), Float64Array.from(others).sort()]
  const sum = new AucSum(own.length, others.length)
  for (let [i, j] = [0, 0]; i < positives.length; ) {
    const score = Math.min(Number(positives[i]), negatives[j] ?? Number.POSITIVE_INFINITY)
    const [firstPositive, firstNegative] = [i, j]
    while (positives[i] === score) i++
    while (negatives[j] === score) j++
    sum.addLevel(i - firstPositive, j - firstNegative)
  }
  return sum.value
}

function binnedArea({ own, others }: Sides<Uint32Array>): number | null {
  const countOf = (histogram: Uint32Array) => histogram.reduce((total, count) => total + count, 0)
  const sum = new AucSum(countOf(own), countOf(others))
  for (let bin = 0; bin < bins; bin++) sum.addLevel(own[bin] ?? 0, others[bin] ?? 0)
  return Number.isNaN(sum.value) ? null : sum.value
}

function histogramOf(scores: readonly number[]): Uint32Array {
  const histogram = new Uint32Array(bins)
  for (const score of scores) countIn(histogram, score)
  return histogram
}

function countIn(histogram: Uint32Array, score: number): void {
  const bin = Math.max(0, Math.min(bins - 1, Math.floor(score / binWidth + bins / 2)))
  histogram[bin] = (histogram[bin] ?? 0) + 1
}
