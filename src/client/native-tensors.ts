/**
 * Moves values to and from the native backend of TensorFlow.js without leaving garbage. New arrays of a model's size cost
 * more to allocate and collect than to fill. Other backends keep the arrays that they get, and hand out their own.
 */
import { freeArray } from '../util/typed-array.ts'
import type { TfVariable } from './model-types.ts'
import { findTfEngine, requireTfEngine, type TfEngine, type TfTensor } from './tf-engine.ts'

/** Below this many values, a new array costs less than a native operation. */
const minStagedLength = 2 ** 14

/** All tensors pass through this array. It grows to the largest one. */
let staging = new Float32Array(0)
let isStagingCopied: boolean | undefined

/** Returns a tensor with the `length` values that `fill` writes. `fill` must write all of them. */
export function filledTensor(
  shape: readonly number[],
  length: number,
  fill: (values: Float32Array) => void,
): TfTensor {
  const engine = requireTfEngine()
  const isStaged = engine.backendName === 'tensorflow' && length >= minStagedLength && copiesStaging(engine)
  const values = isStaged ? stagingOf(length) : new Float32Array(length)
  fill(values)
  return isStaged ? nativeCopy(engine, values, shape) : engine.makeTensor(values, shape, 'float32')
}

/** Calls `use` with the variable's values, which it must neither change nor keep. */
export function withValues<T>(variable: TfVariable, use: (values: Float32Array) => T): T {
  const engine = findTfEngine()
  const isCopy =
    engine?.backendName === 'tensorflow' && engine.backend.tensorMap?.get(variable.dataId)?.values === null
  const values = variable.dataSync() as Float32Array
  const result = use(values)
  // Node.js 20 cannot free an array.
  if (isCopy && 'transfer' in ArrayBuffer.prototype) freeArray(values)
  return result
}

/** TensorFlow shares an array that is aligned for SIMD, and copies any other. So the values begin after 4 bytes. */
function stagingOf(length: number): Float32Array {
  if (staging.length <= length) staging = new Float32Array(1 + length)
  return staging.subarray(1, 1 + length)
}

/** The backend holds on to `values` until an operation uses them. */
function nativeCopy(engine: TfEngine, values: Float32Array, shape: readonly number[]): TfTensor {
  const x = engine.makeTensor(values, shape, 'float32')
  try {
    return engine.runKernel('Reshape', { x }, { shape })
  } finally {
    x.dispose()
  }
}

/** Tries once whether this build of TensorFlow makes that copy. */
function copiesStaging(engine: TfEngine): boolean {
  if (isStagingCopied !== undefined) return isStagingCopied
  const values = stagingOf(minStagedLength).fill(1)
  const tensor = nativeCopy(engine, values, [values.length])
  values.fill(2)
  isStagingCopied = tensor.dataSync()[0] === 1
  tensor.dispose()
  return isStagingCopied
}
