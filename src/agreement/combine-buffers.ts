/**
 * Buffers are the numbers of a model that no gradient moves, such as the running variances of batch normalisation. They
 * are the last coordinates of a vector.
 *
 * Buffers often change by far more than parameters, so they would dominate the rule's distances. And one wrong buffer,
 * such as a negative variance, can ruin a model. So the rule sees only the parameters, and each buffer becomes the
 * trimmed mean of its values, which lies between honest values.
 *
 * A script's exact tensors count as the first buffers. They are trained, so their mean weighs sizes (exact-mean.ts).
 */
import { squaredDistancesTo } from '../gar/spread.ts'
import { withoutPauses, withPauses } from '../util/block-pass.ts'
import { blockReader, isInMemory, type Vector } from '../util/stored-data.ts'
import { combineStored } from './combine-stored.ts'
import { exactMeanPass } from './exact-mean.ts'
import { fallbackRule } from './guard.ts'
import type { Combine, StoredExtra } from './rule.ts'

export interface BufferOptions {
  /** The length of a model, buffers included. Vectors of any other length go to the rule whole. */
  readonly dimension: number
  readonly buffers?: number | undefined
  readonly exact?: number | undefined
  /** Called with each result, and with the rule's own result for the parameters. */
  readonly onResult?: (whole: Float32Array, parameters: Float32Array) => void
}

/** Returns a function like `combine` that keeps the buffers away from the rule. */
export function combineBuffersApart(
  combine: Combine,
  { dimension, buffers = 0, exact = 0, onResult }: BufferOptions,
): Combine {
  if (buffers === 0) return combine
  const count = dimension - buffers
  const firstPlain = count + exact
  /**
   * @param run runs the rule on the parameters
   * @param finish works through the exact tensors, which can be as large as the model
   */
  const apart = <V extends Vector>(
    vectors: readonly V[],
    f: number,
    { into, onDistances, ...extra }: StoredExtra,
    run: (parameters: readonly V[], extra: StoredExtra) => Float32Array | Promise<Float32Array>,
    finish: (blocks: Generator<void, Float32Array, void>) => Float32Array | Promise<Float32Array>,
  ) => {
    const values = vectors.map((vector) => blockReader(vector, buffers - exact)(firstPlain))
    // A rule that tolerates no attacker can run with fewer than 2f+1 vectors.
    const trimmed = Math.min(f, Math.floor((vectors.length - 1) / 2))
    let squared: Float64Array = new Float64Array(vectors.length)
    const addDistances = (more: Float64Array) => {
      squared = more.map((sum, i) => sum + (squared[i] as number))
    }
    function* complete(parameters: Float32Array): Generator<void, Float32Array, void> {
      const whole = into ?? new Float32Array(dimension)
      if (into === undefined) whole.set(parameters)
      if (exact > 0) {
        const place = { start: count, end: firstPlain, into: whole }
        addDistances(yield* exactMeanPass.run({ vectors, f: trimmed, sizes: extra.sizes, ...place }))
      }
      if (firstPlain < dimension) {
        const result = fallbackRule.aggregate(values, trimmed)
        whole.set(result, firstPlain)
        if (onDistances) addDistances(squaredDistancesTo(result, values))
      }
      onResult?.(whole, parameters)
      onDistances?.(squared)
      return whole
    }
    const join = (parameters: Float32Array) => finish(complete(parameters))
    if (count === 0) return join(new Float32Array())
    const found = run(
      vectors.map((vector) => firstCoordinates(vector, count)),
      {
        ...extra,
        start: extra.start?.subarray(0, count),
        ...(into && { into: into.subarray(0, count) }),
        ...(onDistances && { onDistances: (ofParameters) => (squared = ofParameters) }),
      },
    )
    return found instanceof Promise ? found.then(join) : join(found)
  }
  const both: Combine = (rule, vectors, f, extra = {}) =>
    vectors[0]?.length !== dimension || extra.valid !== undefined
      ? combine(rule, vectors, f, extra)
      : apart(vectors, f, extra, (parameters, extra) => combine(rule, parameters, f, extra), withoutPauses)
  const { stored = combineStored } = combine
  both.stored = async (rule, vectors, f, { into = new Float32Array(dimension), ...extra }) =>
    apart(
      vectors,
      f,
      { ...extra, into },
      (parameters, extra) => stored(rule, parameters, f, extra),
      withPauses,
    )
  return both
}

export function firstCoordinates<V extends Vector>(vector: V, length: number): V {
  const part: Vector = isInMemory(vector)
    ? vector.subarray(0, length)
    : { length, read: (from, into) => vector.read(from, into), origin: vector.origin }
  return part as V
}
