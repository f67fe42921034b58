/**
 * Keeps a member from replacing its good model with an imprecise one after many members have restarted.
 *
 * Members publish their models as quantised updates, and the rounding error grows with the size of an update. The first
 * update after a restart is huge, because it covers all training so far. So that member's position is imprecise
 * ("coarse") until its next update.
 *
 * A model that is aggregated from many coarse positions is imprecise too. In that case a member keeps the model that it
 * already has.
 */
import type { BlockPass } from '../../util/block-pass.ts'
import { type BytesOrFile, readInto, readLength } from '../../util/stored-data.ts'
import { bytesOf } from '../../util/typed-array.ts'
import { distance, subtract } from '../vectors.ts'
import { type Bits, dequantise, quantise } from './quantisation.ts'

interface ModelChoice {
  readonly own: Float32Array
  readonly aggregate: Float32Array
  /** The model with which the run began. */
  readonly initial: BytesOrFile
  readonly bits: Bits
  /** `own` is kept up to this distance from `aggregate`, in quantisation errors. @default 2 */
  readonly tolerance?: number
}

/**
 * Chooses between this member's `own` model and the `aggregate` of the published models, after many members restarted.
 *
 * A member's first update after a restart is large, and quantising it causes a large error. So `aggregate` is
 * imprecise, while `own` may be outdated. The pass returns true, to keep `own`, if quantisation can explain its distance
 * from `aggregate`.
 */
export const keepsOwnModelPass: BlockPass<ModelChoice, boolean> = {
  name: 'choose model',
  *run({ own, aggregate, initial, bits, tolerance = 2 }) {
    // Estimates the rounding error by quantising this member's own model, as a restarted member would.
    let [roundingError, gap] = [0, 0]
    for (let from = 0; from < own.length; from += readLength) {
      const block = own.subarray(from, from + readLength)
      const start = new Float32Array(block.length)
      readInto(initial, 4 * from, bytesOf(start))
      const change = subtract(block, start)
      const rounded = dequantise(quantise(change, bits), change.length, bits)
      if ('fault' in rounded) return false
      roundingError = Math.hypot(roundingError, distance(change, rounded.value))
      gap = Math.hypot(gap, distance(block, aggregate.subarray(from)))
      yield
    }
    return gap <= tolerance * roundingError
  },
}
