/** The AUC: the share of pairs of a positive and a negative case in the right order. A tie counts half. */

/** Takes the cases level by level, from the lowest score to the highest. Their numbers need not be whole. */
export class AucSum {
  readonly #positives: number
  readonly #negatives: number
  #positivesBelow = 0
  #negativesBelow = 0
  #orderedPairs = 0

  /** Takes the numbers of all cases. */
  constructor(positives: number, negatives: number) {
    this.#positives = positives
    this.#negatives = negatives
  }

  /**
   * Adds the cases with the next score. Returns their placements: the share of the other kind's cases that each is ordered
   * rightly against (DeLong, DeLong and Clarke-Pearson, Biometrics 44, 1988). The mean placement of either kind is the AUC.
   */
  addLevel(positives: number, negatives: number): { ofPositive: number; ofNegative: number } {
    const lowerNegatives = this.#negativesBelow + negatives / 2
    const higherPositives = this.#positives - this.#positivesBelow - positives / 2
    this.#orderedPairs += positives * lowerNegatives
    this.#positivesBelow += positives
    this.#negativesBelow += negatives
    return { ofPositive: lowerNegatives / this.#negatives, ofNegative: higherPositives / this.#positives }
  }

  /** NaN without cases of both kinds. */
  get value(): number {
    return this.#orderedPairs / (this.#positives * this.#negatives)
  }
}
