import { isInMemory, storedVector, type Vector } from '../util/stored-data.ts'
import { bytesOf } from '../util/typed-array.ts'

/** Number of coordinates that are summed at a time, so that the sums stay in the processor's cache. */
const blockLength = 1024

/** Multiplies each vector by its weight, and adds the results. Only the final sum is rounded to float32. */
export function weightedSum(
  terms: readonly { readonly weight: number; readonly vector: Float32Array }[],
  dimension: number,
): Float32Array {
  const result = new Float32Array(dimension)
  const sum = new Float64Array(blockLength)
  for (let from = 0; from < dimension; from += blockLength) {
    const length = Math.min(blockLength, dimension - from)
    sum.fill(0)
    for (const { weight, vector } of terms)
      for (let k = 0; k < length; k++) sum[k] = (sum[k] as number) + weight * (vector[from + k] as number)
    for (let k = 0; k < length; k++) result[from + k] = sum[k] as number
  }
  return result
}

export function distance(a: Float32Array, b: Float32Array): number {
  let sum = 0
  for (let k = 0; k < a.length; k++) sum += ((a[k] as number) - (b[k] as number)) ** 2
  return Math.sqrt(sum)
}

/**
 * Returns a - b. A shorter `a` continues with zeros. If `b` is not in memory, each block of the difference is computed
 * when it is read.
 */
export function difference(a: Float32Array, b: Vector): Vector {
  if (isInMemory(b)) return subtractBlock(a, b, new Float32Array(b.length))
  return {
    length: b.length,
    read(from, into) {
      b.read(from, into)
      subtractBlock(a.subarray(from), into, into)
    },
    origin: b.origin && b.origin.minuend === undefined ? { ...b.origin, minuend: a } : undefined,
  }
}

/** Like `difference`, but takes no memory until it is read. Neither vector may change before that. */
export function lazyDifference(a: Float32Array, b: Vector): Vector {
  return difference(a, isInMemory(b) ? storedVector(bytesOf(b)) : b)
}

/** Writes a - b to `into`. A shorter `a` continues with zeros. */
function subtractBlock(a: Float32Array, b: Float32Array, into: Float32Array): Float32Array {
  const common = Math.min(a.length, b.length)
  for (let k = 0; k < common; k++) into[k] = (a[k] as number) - (b[k] as number)
  for (let k = common; k < b.length; k++) into[k] = 0 - (b[k] as number)
  return into
}

export function areEqual(a: Float32Array, b: Float32Array): boolean {
  return a.length === b.length && a.every((x, k) => x === b[k])
}

export function add(a: Float32Array, b: Float32Array): Float32Array {
  const sum = new Float32Array(a.length)
  for (let k = 0; k < a.length; k++) sum[k] = (a[k] as number) + (b[k] as number)
  return sum
}

export function subtract(a: Float32Array, b: Float32Array): Float32Array {
  const result = new Float32Array(a.length)
  for (let k = 0; k < a.length; k++) result[k] = (a[k] as number) - (b[k] as number)
  return result
}
