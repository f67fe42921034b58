/**
 * Stochastic rounding: a value goes to the level above it or to the one below, with the probabilities that keep its
 * expectation. So zeros stay zero, and no sign flips.
 */
import { largestLevel, scaleGroupLength, scaleOf } from './quantisation.ts'
import type { Kernel } from './simd/binary.ts'

export interface Rounding {
  readonly bits: 4 | 8
  /** Receives the scale of each group. With these as `minScales`, `quantiseInto` stores the rounded values exactly. */
  readonly scales: Float32Array
  /** Value k gets the random number `counter + k` of one fixed sequence. */
  readonly counter: number
}

/** Rounds finite values in place. The arrays must lie in the memory of `simd`, which gives the same bits as plain loops. */
export function roundStochastically(
  values: Float32Array,
  { bits, scales, counter }: Rounding,
  simd: Kernel | undefined,
): void {
  if (simd !== undefined && values.length % scaleGroupLength === 0) {
    simd.roundStochastically(values.byteOffset, scales.length, bits, scales.byteOffset, counter)
    return
  }

  const largest = largestLevel(bits)
  for (let from = 0; from < values.length; from += scaleGroupLength) {
    const group = values.subarray(from, from + scaleGroupLength)
    const scale = scaleOf(group, bits, 0)
    scales[from / scaleGroupLength] = scale

    for (let k = 0; k < group.length; k++) {
      const quotient = scale === 0 ? 0 : Math.fround((group[k] as number) / scale)
      const level = Math.floor(Math.fround(quotient + uniformAt(counter + from + k)))
      group[k] = scale * Math.max(-largest, Math.min(largest, level))
    }
  }
}

/**
 * Returns an odd multiple of 2^-17 between 0 and 1, whose sum with a level is exact in float32. The hash is lowbias32 by
 * Chris Wellons, without its last step, which changes only the low bits.
 */
function uniformAt(counter: number): number {
  const first = Math.imul(counter ^ (counter >>> 16), 0x7feb352d)
  const second = Math.imul(first ^ (first >>> 15), 0x846ca68b)
  return ((second >>> 15) | 1) / 2 ** 17
}
