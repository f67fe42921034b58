/**
 * The interface of data sets, for code that trains or measures a model. Samples are read by index, as tensors.
 *
 * A data set may be larger than the memory, because `read` loads only the requested samples.
 */
import { indicesBelow } from '../util/typed-array.ts'
import { dataError } from './errors.ts'

export type SampleElementType = 'float32' | 'int32' | 'int64'

/**
 * The name, type and shape of one tensor of a sample. The shape has no batch axis: an image has the shape [channels,
 * height, width], a number has the shape [].
 */
export interface TensorSpec {
  readonly name: string
  readonly type: SampleElementType
  readonly shape: readonly number[]
  /**
   * For categories and tokens: how many values each element can take. For example, [2, 5] describes two columns with 2
   * and 5 categories. A list with one number applies to all elements.
   */
  readonly cardinalities?: readonly number[]
}

export interface TargetSpec extends TensorSpec {
  /** For classification: the names of the classes. A target of k means the class `classes[k]`. */
  readonly classes?: readonly string[]
  /** The normalisation of a numeric target, if any: original value = stored value * `deviation` + `mean`. */
  readonly scale?: { readonly mean: number; readonly deviation: number }
  /** For arrays of targets that are used as they are, such as masks: the range of their values. */
  readonly range?: ValueRange
  /** For masks and multiple labels: the highest class in these data, and at least 1. */
  readonly lastLabel?: number
}

export interface ValueRange {
  readonly lowest: number
  readonly highest: number
  /** Whether all values are whole numbers. */
  readonly isWhole: boolean
  /** Whether messages must not quote the ends, which are values of private records. */
  readonly isSecret?: boolean
}

export type Elements =
  | { readonly type: 'float32'; readonly data: Float32Array }
  | { readonly type: 'int32'; readonly data: Int32Array }
  | { readonly type: 'int64'; readonly data: BigInt64Array }

/** Values of several samples: the first axis of `shape` is the batch. */
export type BatchTensor = Elements & { readonly name: string; readonly shape: readonly number[] }

export interface Samples {
  readonly size: number
  /** The input tensors, in the order of `Dataset.inputs`. */
  readonly inputs: readonly BatchTensor[]
  /**
   * The values that the model should predict. Absent for unlabelled data, on which only a model that computes its own
   * loss can train.
   */
  readonly target?: BatchTensor
}

export interface ReadOptions {
  readonly signal?: AbortSignal
}

/**
 * Names the unit, such as a patient or a file, from which a sample comes. Returns undefined if the sample belongs to
 * none, and null if it mixes several, like a window of text that reaches into the next file.
 */
export type UnitOf = (index: number) => string | undefined | null

export interface Dataset {
  /** Number of samples. */
  readonly size: number
  readonly inputs: readonly TensorSpec[]
  readonly target?: TargetSpec
  /**
   * Returns the samples at `indices`, in the order of `indices`. Each index must be below `size`. The caller owns the
   * returned arrays.
   */
  read(indices: ArrayLike<number>, options?: ReadOptions): Promise<Samples>
  /** Reads only the targets, which is faster than `read`. For code that counts or divides samples by class. */
  readTargets(indices: ArrayLike<number>, options?: ReadOptions): Promise<BatchTensor | undefined>
  /** Starts to load the samples that the next `read` will ask for. It changes no result. Absent if reading is fast. */
  prefetch?(indices: ArrayLike<number>): void
  /** Absent if the samples belong to no units. */
  readUnits?(): Promise<UnitOf>
  /** Closes the files. Nothing may be read afterwards. */
  close(): Promise<void>
}

/** Reads the samples at `indices`. Those at `next` are loaded after them, while the caller computes. */
export function readAhead(
  dataset: Dataset,
  indices: ArrayLike<number>,
  next: ArrayLike<number> | undefined,
): Promise<Samples> {
  const samples = dataset.read(indices)
  if (next !== undefined) dataset.prefetch?.(next)
  return samples
}

/** Returns the number of elements in one sample. */
export function elementsPerSample({ shape }: Pick<TensorSpec, 'shape'>): number {
  return shape.reduce((product, size) => product * size, 1)
}

/**
 * Returns the class of each sample, as an index into `target.classes`.
 *
 * @throws DATA_BAD_TARGET if the data set has no classes
 */
export async function readClasses({ size, target, readTargets }: Dataset): Promise<Int32Array> {
  if (target?.classes === undefined) {
    const reason =
      'samples have no class, which balanced batches and non-IID splits need; set training.batches and task.split to auto'
    throw dataError({ code: 'DATA_BAD_TARGET', target: target?.name ?? '', reason })
  }
  const targets = await readTargets(indicesBelow(size))
  if (targets?.type === 'int32' && targets.data.length === size) return targets.data
  return Int32Array.from({ length: size }, (_, i) => Number(targets?.data[i]))
}

/** Returns a tensor of zeros for `size` samples. */
export function emptyTensor({ name, type, shape }: TensorSpec, size: number): BatchTensor {
  const length = size * elementsPerSample({ shape })
  const whole = { name, shape: [size, ...shape] }
  switch (type) {
    case 'float32':
      return { ...whole, type, data: new Float32Array(length) }
    case 'int32':
      return { ...whole, type, data: new Int32Array(length) }
    case 'int64':
      return { ...whole, type, data: new BigInt64Array(length) }
    default:
      return type satisfies never
  }
}

/**
 * Converts the elements of a tensor to another type. For example, a model may take int64 while a data set has int32.
 * Fractions are cut off.
 */
export function castTensor(tensor: BatchTensor, type: SampleElementType): BatchTensor {
  if (tensor.type === type) return tensor
  const { name, shape } = tensor
  const length = tensor.data.length
  const value = (i: number) => Number(tensor.data[i])
  switch (type) {
    case 'float32':
      return { name, shape, type, data: Float32Array.from({ length }, (_, i) => value(i)) }
    case 'int32':
      return { name, shape, type, data: Int32Array.from({ length }, (_, i) => value(i)) }
    case 'int64':
      return {
        name,
        shape,
        type,
        data: BigInt64Array.from({ length }, (_, i) => BigInt(Math.trunc(value(i)))),
      }
    default:
      return type satisfies never
  }
}

/** Returns a copy of the tensor's rows at `indices`. */
export function takeRows(tensor: BatchTensor, indices: ArrayLike<number>): BatchTensor {
  const [, ...shape] = tensor.shape
  const taken = emptyTensor({ name: tensor.name, type: tensor.type, shape }, indices.length)
  const length = elementsPerSample({ shape })
  const [from, to] = [tensor.data as Float32Array, taken.data as Float32Array]
  if (length === 1) {
    for (let row = 0; row < indices.length; row++) to[row] = from[indices[row] as number] as number
    return taken
  }
  // Rows that follow each other are copied at once.
  for (let row = 0, end = 1; row < indices.length; row = end++) {
    const first = Number(indices[row])
    while (indices[end] === first + end - row) end++
    to.set(from.subarray(first * length, (first + end - row) * length), row * length)
  }
  return taken
}

/** Copies one row between tensors of the same type and row length. */
export function copyRow(from: BatchTensor, fromRow: number, to: BatchTensor, toRow: number): void {
  const length = from.data.length / Number(from.shape[0])
  const start = fromRow * length
  if (from.type === 'int64' && to.type === 'int64')
    to.data.set(from.data.subarray(start, start + length), toRow * length)
  else if (from.type !== 'int64' && to.type !== 'int64')
    to.data.set(from.data.subarray(start, start + length), toRow * length)
}

export interface MemoryColumns {
  readonly inputs: readonly BatchTensor[]
  readonly target?: BatchTensor & { readonly classes?: readonly string[] }
}

/** Makes a data set from tensors in memory, without copying them. */
export function memoryDataset({ inputs, target }: MemoryColumns): Dataset {
  const specOf = ({ name, type, shape }: BatchTensor) => ({ name, type, shape: shape.slice(1) })
  const size = (target ?? inputs[0])?.shape[0] ?? 0
  return {
    size,
    inputs: inputs.map(specOf),
    ...(target && {
      target: { ...specOf(target), ...(target.classes && { classes: target.classes }) },
    }),
    read: async (indices) => ({
      size: indices.length,
      inputs: inputs.map((input) => takeRows(input, indices)),
      ...(target && { target: takeRows(target, indices) }),
    }),
    readTargets: async (indices) => target && takeRows(target, indices),
    close: async () => {},
  }
}

/**
 * Returns the samples of `dataset` at `rows` as a data set of their own, such as a member's share. Closing the returned
 * data set closes `dataset`.
 */
export function subsetOf(dataset: Dataset, rows: Uint32Array): Dataset {
  const placesOf = (indices: ArrayLike<number>) =>
    new Uint32Array(indices).map((index) => rows[index] as number)
  return {
    size: rows.length,
    inputs: dataset.inputs,
    ...(dataset.target && { target: dataset.target }),
    read: (indices, options) => dataset.read(placesOf(indices), options),
    readTargets: (indices, options) => dataset.readTargets(placesOf(indices), options),
    ...(dataset.prefetch && {
      prefetch: (indices: ArrayLike<number>) => dataset.prefetch?.(placesOf(indices)),
    }),
    ...(dataset.readUnits && {
      async readUnits() {
        const unitOf = await dataset.readUnits?.()
        return (index: number) => unitOf?.(Number(rows[index]))
      },
    }),
    close: () => dataset.close(),
  }
}
