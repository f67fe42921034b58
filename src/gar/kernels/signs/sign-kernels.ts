/**
 * The loops over the values of rotated signs. They exist in WebAssembly and in TypeScript, with the same bits. Arrays are
 * addresses in the block memory.
 *
 * A *span* is `count` consecutive values of a matrix, of which `head` lie in its first row. An array for its columns has
 * the `head` entries of that row, followed by those of all later rows.
 *
 * A *group* is 256 values with one factor, as bfloat16. Packed bits lie in words of 32 bits, and four words share the
 * values by turns: value k belongs to word k mod 4, which is filled from its highest bit.
 */
export interface SignKernels {
  /** Stores the sum of the squares of each row of a span, and adds those of each column. Both are float32. */
  sumSquares(
    values: number,
    count: number,
    head: number,
    columns: number,
    rowSums: number,
    columnSums: number,
  ): void
  /** Multiplies a span by its scales, or with `sign` -1 divides it. A scale is a power of two, as an 8-bit exponent. */
  scaleValues(
    values: number,
    count: number,
    head: number,
    columns: number,
    rowScales: number,
    columnScales: number,
    sign: 1 | -1,
    out: number,
  ): void
  /** Returns how many values have a size below `limit`. */
  countBelow(values: number, count: number, limit: number): number
  /** Packs a bit for each value, which is set if its size is below `limit`. Each word has 32 neighbours, from its lowest bit on. */
  packBelow(values: number, words: number, limit: number, packed: number): void
  /**
   * Flips signs at random, applies the Hadamard transform in place, and packs the signs of the result. Its squared norm
   * over the sum of its sizes is the factor that makes the decoded group nearly unbiased.
   */
  readonly packRotated: GroupKernel
  readonly unpackRotated: GroupKernel
  /**
   * Packs a sign and a level, rounded without bias. Level 0 is 0, and the top level is the factor. With 4 bits, each
   * level is a quarter of the next. With 8 bits, eight evenly spaced levels lead to the next power of two.
   */
  readonly packLogarithmic: GroupKernel
  readonly unpackLogarithmic: GroupKernel
  /** Packs a bit for each value, which is set if the value is 0. */
  packZeros(values: number, groups: number, packed: number): void
  restoreZeros(values: number, groups: number, packed: number): void
}

/** @param counter the place of the first value in one fixed sequence of random numbers */
export type GroupKernel = (
  values: number,
  groups: number,
  counter: number,
  factors: number,
  packed: number,
  bits: number,
) => void
