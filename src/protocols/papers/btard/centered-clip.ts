/**
 * CenteredClip, a robust mean (Karimireddy, He, Jaggi, "Learning from History for Byzantine Robust Optimization", ICML
 * 2021), and a way for peers to check its result without seeing all inputs.
 *
 * To clip a vector means to shorten it to the length tau, if it is longer. CenteredClip subtracts a point v from each
 * input x_i, and clips the differences. The correct result is the v for which the clipped differences sum to zero.
 *
 * To check v:
 * 1. After v is published, the peers draw a random direction z.
 * 2. The sender of each x_i publishes one number: the inner product of its clipped difference with z.
 * 3. These numbers sum to zero if v is correct. For a wrong v, they almost surely do not.
 *
 * All machines compute identical bits, because only additions, multiplications, divisions and square roots are used, in
 * a fixed order. Unlike the rule `centeredclipping`, this code iterates until v converges, up to a limit.
 */
import { type PublicRandomness, publicRandom } from './public-randomness.ts'

/**
 * `centeredClip` stops when an iteration moves its estimate by at most this distance. For a clipping radius `tau` below
 * 1, the distance is multiplied by `tau`.
 */
const convergenceTolerance = 1e-6

export interface ClipOptions {
  /** Clipping radius: a vector farther than tau from the centre has no more influence than a vector at distance tau. */
  readonly tau: number
  readonly iterations?: number
}

/**
 * Returns a robust mean of the vectors. The estimate starts at their coordinate-wise median. Each iteration subtracts
 * the estimate from every vector, clips these differences to a length of at most `tau`, and moves the estimate by their
 * mean. Stops when the estimate converges, or after `iterations` iterations.
 *
 * @param vectors one or more vectors of equal length
 */
export function centeredClip(
  vectors: readonly Float32Array[],
  { tau, iterations = 500 }: ClipOptions,
): Float32Array {
  const center = coordinateMedian(vectors)
  const change = new Float64Array(center.length)
  for (let i = 0; i < iterations; i++) {
    change.fill(0)
    for (const vector of vectors) {
      const factor = clipFactor(euclideanDistance(vector, center), tau) / vectors.length
      for (let k = 0; k < change.length; k++)
        change[k] = (change[k] ?? 0) + factor * ((vector[k] ?? 0) - (center[k] ?? 0))
    }
    let squares = 0
    for (let k = 0; k < change.length; k++) {
      center[k] = (center[k] ?? 0) + (change[k] ?? 0)
      squares += (change[k] ?? 0) ** 2
    }
    if (Math.sqrt(squares) <= convergenceTolerance * Math.min(1, tau)) break
  }
  return Float32Array.from(center)
}

export function clipFactor(distance: number, tau: number): number {
  return distance > tau ? tau / distance : 1
}

export function euclideanDistance(a: ArrayLike<number>, b: ArrayLike<number>): number {
  let squares = 0
  for (let k = 0; k < a.length; k++) {
    const difference = (a[k] ?? 0) - (b[k] ?? 0)
    squares += difference * difference
  }
  return Math.sqrt(squares)
}

function coordinateMedian(vectors: readonly Float32Array[]): Float64Array {
  const middle = Math.floor(vectors.length / 2)
  const values = new Float64Array(vectors.length)
  return Float64Array.from(vectors[0] ?? [], (_, k) => {
    for (const [i, vector] of vectors.entries()) values[i] = vector[k] ?? 0
    values.sort()
    const upper = values[middle] ?? 0
    return vectors.length % 2 === 1 ? upper : ((values[middle - 1] ?? 0) + upper) / 2
  })
}

/**
 * The numbers that a peer publishes so that others can check the aggregated gradient.
 *
 * Gradients are cut into c parts. For part j, take the difference between the peer's gradient and the aggregate:
 * - Entry c + j is the length of this difference.
 * - Entry j is its inner product with a random direction, after the difference has been clipped to the length `tau`.
 */
export type CheckValues = Float64Array

export function drawDirections(
  randomness: PublicRandomness,
  columns: readonly Float32Array[],
): Float64Array[] {
  return columns.map(({ length }, j) => {
    const random = publicRandom(randomness, 'direction', j)
    return Float64Array.from({ length }, () => 2 * random.uniform() - 1)
  })
}

/**
 * Returns the numbers that this peer publishes so that others can check the aggregation. `CheckValues` describes them.
 *
 * @param parts this peer's gradient, cut into parts
 * @param columns the aggregated gradient, cut in the same way
 * @param directions a random direction for each part; the same at all peers
 * @param tau the clipping radius of the rule CenteredClip
 */
export function computeCheckValues(
  parts: readonly Float32Array[],
  columns: readonly Float32Array[],
  directions: readonly Float64Array[],
  tau: number,
): CheckValues {
  const checkValues = new Float64Array(2 * columns.length)
  for (const [j, column] of columns.entries()) {
    const [product, distance] = computeColumnCheckValues(parts[j] ?? column, column, directions[j] ?? [], tau)
    checkValues[j] = product
    checkValues[columns.length + j] = distance
  }
  return checkValues
}

/**
 * Returns two numbers with which other peers can check an aggregate. `part` is one part of a peer's gradient, and
 * `column` is the same part of the aggregated gradient. Both numbers describe the difference `part - column`:
 * - `distance` is its length;
 * - `product` is its inner product with `direction`, after clipping the difference to a length of at most `tau`.
 */
export function computeColumnCheckValues(
  part: Float32Array,
  column: Float32Array,
  direction: ArrayLike<number>,
  tau: number,
): readonly [product: number, distance: number] {
  const distance = euclideanDistance(part, column)
  let product = 0
  for (let k = 0; k < column.length; k++) product += (direction[k] ?? 0) * ((part[k] ?? 0) - (column[k] ?? 0))
  return [product * clipFactor(distance, tau), distance]
}

export interface ColumnLimits {
  readonly tau: number
  /**
   * How much rounding error an aggregate may have and still pass its check. The tolerance is relative to the
   * aggregate's norm plus `tau`.
   */
  readonly tolerance: number
  /**
   * An aggregate is suspect if more than half of its inputs are reported to be farther than `delta` from it. The paper
   * calls this limit Delta_max.
   */
  readonly delta: number
}

export function findSuspectColumns(
  checkValues: readonly CheckValues[],
  columns: readonly Float32Array[],
  { tau, tolerance, delta }: ColumnLimits,
): readonly number[] {
  const count = columns.length
  return [...columns.keys()].filter((j) => {
    const sum = checkValues.reduce((sum, of) => sum + (of[j] ?? 0), 0)
    const farAway = checkValues.filter((of) => (of[count + j] ?? 0) > delta).length
    const norm = euclideanDistance(columns[j] ?? [], new Float32Array(columns[j]?.length ?? 0))
    return Math.abs(sum) > tolerance * checkValues.length * (tau + norm) || 2 * farAway > checkValues.length
  })
}
