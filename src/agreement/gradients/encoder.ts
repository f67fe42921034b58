/** Encodes a gradient in one of the formats that members accept. */
import { writeQuantised } from '../../gar/kernels/quantised-vector.ts'
import { writeSigns } from '../../gar/kernels/signs/write-signs.ts'
import type { Layout } from '../../model/flatten.ts'
import { chooseExactGroups } from './exact-groups.ts'
import { type GradientFormat, maxBytesOf } from './format.ts'

/** Returns undefined if a value is not finite, or too large for the format. */
export function encodeGradient(
  gradient: Float32Array,
  format: GradientFormat,
  layout: Layout,
  seed: number,
): Generator<void, Uint8Array | undefined, void> {
  const { bits } = format
  if (bits === 1) return writeSigns(gradient, { ...format, layout, seed, maxBytes: maxBytesOf(format) })

  const exactGroups = chooseExactGroups(gradient, layout, format)
  return writeQuantised(gradient, { ...format, bits, exactGroups }, seed)
}
