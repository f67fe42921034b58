/**
 * Keeps rounding errors from spoiling a saved model after a restart.
 *
 * Updates are quantised, and a larger update has a larger rounding error. A restarted member's first update is very
 * large: it holds all changes since training began. So the member's position is imprecise ("coarse") until its next
 * update. If many members restart at once, the aggregate of their positions is imprecise too.
 */
import { readLength } from '../../util/stored.ts'
import { distance, subtract } from '../vectors.ts'
import { type Bits, dequantise, quantise } from './quantisation.ts'

/**
 * Chooses the model to continue with after many members have restarted:
 * - `aggregate` is up to date but imprecise, because a first update after a restart is coarsely rounded.
 * - `own`, this member's model, is exact but may be outdated.
 *
 * Returns `own` if their distance is at most twice the rounding error, and `aggregate` otherwise. The rounding error is
 * estimated by quantising `own - first`.
 *
 * @param first the model with which the run began
 */
export function finerModel(
  own: Float32Array,
  aggregate: Float32Array,
  first: Float32Array,
  bits: Bits,
): Float32Array {
  let roundingError = 0
  for (let from = 0; from < own.length; from += readLength) {
    const change = subtract(own.subarray(from, from + readLength), first.subarray(from, from + readLength))
    const rounded = dequantise(quantise(change, bits), change.length, bits)
    if ('fault' in rounded) return aggregate
    roundingError = Math.hypot(roundingError, distance(change, rounded.value))
  }
  return distance(own, aggregate) <= 2 * roundingError ? own : aggregate
}
