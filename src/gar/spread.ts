/** Measures how far apart vectors are, in float64. Inputs are checked like the inputs of a rule. */
import { garError } from './errors.ts'
import type { Reduction } from './gar.ts'
import { checkFinite, checkVectors } from './inputs.ts'
import { coordinateRanges } from './kernels/reference-loops.ts'
import { reduceVectors } from './run.ts'

/** Measures the distances from the first row to all rows. */
export const toFirstRow = (rows: number): Reduction => ({
  kind: 'squared-distances-to',
  point: { kind: 'weights', weights: Float64Array.of(1, ...new Float64Array(rows - 1)) },
})

/** Returns the squared L2 distance from `center` to each vector. O(n d). */
export function squaredDistancesTo(center: Float32Array, vectors: readonly Float32Array[]): Float64Array {
  checkVectors([center, ...vectors])
  return reduceVectors(toFirstRow(1 + vectors.length), { vectors: [center, ...vectors] }).subarray(1)
}

/**
 * Returns the radius of the smallest ball that contains `keep` vectors, given their squared distances from its center.
 *
 * @throws GAR_BAD_KEEP unless 1 <= keep <= n
 */
export function radius(squared: Float64Array, keep: number): number {
  const n = squared.length
  if (!Number.isInteger(keep) || keep < 1 || keep > n) throw garError({ code: 'GAR_BAD_KEEP', keep, n })
  return Math.sqrt(squared.toSorted()[keep - 1] as number)
}

/** The largest L2 distance between two of `vectors`, 0 for one vector. O(n^2 d). */
export function diameter(vectors: readonly Float32Array[]): number {
  checkVectors(vectors)
  const distances = reduceVectors({ kind: 'squared-distances' }, { vectors })
  return Math.sqrt(distances.reduce((most, squared) => Math.max(most, squared), 0))
}

/** Returns the range of each coordinate: its maximum minus its minimum. O(n d) for n vectors of length d. */
export function ranges(vectors: readonly Float32Array[]): Float64Array {
  checkVectors(vectors)
  checkFinite(vectors)
  return coordinateRanges(vectors)
}

/**
 * The length of the diagonal of the vectors' bounding box. O(n d). It shows progress towards agreement better than
 * `diameter`: taking trimmed means can increase the diameter a little, but never enlarges the box.
 */
export function boxDiagonal(vectors: readonly Float32Array[]): number {
  return Math.sqrt(ranges(vectors).reduce((sum, range) => sum + range * range, 0))
}
