/**
 * The interface of the kernels: the inner loops of the rules, such as computing distances and means. There are two
 * implementations: the reference in TypeScript, and WebAssembly SIMD. Both give the same bits, because this interface
 * fixes the order of every float64 addition.
 */
import type { Combination, Mix, Reduction } from '../gar.ts'

/**
 * Kernels sum the coordinates in blocks of this length. Consecutive blocks form a stripe (`stripeLength`), and the
 * stripes' sums are added last. This fixed order makes the result independent of the number of threads.
 */
export const blockLength = 1024
/** Threads divide a vector among themselves in stripes of this many coordinates. A multiple of `blockLength`. */
export const stripeLength = 8 * blockLength

export interface Rows {
  /** The n input vectors, each with d coordinates. */
  readonly vectors: readonly Float32Array[]
  /**
   * The transformations that pre-aggregators have chosen, such as averaging neighbours or clipping. The kernels apply
   * them to the vectors in this order, before they compute distances or the result.
   */
  readonly mixes: readonly Mix[]
  /**
   * Marks the coordinates that are present, for the rules `average-nan` and `median-nan`. Each vector has a bit mask,
   * in which 1 means present. Coordinate 0 is the lowest bit of the first byte.
   */
  readonly valid?: readonly Uint8Array[] | undefined
  /** True if an earlier pass has checked that all values are finite. */
  readonly checked?: boolean
}

export interface Kernels {
  readonly name: 'simd' | 'reference'
  /**
   * Computes squared distances over the coordinates from..to-1, and adds them to `sums`. `from` must be a multiple of
   * `blockLength`. For distances between pairs of rows i and j, only sums with i < j are written.
   * Returns true on success. Returns false, and leaves `sums` invalid, if an input in the range is not finite.
   *
   * To give the same bits, all implementations must sum each block as follows, in float64:
   * - Take the squared differences in groups of four, and add them to the partial sums s0, s1, s2 and s3.
   * - Add any leftover squared differences to s0.
   * - The sum of the block is s0 + s1 + (s2 + s3).
   */
  reduce(reduction: Reduction, rows: Rows, from: number, to: number, sums: Float64Array): boolean
  /**
   * Computes the coordinates from..to-1 of a rule's `result`. `combination` says how, for example as a mean of certain
   * rows. `from` must be a multiple of `blockLength`.
   * Returns true on success. Returns false, and leaves `result` invalid, if an input in the range is not finite.
   *
   * To give the same bits, all implementations must compute as follows:
   * - Sums are float64 and start at +0. Values are added in row order, or in sorted order if the rule sorts them.
   * - A mean is the sum times 1/count, rounded once to float32.
   * - Sorting puts -0 before 0.
   */
  combine(combination: Combination, rows: Rows, from: number, to: number, result: Float32Array): boolean
}
