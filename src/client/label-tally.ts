/** Compares the first training batches with the counts of the balanced loss, as python/medoid/_label_tally.py does. */
import { warn } from './output.ts'

/** The pixels of one mask are correlated, so a few masks tell nothing. */
const minSamples = 100
const enoughSamples = 2000
/** A class contradicts its count if it exceeds both limits. */
const maxRatio = 1.5
const maxDeviations = 5

export class LabelTally {
  readonly #counts: readonly number[]
  readonly #total: number
  readonly #seen: number[]
  #labels = 0
  #samples = 0

  constructor(counts: readonly number[]) {
    this.#counts = counts
    this.#total = counts.reduce((total, count) => total + count, 0)
    this.#seen = counts.map(() => 0)
  }

  /** @param targets a distribution over the classes for each label of the batch */
  add(targets: readonly (readonly number[])[], samples: number): void {
    if (this.#hasSeen(enoughSamples)) return
    for (const target of targets) {
      const label = target.findIndex((share) => share > 0.5)
      if (label < 0) continue
      this.#seen[label] = (this.#seen[label] ?? 0) + 1
      this.#labels += 1
    }
    this.#samples += samples
    if (this.#hasSeen(minSamples) && this.#contradictsCounts())
      warn(
        "The training batches have other class frequencies than the counts of balancedLoss, so its probabilities are wrong. Remove any sampler that balances the classes, and count this site's training labels.",
      )
  }

  /** Batches may be sorted by class, so only whole epochs tell. */
  #hasSeen(samples: number): boolean {
    return this.#samples >= samples && this.#labels >= this.#total
  }

  #contradictsCounts(): boolean {
    const beyondEpoch = this.#labels % this.#total
    return this.#counts.some((count, i) => {
      const pair = [this.#seen[i] ?? 0, (count * this.#labels) / this.#total]
      const [less, more] = [Math.min(...pair), Math.max(...pair)]
      return more > maxRatio * less && more - less > beyondEpoch + maxDeviations * Math.sqrt(more)
    })
  }
}
