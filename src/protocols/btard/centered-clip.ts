/**
 * CenteredClip, iterated to its fixed point (Karimireddy, He, Jaggi, "Learning from History for Byzantine Robust
 * Optimization", ICML 2021), and the scalars by which all peers can check a result without its inputs.
 *
 * For input vectors x_i and a fixed point v, the clipped differences x_i - v sum to zero. The inner products of these
 * differences with any direction z also sum to zero. For a wrong v, the products almost surely do not sum to zero if z
 * is drawn after v was published.
 *
 * All machines compute identical bits, because only additions, multiplications, divisions and square roots are used, in
 * a fixed order. The rule `centeredclipping` of gar differs: it takes a given number of iterations from a given start.
 */
import { type PublicRandomness, publicRandom } from './public-randomness.ts'

/** The iteration stops once the centre moves by at most `convergenceTolerance * min(1, tau)`. */
const convergenceTolerance = 1e-6

export interface ClipOptions {
  /** Clipping radius: a vector farther than tau from the centre has no more influence than a vector at distance tau. */
  readonly tau: number
  readonly iterations?: number
}

/**
 * Returns the fixed point v of the iteration v <- v + (1/n) sum (x_i - v) min(1, tau / |x_i - v|), [d], for n vectors
 * x_i. The iteration starts at the coordinate-wise median.
 *
 * @param vectors [n][d], n >= 1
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
 * The numbers that a peer publishes so that others can check the c aggregated parts of the gradient: c inner products,
 * then c distances. See `computeColumnScalars`.
 */
export type Scalars = Float64Array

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
 * Returns the numbers that a peer publishes so that others can check `columns`, the aggregated parts of the gradient.
 * @param parts the peer's own gradient, cut into c parts: [c][d/c], like `columns` and `directions`
 */
export function computeScalars(
  parts: readonly Float32Array[],
  columns: readonly Float32Array[],
  directions: readonly Float64Array[],
  tau: number,
): Scalars {
  const scalars = new Float64Array(2 * columns.length)
  for (const [j, column] of columns.entries()) {
    const [product, distance] = computeColumnScalars(parts[j] ?? column, column, directions[j] ?? [], tau)
    scalars[j] = product
    scalars[columns.length + j] = distance
  }
  return scalars
}

/**
 * Returns two numbers with which other peers can check `column`, the aggregate of one part of the gradients:
 * - `product`: the inner product of `direction` with `part - column`, after clipping this difference to length `tau`;
 * - `distance`: the distance between `part` and `column`.
 */
export function computeColumnScalars(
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
   * The allowance for numerical error when an aggregated part v of the gradient is checked. If v is correct, the inner
   * products that its c contributors publish sum to 0. The sum may be off by `tolerance * c * (tau + |v|)`.
   */
  readonly tolerance: number
  /**
   * The distance threshold Delta_max of the paper. A column (an aggregated part of the gradient) is suspect if more
   * than half of the contributors report a larger distance between their own part and the column.
   */
  readonly delta: number
}

export function findSuspectColumns(
  scalars: readonly Scalars[],
  columns: readonly Float32Array[],
  { tau, tolerance, delta }: ColumnLimits,
): readonly number[] {
  const count = columns.length
  return [...columns.keys()].filter((j) => {
    const sum = scalars.reduce((sum, of) => sum + (of[j] ?? 0), 0)
    const farAway = scalars.filter((of) => (of[count + j] ?? 0) > delta).length
    const norm = euclideanDistance(columns[j] ?? [], new Float32Array(columns[j]?.length ?? 0))
    return Math.abs(sum) > tolerance * scalars.length * (tau + norm) || 2 * farAway > scalars.length
  })
}
