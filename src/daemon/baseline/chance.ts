/** A test of two shares, and the distribution of Student's t. */
import { normal95, wilsonInterval } from '../../util/wilson-interval.ts'

/**
 * Whether two shares differ at 95 %, by Newcombe's hybrid score interval. It takes the shares as independent. Two
 * models mostly err on the same samples, so the test is cautious.
 *
 * It accounts for the choice of test samples, but not for the seed of the training.
 */
export function differSignificantly(a: number, b: number, samples: number, z = normal95): boolean {
  const [low, high] = [Math.min(a, b), Math.max(a, b)]
  return (
    high - low >
    Math.hypot(high - wilsonInterval(high, samples, z)[0], wilsonInterval(low, samples, z)[1] - low)
  )
}

/** More degrees of freedom change a quantile by less than 0.0001. */
const maxDegrees = 100_000

/** Returns the t with P(|T| < t) = `confidence`, for a whole number of degrees of freedom from 1. */
export function studentQuantile(confidence: number, degrees = maxDegrees): number {
  const bounded = Math.min(degrees, maxDegrees)
  let [low, high] = [0, Math.PI / 2]
  for (let i = 0; i < 50; i++) {
    const angle = (low + high) / 2
    if (studentMass(angle, bounded) < confidence) low = angle
    else high = angle
  }
  return Math.sqrt(bounded) * Math.tan(low)
}

/** Returns P(|T| < sqrt(degrees) * tan(angle)), by 26.7.3 and 26.7.4 of Abramowitz and Stegun. */
function studentMass(angle: number, degrees: number): number {
  const cosine = Math.cos(angle)
  const isOdd = degrees % 2 === 1
  let term = isOdd ? cosine : 1
  let sum = 0
  for (let power = Number(isOdd); power <= degrees - 2; power += 2) {
    sum += term
    term *= (cosine ** 2 * (power + 1)) / (power + 2)
  }
  return isOdd ? (2 / Math.PI) * (angle + Math.sin(angle) * sum) : Math.sin(angle) * sum
}
