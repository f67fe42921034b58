/** What the tests of gradients share. */

import { seededRandom } from '../../../src/util/prng.ts'

/** `length` standard normal numbers. */
export function normals(length: number, ...names: (string | number)[]): Float32Array {
  const random = seededRandom(1, 'test', ...names)
  return Float32Array.from({ length }, () => random.normal())
}

/** ||a - b|| / ||b||. */
export function relativeDistance(a: Float32Array, b: Float32Array): number {
  if (a.length !== b.length) return Number.POSITIVE_INFINITY
  const norm = (vector: Float32Array) => Math.sqrt(vector.reduce((sum, value) => sum + value * value, 0))
  return norm(a.map((value, i) => value - Number(b[i]))) / norm(b)
}
