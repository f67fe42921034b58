/**
 * Records how much each member's vector influences the aggregate. The status uses this to show that an attacker
 * is ignored.
 *
 * Protocols that hide individual updates, or use no rule, have neither weights nor distances. After `normalise`, the
 * weights are those of the scaled vectors. Each member reports its own rule's weights, so under `history` a latecomer's
 * differ from those that the others sign in the record.
 */

import { watchWeights } from '../../gar/explain.ts'
import { quantisedSampler } from '../../gar/kernels/quantised-vector.ts'
import { signsSampler } from '../../gar/kernels/signs/sample-signs.ts'
import type { Pipeline } from '../../gar/pipeline.ts'
import type { Plan } from '../../gar/plan.ts'
import { cappedShares } from '../../gar/rules/lenient.ts'
import { distance as distanceBetween } from '../../protocols/vectors.ts'
import { blockReader, isInMemory, type Vector } from '../../util/stored-data.ts'
import { cosinesToOthers } from './opposition.ts'
import { longFactor } from './shortened-updates.ts'

type Prepare = Pipeline['prepare']

/** The influence of one vector on one aggregate. */
export interface Influence {
  /**
   * The Euclidean distance from the vector to the aggregate, divided by the median of all such distances. Most
   * honest vectors are near 1, and forged vectors are often far above. Estimated from up to 1,024 coordinates.
   */
  readonly distance: number
  /** The vector's own length, divided and estimated in the same way. */
  readonly length?: number
  /** The result of `cosinesToOthers`, estimated in the same way. */
  readonly cosine?: number
  /**
   * The weight of the vector in the aggregate. Absent if the weight differs between coordinates, as for a
   * median.
   */
  readonly weight?: number
}

const maxSampledCoordinates = 1024

/** The largest relative distance that is reported. JSON cannot represent an infinite distance. */
const maxDistance = 1000

/**
 * A vector is an outlier if it is more than this many times as far from the aggregate as a typical vector. Under a rule
 * that assigns no weights, it then counts as ignored.
 */
const farDistance = 3

/** If the rule assigns weights, a vector counts as ignored if its weight is below this fraction of its due share. */
const smallShare = 1 / 4

/** A long vector counts as shortened if its weight is below this fraction of its due share. */
const shortenedShare = 3 / 4

/**
 * Returns for each vector whether the rule has ignored it.
 *
 * @param sizes the sizes that the rule weighed, with 0 for an unknown one
 */
export function findIgnored(
  influences: readonly Influence[],
  f: number,
  sizes?: readonly number[],
): boolean[] {
  const equal = 1 / influences.length
  const shares = sizes && dueShares(sizes, f)
  return influences.map(({ distance, weight }, i) => {
    if (weight === undefined) return distance > farDistance
    if (shares === undefined) return weight < smallShare * equal
    // A small site is due a small weight. A large site's long vector is shortened, and still moves the model most.
    return weight * Math.max(1, distance) < smallShare * Math.min(equal, shares[i] ?? equal)
  })
}

function dueShares(sizes: readonly number[], f: number): Float64Array {
  const least = Math.min(...sizes.filter((size) => size > 0), Number.MAX_SAFE_INTEGER)
  return cappedShares(
    Float64Array.from(sizes, (size) => size || least),
    f,
  )
}

/**
 * Returns for each vector whether it is far longer than the median one, and the rule has let only a part of it through.
 * A plain mean shortens nothing.
 *
 * @param sizes as for `findIgnored`
 */
export function findShortened(
  influences: readonly Influence[],
  { rule, f }: { readonly rule: string; readonly f: number },
  sizes?: readonly number[],
): boolean[] {
  const shares = sizes && dueShares(sizes, f)
  const equalises = rule.split('>').includes('normalise')
  return influences.map(({ length = 1, weight }, i) => {
    const due = shares?.[i] ?? 1 / influences.length
    return length > longFactor && (equalises || weight === undefined || weight < shortenedShare * due)
  })
}

/**
 * Whether the rule has dropped a vector that is no outlier. MDA must drop f vectors even if all are honest. Such drops
 * name a member only if they happen in nearly every round.
 */
export function isDroppedInlier({ weight, distance }: Influence): boolean {
  return weight === 0 && distance <= farDistance
}

export class InfluenceObserver {
  readonly #influences = new WeakMap<Float32Array, readonly Influence[]>()

  /**
   * Runs an aggregation, and records how much each vector influenced the result.
   *
   * @param prepare the rule's `prepare` method
   * @param compute runs the rule. It receives a wrapper of `prepare` that records the vectors' weights, and must call
   *   this wrapper instead of the original
   * @param f the number of attackers that the rule tolerates. Without it, no cosines are measured
   */
  async observe(
    prepare: Prepare,
    vectors: readonly Float32Array[],
    compute: (prepare: Prepare) => Promise<Float32Array>,
    f?: number,
  ): Promise<Float32Array> {
    return this.observePlan(
      vectors,
      (watch) =>
        compute((...inputs) => {
          const prepared = prepare(...inputs)
          return { ...prepared, plan: watch(prepared.plan) }
        }),
      f,
    )
  }

  /**
   * Runs an aggregation, and records how much each vector influenced the result. Unlike `observe`, this method is for
   * callers that create the rule's `Plan` themselves.
   *
   * @param compute runs the rule. It receives a function `watch`, which wraps a plan so that the weight of each vector
   *   is recorded. `compute` must execute the wrapped plan
   */
  async observePlan(
    vectors: readonly Vector[],
    compute: (watch: (plan: Plan) => Plan) => Promise<Float32Array>,
    f?: number,
  ): Promise<Float32Array> {
    let weights: Float64Array | undefined
    const aggregate = await compute((plan) =>
      watchWeights(plan, vectors.length, (found) => (weights = found)),
    )
    const center = sampleOf(aggregate, aggregate.length)
    const samples = vectors.map((vector) => sampleOf(vector, aggregate.length))
    const lengths = relativeDistances(samples, new Float32Array(center.length))
    const cosines = f === undefined ? undefined : cosinesToOthers(samples, f)
    const influences = relativeDistances(samples, center).map((distance, i) => {
      const [weight, cosine] = [weights?.[i], cosines?.[i]]
      return {
        distance,
        length: lengths[i] ?? 1,
        ...(cosine !== undefined && { cosine }),
        ...(weight !== undefined && { weight }),
      }
    })
    this.#influences.set(aggregate, influences)
    return aggregate
  }

  /** Makes `of(whole)` answer like `of(part)`, for an aggregate of which the rule computed only a part. */
  readonly extend = (whole: Float32Array, part: Float32Array): void => {
    const influences = this.of(part)
    if (influences !== undefined) this.#influences.set(whole, influences)
  }

  /**
   * Returns the influence of each vector on `aggregate`, in the order in which the rule received the vectors.
   * Returns undefined if `aggregate` is not a result of `observe`.
   */
  of(aggregate: Float32Array): readonly Influence[] | undefined {
    return this.#influences.get(aggregate)
  }
}

function sampleOf(vector: Vector, length: number): Float32Array {
  const stride = Math.ceil(length / maxSampledCoordinates)
  const at = coordinateReader(vector)
  const sample = new Float32Array(Math.ceil(length / stride))
  for (let i = 0; i < sample.length; i++) sample[i] = at(i * stride)
  return sample
}

/** Reads positions in memory directly, because `read` creates several views for each coordinate. */
function coordinateReader(vector: Vector): (k: number) => number {
  if (isInMemory(vector)) return (k) => vector[k] ?? 0
  const { bytes, minuend, quantised } = vector.origin ?? {}
  if (bytes instanceof Uint8Array && quantised)
    return quantised.bits === 1 ? signsSampler(bytes, quantised) : quantisedSampler(bytes, quantised)
  if (bytes instanceof Uint8Array && minuend !== undefined) {
    const values = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
    return (k) => (minuend[k] ?? 0) - values.getFloat32(4 * k, true)
  }
  const read = blockReader(vector, 1)
  return (k) => read(k)[0] ?? 0
}

function relativeDistances(samples: readonly Float32Array[], center: Float32Array): number[] {
  const distances = samples.map((sample) => distanceBetween(sample, center))
  const median = distances.toSorted((a, b) => a - b)[Math.floor(distances.length / 2)] ?? 0
  // The median is 0 if most vectors are equal. Vectors with missing values have no distance.
  return distances.map((distance) =>
    distance === median || Number.isNaN(distance / median) ? 1 : Math.min(maxDistance, distance / median),
  )
}
