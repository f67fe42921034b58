/**
 * The privacy accountant: Rényi differential privacy of the Poisson-sampled Gaussian mechanism (Mironov, Talwar and
 * Zhang, 2019), for adding or removing one record.
 */

/** The Rényi orders at which costs are computed: 2 to 256. */
export const renyiOrders: readonly number[] = Array.from({ length: 255 }, (_, i) => i + 2)

/** Repeated releases of a sum to which each record adds a vector of length at most 1. */
export interface GaussianSteps {
  /** The probability that a record is in a step; 1 for all records. */
  readonly sampling: number
  /** The standard deviation of the noise. */
  readonly noise: number
  readonly steps: number
}

/** Returns the Rényi divergence of all `parts` together, at one whole `order`. */
export function renyiCost(parts: readonly GaussianSteps[], order: number): number {
  return parts.reduce((sum, part) => (part.steps === 0 ? sum : sum + part.steps * stepCost(part, order)), 0)
}

/**
 * The cost is ln E[exp((k^2 - k) / (2 noise^2))] / (order - 1), for k from a binomial distribution. This function sums
 * the excess of that mean over 1, in logarithms. So a tiny cost keeps its digits, and a huge one does not overflow.
 */
function stepCost({ sampling, noise }: GaussianSteps, order: number): number {
  const scale = 1 / (2 * noise * noise)
  if (sampling === 1) return order * scale
  const odds = Math.log(sampling) - Math.log1p(-sampling)
  let probability = order * Math.log1p(-sampling) + Math.log(order) + odds
  let excess = Number.NEGATIVE_INFINITY
  for (let k = 2; k <= order; k++) {
    probability += Math.log((order - k + 1) / k) + odds
    const exponent = (k * k - k) * scale
    excess = addLogarithms(excess, probability + exponent + Math.log(-Math.expm1(-exponent)))
  }
  return addLogarithms(0, excess) / (order - 1)
}

/** Returns ln(e^a + e^b). */
function addLogarithms(a: number, b: number): number {
  return a === b ? a + Math.LN2 : Math.max(a, b) + Math.log1p(Math.exp(-Math.abs(a - b)))
}

/** Converts a Rényi divergence at one order to epsilon (Canonne, Kamath and Steinke, 2020). */
export function epsilonAtOrder(cost: number, order: number, delta: number): number {
  return Math.max(0, cost + Math.log1p(-1 / order) - (Math.log(delta) + Math.log(order)) / (order - 1))
}

/** Returns the epsilon of all `parts` together, and the order that proves it. Without a step, epsilon is 0. */
export function accountFor(
  parts: readonly GaussianSteps[],
  delta: number,
): { readonly epsilon: number; readonly order: number } {
  let best = { epsilon: parts.some(({ steps }) => steps > 0) ? Number.POSITIVE_INFINITY : 0, order: 2 }
  for (const order of renyiOrders) {
    const cost = renyiCost(parts, order)
    // The cost grows with the order, and the conversion subtracts less than 2.
    if (cost - 2 > best.epsilon) break
    const epsilon = epsilonAtOrder(cost, order, delta)
    if (epsilon < best.epsilon) best = { epsilon, order }
  }
  return best
}

/** The limit that a run must keep, and the number of its gradient steps. */
export interface PrivacyTarget {
  readonly epsilon: number
  readonly delta: number
  readonly sampling: number
  /** Rounds times local steps. */
  readonly steps: number
}

/** The standard deviations of a run's noise. */
export interface NoiseLevels {
  /** For each coordinate of the sum of clipped gradients: sigma. */
  readonly noise: number
  /** For each count of a class: s. */
  readonly countNoise: number
}

/** The counts get this many times the noise with which they would use up the whole epsilon. */
const countNoiseFactor = 5

/** Returns the least noise with which one release of the class counts and all steps together keep `target`. */
export function calibrateNoise({ epsilon, delta, sampling, steps }: PrivacyTarget): NoiseLevels {
  const fits = (parts: readonly GaussianSteps[]) => accountFor(parts, delta).epsilon <= epsilon
  const countNoise = countNoiseFactor * leastNoise((noise) => fits([{ sampling: 1, noise, steps: 1 }]))
  const noise = leastNoise((noise) => fits(releasesOf({ sampling, noise, countNoise }, steps)))
  return { noise, countNoise }
}

/** Lists what a run has released after `steps` gradient steps: the class counts once, and the steps. */
export function releasesOf(
  { sampling, noise, countNoise }: NoiseLevels & { readonly sampling: number },
  steps: number,
): GaussianSteps[] {
  return [
    { sampling: 1, noise: countNoise, steps: 1 },
    { sampling, noise, steps },
  ]
}

/** Bisects in logarithms, to a relative 1e-6, and returns the upper end. */
function leastNoise(isEnough: (noise: number) => boolean): number {
  let [low, high] = [1e-2, 1e12]
  if (!isEnough(high)) throw new RangeError('No noise is enough for this epsilon and delta.')
  while (high > low * (1 + 1e-6)) {
    const middle = Math.sqrt(low * high)
    if (isEnough(middle)) high = middle
    else low = middle
  }
  return high
}

/** Above this noise ratio, attackers can make a swarm worse than training alone without privacy. */
export const maxSafeNoiseRatio = 0.2

/** Returns the length of a round's mean noise, in lengths of a clipped gradient. */
export function noiseRatio(run: {
  readonly noise: number
  readonly sampling: number
  /** The number of trained parameters. */
  readonly dimension: number
  readonly records: number
  /** Gradient steps in a round. */
  readonly local: number
}): number {
  return (run.noise * Math.sqrt(run.dimension / run.local)) / (run.sampling * run.records)
}
