/**
 * Lists of tensors, which ONNX calls sequences. PyTorch exports `split` and `chunk` with them. All shapes are known
 * while the graph is built, so the lists exist only until then.
 */
import { listOf } from '../builder.ts'
import { intOf } from '../graph.ts'
import { throwDamaged } from '../protobuf.ts'
import { normaliseAxis, type Value } from '../shapes.ts'
import { type Layer, throwUnsupported } from './layer.ts'

/** Returns the parts into which the operation SplitToSequence cuts its input. */
export function splitToSequence(layer: Layer): readonly Value[] {
  const { b, inputs } = layer
  const [x = throwUnsupported(layer, 'no input'), split] = inputs
  const axis = normaliseAxis(intOf(layer, 'axis', 0), x.shape.length)
  const total = x.shape[axis] ?? 0
  const given =
    split === undefined ? [1] : (split.numbers ?? throwUnsupported(layer, 'sizes that depend on data'))
  // A single number is the size of all parts. Only the last part can be smaller.
  const [size = 1] = given
  const sizes =
    split?.shape.length === 1
      ? given
      : listOf(Math.ceil(total / Math.max(1, size)), (index) => Math.min(size, total - index * size))
  const parts = b.split(x, sizes, axis)
  const dropsAxis = split === undefined && intOf(layer, 'keepdims', 1) === 0
  return dropsAxis ? parts.map((part) => b.reshape(part, part.shape.toSpliced(axis, 1))) : parts
}

/** Returns the result of the operation SequenceAt. */
export function sequenceAt(layer: Layer, sequence: readonly Value[] = []): Value {
  const [position = 0] =
    layer.inputs[1]?.numbers ?? throwUnsupported(layer, 'a position that depends on data')
  return (
    sequence.at(position) ??
    throwDamaged(`the layer ${layer.layer} reads item ${position} of a list of ${sequence.length}`)
  )
}
