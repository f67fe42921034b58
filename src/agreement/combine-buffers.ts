/**
 * Buffers are the numbers of a model that no gradient moves, such as the running variances of batch normalisation. They
 * are the last coordinates of a vector.
 *
 * Buffers often change by far more than parameters, so they would dominate the rule's distances. And one wrong buffer,
 * such as a negative variance, can ruin a model. So the rule sees only the parameters, and each buffer becomes the
 * trimmed mean of its values, which lies between honest values.
 */
import { blockReader, isInMemory, type Vector } from '../util/stored-data.ts'
import { combineStored } from './combine-stored.ts'
import { fallbackRule } from './guard.ts'
import type { Combine } from './rule.ts'

export interface BufferOptions {
  /** The length of a model, buffers included. Vectors of any other length go to the rule whole. */
  readonly dimension: number
  readonly buffers?: number | undefined
  /** Called with each result, and with the rule's own result for the parameters. */
  readonly onResult?: (whole: Float32Array, parameters: Float32Array) => void
}

/** Returns a function like `combine` that keeps the buffers away from the rule. */
export function combineBuffersApart(
  combine: Combine,
  { dimension, buffers = 0, onResult }: BufferOptions,
): Combine {
  if (buffers === 0) return combine
  const count = dimension - buffers
  const buffersOf = (vectors: readonly Vector[]) =>
    vectors.map((vector) => blockReader(vector, buffers)(count))
  const join = (
    parameters: Float32Array,
    values: readonly Float32Array[],
    f: number,
    into?: Float32Array,
  ) => {
    const whole = into ?? new Float32Array(dimension)
    if (into === undefined) whole.set(parameters)
    // A rule that tolerates no attacker can run with fewer than 2f+1 vectors.
    whole.set(fallbackRule.aggregate(values, Math.min(f, Math.floor((values.length - 1) / 2))), count)
    onResult?.(whole, parameters)
    return whole
  }
  const apart: Combine = (rule, vectors, f, extra) => {
    if (vectors[0]?.length !== dimension || extra?.valid !== undefined)
      return combine(rule, vectors, f, extra)
    if (count === 0) return join(new Float32Array(), buffersOf(vectors), f)
    const parts = vectors.map((vector) => vector.subarray(0, count))
    const result = combine(rule, parts, f, { ...extra, start: extra?.start?.subarray(0, count) })
    return result instanceof Promise
      ? result.then((found) => join(found, buffersOf(vectors), f))
      : join(result, buffersOf(vectors), f)
  }
  apart.stored = async (rule, vectors, f, { into = new Float32Array(dimension), onDistances, ...extra }) => {
    const values = buffersOf(vectors)
    if (count === 0) return join(new Float32Array(), values, f, into)
    let squared: Float64Array | undefined
    const parts = vectors.map((vector) => firstCoordinates(vector, count))
    const parameters = await (combine.stored ?? combineStored)(rule, parts, f, {
      ...extra,
      start: extra.start?.subarray(0, count),
      into: into.subarray(0, count),
      onDistances: (found) => {
        squared = found
      },
    })
    const result = join(parameters, values, f, into).subarray(count)
    const ofBuffers = values.map((value) =>
      value.reduce((sum, x, k) => sum + (x - (result[k] as number)) ** 2, 0),
    )
    if (squared !== undefined) onDistances?.(squared.map((sum, i) => sum + (ofBuffers[i] as number)))
    return into
  }
  return apart
}

export function firstCoordinates(vector: Vector, length: number): Vector {
  return isInMemory(vector)
    ? vector.subarray(0, length)
    : { length, read: (from, into) => vector.read(from, into), origin: vector.origin }
}
