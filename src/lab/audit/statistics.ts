/** The statistics of an audit. */

export function momentsOf(values: ArrayLike<number>): { readonly mean: number; readonly variance: number } {
  const { length } = values
  let [sum, squares] = [0, 0]
  for (let i = 0; i < length; i++) sum += values[i] as number
  for (let i = 0; i < length; i++) squares += ((values[i] as number) - sum / length) ** 2
  return { mean: sum / length, variance: squares / length }
}

/** Pearson's correlation; NaN if a side is constant. */
export function correlation(a: ArrayLike<number>, b: ArrayLike<number>): number {
  const [ofA, ofB] = [momentsOf(a), momentsOf(b)]
  let sum = 0
  for (let i = 0; i < a.length; i++) sum += ((a[i] as number) - ofA.mean) * ((b[i] as number) - ofB.mean)
  return sum / a.length / Math.sqrt(ofA.variance * ofB.variance)
}

/**
 * Returns the epsilon of telling N(mu, 1) from N(0, 1). It solves (Balle and Wang, 2018)
 *
 *     delta = Phi(mu/2 - epsilon/mu) - e^epsilon Phi(-mu/2 - epsilon/mu)
 */
export function gaussianEpsilon(mu: number, delta: number): number {
  if (mu <= 0) return 0
  let [low, high] = [0, mu * (mu / 2 + 10)]
  for (let i = 0; i < 50; i++) {
    const epsilon = (low + high) / 2
    if (deltaAt(epsilon, mu) > delta) low = epsilon
    else high = epsilon
  }
  return low
}

/** The same difference as one integral, whose terms neither cancel nor overflow. */
function deltaAt(epsilon: number, mu: number): number {
  const start = epsilon / mu - mu / 2
  const [from, width] = [Math.max(start, -10), 0.002]
  let sum = 0
  for (let z = from + width / 2; z < 12; z += width)
    sum -= Math.expm1(mu * (start - z)) * Math.exp((-z * z) / 2)
  return (sum * width) / Math.sqrt(2 * Math.PI)
}
