/**
 * Protects small tensors. A group of 256 values shares one scale, also across the end of a tensor. Beside far larger
 * values, a tensor would nearly always round to 0, and a median or a clamp would remove the rest. It would never learn.
 */
import { scaleGroupLength } from '../../gar/kernels/quantisation.ts'
import type { TensorRange } from '../../gar/leeway.ts'
import { largestSize } from '../../util/typed-array.ts'
import { type GradientFormat, maxExactGroups } from './format.ts'

/** A longer tensor has most of its values in groups of its own. */
const maxSmallLength = 8 * scaleGroupLength

/** Below this share of the group's largest value, a tensor has at most nine levels of 8 bits. */
const drownedShare = 1 / 14

/** Returns the groups to send as float32, in ascending order. If there are too many, the smallest tensors go first. */
export function chooseExactGroups(
  gradient: Float32Array,
  layout: readonly TensorRange[],
  format: GradientFormat,
): number[] {
  const parameters = gradient.subarray(0, format.parameters)
  const isDrowned = ({ start, end }: TensorRange, group: number) => {
    const [from, to] = [group * scaleGroupLength, (group + 1) * scaleGroupLength]
    const own = largestSize(parameters.subarray(Math.max(from, start), Math.min(to, end)))
    return own > 0 && own < drownedShare * largestSize(parameters.subarray(from, to))
  }

  const groups = layout
    .filter((tensor) => lengthOf(tensor) <= maxSmallLength)
    .sort((a, b) => lengthOf(a) - lengthOf(b))
    .flatMap((tensor) => outerGroups(tensor).filter((group) => isDrowned(tensor, group)))
  return [...new Set(groups)].slice(0, maxExactGroups(format)).sort((a, b) => a - b)
}

const lengthOf = ({ start, end }: TensorRange): number => end - start

const outerGroups = ({ start, end }: TensorRange): number[] =>
  [start, end - 1].map((index) => Math.floor(index / scaleGroupLength))
