/** Indexing with tensors of indices, such as `table[indices]` in PyTorch. */
import { axesOf, type Builder } from '../builder.ts'
import { intOf, sizeOf } from '../graph.ts'
import { throwDamaged } from '../protobuf.ts'
import type { Value } from '../shapes.ts'
import { type Translation, throwUnsupported } from './layer.ts'

/** Converts negative indices, which count from the end of the axis, to indices that count from its start. */
export function notNegative(b: Builder, indices: Value, size: number): Value {
  return indices.numbers?.every((index) => index >= 0)
    ? indices
    : b.where(b.less(indices, 0), b.add(indices, size), indices)
}

/**
 * Returns `x[i, j, ...]` for each tuple (i, j, ...) along the last axis of `indices`. It merges the indexed axes of `x`
 * into one, so that Gather can do the work.
 */
export function gatherTuples(b: Builder, x: Value, indices: Value): Value {
  const depth = indices.shape.at(-1) ?? 0
  if (depth < 1 || depth > x.shape.length)
    return throwDamaged(`the layer ${b.layer} indexes ${depth} axes of a value with ${x.shape.length}`)
  const indexed = x.shape.slice(0, depth)
  const rows = axesOf(depth)
    .map((axis) => {
      const index = b.gather(indices, b.numbers('int64', [axis], []), -1)
      return b.mul(notNegative(b, index, indexed[axis] ?? 0), sizeOf(indexed.slice(axis + 1)))
    })
    .reduce((sum, offset) => b.add(sum, offset))
  return b.gather(b.reshape(x, [sizeOf(indexed), ...x.shape.slice(depth)]), rows, 0)
}

export const gatherND: Translation = (layer, x, indices) =>
  intOf(layer, 'batch_dims', 0) === 0
    ? gatherTuples(layer.b, x, indices)
    : throwUnsupported(layer, 'batch_dims')
