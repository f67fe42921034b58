/**
 * The types of gradient aggregation rules (GARs). A rule computes one vector from n vectors of length d, of which at
 * most f come from attackers. `rule-table.ts` lists the rules by name.
 *
 * A rule never reads the vectors itself. It is a generator that tells its caller what to compute:
 * - It yields requests (`Reduction`), such as "all pairwise squared distances", and gets the answers back.
 * - It returns a recipe for the result (`Decision`), such as "average vectors 0, 2 and 3".
 *
 * So the same rule runs on arrays, on several threads, and on vectors that do not fit into memory.
 */
import type { Random } from '../util/prng.ts'

/**
 * A rule: computes one vector from n vectors. It yields requests for sums over all coordinates, such as the squared
 * distances between the vectors, and gets the sums back as float64.
 *
 * A rule that selects inputs must break ties by the lowest position. Callers sort the vectors by the sender's peer id,
 * so peers with the same vectors compute the same bits.
 */
export type Rule = (context: StageContext) => Generator<Reduction, Decision, Float64Array>

/** Transforms the vectors before a rule runs, as `nnm` does in `nnm>trmean`. It may change the number of vectors. */
export type PreAggregator = (context: StageContext) => Generator<Reduction, Mix, Float64Array>

/**
 * A rule or pipeline that is ready to run: [n][d] to [d]. The inputs must be finite, and sorted by the
 * senders' peer ids. The function never writes to the inputs. The result depends on the arguments alone, to
 * the bit.
 */
export type AggregateFunction = (
  vectors: readonly Float32Array[],
  f: number,
  given?: ExtraInputs,
  /**
   * An existing vector [d] to fill with the result and return. Reusing a vector is faster, because allocating one takes
   * as long as reading the inputs.
   */
  into?: Float32Array,
) => Float32Array

/** Inputs that some rules need besides the vectors. Other rules ignore them. */
export interface ExtraInputs extends Pick<StageContext, 'own' | 'random'> {
  /** The starting point of centeredclipping: [d]. */
  readonly start?: Float32Array | undefined
  /**
   * For each vector, a bitmap of the coordinates that are present. Coordinate k is present if bit k % 8 of byte floor(k
   * / 8) is set. Used by the rules `average-nan` and `median-nan`.
   */
  readonly valid?: readonly Uint8Array[] | undefined
}

/** The arguments of a stage: a rule or a pre-aggregator. */
export interface StageContext {
  /** Number of rows that this stage gets. Rows are the input vectors, or the outputs of the previous stage. */
  readonly n: number
  /** The largest number of rows that may be Byzantine. */
  readonly f: number
  /** The index of this member's own vector. Some rules, such as `monna`, use that vector as a trusted reference. */
  readonly own?: number | undefined
  /** True if an extra row follows the n vectors: the point from which centeredclipping starts to iterate. */
  readonly hasStart?: boolean
  /**
   * Source of random numbers, for example for the permutation of bucketing. Peers that need equal results
   * must use the same seed.
   */
  readonly random?: Random | undefined
  /**
   * Draws a random direction [d], with standard normal coordinates from `random`, and returns its dot product with each
   * input. Only the rules `smea-power1` and `caf:powerIters=1` need this function, to reproduce published runs.
   */
  readonly drawProjection?: (() => Projection) | undefined
}

/** The input vectors, each reduced to one number by projecting it onto the same direction. */
export interface Projection {
  /** The dot product of each input with the direction of the projection: [n]. */
  readonly products: Float64Array
  /** The Euclidean length of the direction on which the inputs were projected. */
  readonly length: number
}

/** A request for sums over all coordinates: one sum for each row x_i, or for each pair of rows. */
export type Reduction =
  /** |x_i - x_j|^2 for all pairs: [n * n], row by row, symmetric, zeros on the diagonal. */
  | { readonly kind: 'squared-distances' }
  /** |x_i - p|^2 for every row, where p is `point`: [n]. */
  | { readonly kind: 'squared-distances-to'; readonly point: Point }

/**
 * A recipe for a point, such as the median of the rows, to which a rule measures distances. The point is never stored:
 * each coordinate is computed in float64 when it is needed.
 */
export type Point =
  | { readonly kind: 'zero' }
  /** In each coordinate, the mean of `sortedValues.slice(from, to)`: a median or a trimmed mean. */
  | { readonly kind: 'ranks'; readonly from: number; readonly to: number }
  /** The weighted sum of the rows, added in the order of the rows. */
  | { readonly kind: 'weights'; readonly weights: Float64Array }

/** How a pre-aggregator computes new rows from old rows, coordinate by coordinate. Each value is rounded to float32. */
export type Mix =
  /**
   * New row i is the mean of the old rows whose indices `of[i]` lists, summed in that order in float64.
   *
   * `regroups` is true if row i no longer belongs to member i, as in bucketing. Later stages then cannot identify the
   * caller's own vector.
   */
  | { readonly kind: 'means'; readonly of: readonly (readonly number[])[]; readonly regroups?: true }
  /** New row i is old row i times `by[i]`. */
  | { readonly kind: 'scales'; readonly by: Float64Array }

/**
 * A rule's return value: a recipe for combining the vectors, such as "average rows 0, 2 and 3". The recipe is applied
 * to each coordinate separately. Sums are float64, and the result is float32.
 */
export type Decision = Combination & {
  /**
   * Transformations of the rows that run after the rule has decided, and before the rows are combined into the result.
   * Bulyan uses them to keep only the rows that its first phase selected.
   */
  readonly after?: readonly Mix[]
  /** The score of each row, which `explain` reports. The lowest score is best. */
  readonly scores?: Float64Array
}

export type Combination =
  /** An exact copy of the row at `position`. */
  | { readonly kind: 'copy'; readonly position: number }
  /** The mean of the rows at `positions`, summed in this order. */
  | { readonly kind: 'mean'; readonly positions: readonly number[] }
  /** The weighted sum of the rows, added in the order of the rows. */
  | { readonly kind: 'weighted'; readonly weights: Float64Array }
  /** In each coordinate, the mean of `sortedValues.slice(from, to)`. */
  | { readonly kind: 'rank-mean'; readonly from: number; readonly to: number }
  /**
   * In each coordinate, the mean of the `keep` values nearest to a centre. The centre is the mean of
   * `sortedValues.slice(from, to)`. If two values are equally near, the smaller is kept. The kept values are summed
   * from the smallest up.
   */
  | { readonly kind: 'nearest-mean'; readonly from: number; readonly to: number; readonly keep: number }
  /** The mean of the values that are not missing, or 0 if all are missing. */
  | { readonly kind: 'mean-of-valid' }
  /** The median of the values that are not missing, or 0 if all are missing. */
  | { readonly kind: 'median-of-valid'; readonly even: 'mean-of-middles' | 'lower' | 'upper' }
