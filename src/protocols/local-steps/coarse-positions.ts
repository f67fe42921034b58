/**
 * After a restart, a member's first update spans the whole training. So its position is coarse: it has a large rounding
 * error, until the next update corrects it. A saved model may be better than the aggregate of such positions.
 */
import { readLength } from '../../util/stored.ts'
import { distance, subtract } from '../vectors.ts'
import { type Bits, dequantise, quantise } from './quantisation.ts'

/**
 * Returns `own` if rounding explains its distance from `aggregate`, the aggregate of coarse positions. Otherwise `own`
 * is outdated, and the function returns `aggregate`. The limit is twice the error that a coarse position of `own` has.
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
