/** Turns a model's scores into log-odds. Unlike probabilities, these still order the cases of a confident model. */

/** The log-odds of the largest number below 1. They stand for a probability of 1, and their negative for one of 0. */
const certain = 53 * Math.LN2

/** Returns the index of the highest score, and the first one among equals. */
export function highestOf(scores: ArrayLike<number>): number {
  let best = 0
  for (let i = 1; i < scores.length; i++) if (Number(scores[i]) > Number(scores[best])) best = i
  return best
}

/** Writes the log-odds of each class against all others, under the softmax of one case's `logits`. */
export function writeLogOdds(logits: ArrayLike<number>, into: Float64Array): void {
  const best = highestOf(logits)
  const largest = Number(logits[best])
  // Starting above -Infinity keeps the differences defined if all other classes are impossible.
  let second = -Number.MAX_VALUE
  for (let i = 0; i < logits.length; i++) if (i !== best) second = Math.max(second, Number(logits[i]))

  // The best class stays out of the sum, because the others could vanish beside it.
  let others = 0
  for (let i = 0; i < logits.length; i++) if (i !== best) others += Math.exp(Number(logits[i]) - second)
  const othersToBest = others * Math.exp(second - largest)

  for (let i = 0; i < logits.length; i++) {
    const gap = Number(logits[i]) - largest
    const logOdds =
      gap === 0 ? largest - second - Math.log(others) : gap - Math.log1p(othersToBest - Math.exp(gap))
    into[i] = Math.max(-Number.MAX_VALUE, Math.min(Number.MAX_VALUE, logOdds))
  }
}

/** Returns finite log-odds for the probabilities of one class, in exactly the same order and with the same ties. */
export function logOddsOfProbabilities(probabilities: Float64Array): Float64Array {
  const sorted = probabilities.toSorted()
  const converted = new Float64Array(sorted.length)
  let above = Number.MAX_VALUE
  for (let i = sorted.length - 1; i >= 0; i--) {
    const probability = Number(sorted[i])
    // Rounding can give two neighbouring probabilities the same log-odds.
    if (probability !== sorted[i + 1]) above = Math.min(logit(probability), justBelow(above))
    converted[i] = above
  }
  return probabilities.map((probability) => Number(converted[firstIndexOf(sorted, probability)]))
}

/** The cross-entropy of a case whose true class has these log-odds. */
export function crossEntropyOf(logOdds: number): number {
  return Math.max(-logOdds, 0) + Math.log1p(Math.exp(-Math.abs(logOdds)))
}

export function logit(probability: number): number {
  if (probability === 0) return -certain
  if (probability === 1) return certain
  return Math.log(probability) - Math.log1p(-probability)
}

function justBelow(value: number): number {
  return value - Math.max(Math.abs(value) * Number.EPSILON, Number.MIN_VALUE)
}

function firstIndexOf(sorted: Float64Array, value: number): number {
  let low = 0
  let high = sorted.length - 1
  while (low < high) {
    const middle = (low + high) >>> 1
    if (Number(sorted[middle]) < value) low = middle + 1
    else high = middle
  }
  return low
}
