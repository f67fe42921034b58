/** Records that come from no data. Checks of a model run on them, so that their outcome reveals nothing. */
import {
  type BatchTensor,
  type Dataset,
  emptyTensor,
  type Samples,
  type TargetSpec,
} from '../../data/samples.ts'
import { seededRandom } from '../../util/prng.ts'

export type RecordFormat = Pick<Dataset, 'inputs' | 'target'>

/** Returns `size` records of the given format, the same ones at each call. */
export function madeUpRecords({ inputs, target }: RecordFormat, size: number): Samples {
  const random = seededRandom(0, 'made-up records')
  const fill = (spec: TargetSpec, isTarget: boolean): BatchTensor => {
    const tensor = emptyTensor(spec, size)
    const counts = spec.classes ? [spec.classes.length] : (spec.cardinalities ?? [isTarget ? 2 : 1])
    for (let i = 0; i < tensor.data.length; i++) {
      const whole = Math.floor(random.uniform() * (counts[i % counts.length] ?? 1))
      if (tensor.type === 'int64') tensor.data[i] = BigInt(whole)
      else tensor.data[i] = tensor.type === 'float32' && !isTarget ? random.normal() : whole
    }
    return tensor
  }
  return {
    size,
    inputs: inputs.map((spec) => fill(spec, false)),
    ...(target && { target: fill(target, true) }),
  }
}
