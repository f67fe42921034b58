/**
 * Reads and writes the weights of a graph as PyTorch's `state_dict`. Exporters rename and transpose some
 * weights, so names and shapes can differ from those in the graph.
 */
import { allFinite } from '../../util/typed-array.ts'
import { modelError } from '../errors.ts'
import type { Layout, NamedTensor } from '../flatten.ts'
import type { Graph, Tensor } from '../graph/graph.ts'
import { isGeneratedName, parametersOf, separateMerged } from '../graph/parameters.ts'
import { findAdapterNames } from './adapter-names.ts'
import type { TensorFile } from './safetensors.ts'
import { readWeights } from './weight-files.ts'

/** A tensor of a graph, with its name and shape in the `state_dict`. */
interface Entry {
  /** The name of the tensor in the graph. */
  readonly initializer: string
  /** The tensor's name in PyTorch's `state_dict`. If that name cannot be restored, its name in the ONNX graph. */
  readonly name: string
  /** The shape in the `state_dict`. */
  readonly shape: readonly number[]
  readonly isTransposed: boolean
  readonly values: Float32Array
}

/** Returns the model's parameters, buffers and batch normalisation statistics, in graph order. */
function entriesOf(model: Graph): Entry[] {
  const parameters = new Map(parametersOf(model).map((parameter) => [parameter.name, parameter]))
  const taken = new Set(model.initializers.keys())
  return Array.from(model.initializers).flatMap(([initializer, { type, shape, data }]) => {
    const parameter = parameters.get(initializer)
    const isConstant = model.roles?.get(initializer) === 'constant' || isGeneratedName(initializer)
    if (type !== 'float32' || (parameter === undefined && isConstant)) return []
    const { originalName = initializer, transposed = false } = parameter ?? {}
    const isRestored = originalName !== initializer && !taken.has(originalName) && shape.length === 2
    taken.add(originalName)
    return isRestored && transposed
      ? { initializer, name: originalName, shape: shape.toReversed(), isTransposed: true, values: data }
      : { initializer, name: initializer, shape, isTransposed: false, values: data }
  })
}

/** Returns the buffers of integers or truth values, as float32. `load_state_dict` converts them back. */
function wholeBuffersOf({ initializers, roles }: Graph): Entry[] {
  return Array.from(initializers).flatMap(([name, { type, shape, data }]) => {
    if (roles?.get(name) !== 'buffer' || /float/.test(type)) return []
    const values = Float32Array.from<number | bigint>(data, Number)
    return values.every((value) => Math.abs(value) < 2 ** 24)
      ? { initializer: name, name, shape, isTransposed: false, values }
      : []
  })
}

export interface StateDict {
  readonly tensors: readonly NamedTensor[]
  /** The tensor names that the ONNX exporter generated, such as `onnx::MatMul_12`. The PyTorch names are lost. */
  readonly exporterNames: readonly string[]
}

export function stateDictOf(model: Graph): StateDict {
  const entries = [...entriesOf(model), ...wholeBuffersOf(model)]
  return {
    tensors: entries.map(({ name, shape, isTransposed, values }) => ({
      name,
      shape,
      values: isTransposed ? transpose(values, shape) : values,
    })),
    exporterNames: entries.map(({ name }) => name).filter(isGeneratedName),
  }
}

/** Transposes a matrix. The given shape is the shape of the result. */
function transpose(values: Float32Array, [rows = 0, columns = 0]: readonly number[]): Float32Array {
  const transposed = new Float32Array(values.length)
  for (let row = 0; row < rows; row++)
    for (let column = 0; column < columns; column++)
      transposed[row * columns + column] = values[column * rows + row] ?? 0
  return transposed
}

/**
 * Converts old weight files to PyTorch's axis order, [outputs][inputs][height][width]. medoid 0.1 saved its models
 * `mlp` and `cnn` as [height][width][inputs][outputs]. Returns the weights of all other files unchanged.
 */
export function inputsFirstToLast({ tensors, metadata }: TensorFile): readonly NamedTensor[] {
  if (metadata.format !== undefined || !/^(?:mlp|cnn)$/.test(metadata.model ?? '')) return tensors
  const filters = tensors.find(({ name }) => name === 'conv2.weight')?.shape.at(-1) ?? 1
  return tensors.map(({ name, shape, values }) => {
    if (shape.length === 1) return { name, shape, values }
    const [outputs = 1, inputs = 1, ...sizes] = shape.toReversed()
    // The inputs of the first dense layer are the pixels of all filters.
    const channels = sizes.length > 0 ? inputs : name === 'dense1.weight' ? filters : 1
    const rows = values.length / outputs
    const area = rows / channels
    const converted = new Float32Array(values.length)
    for (let row = 0; row < rows; row++) {
      const column = (row % channels) * area + Math.floor(row / channels)
      for (let output = 0; output < outputs; output++)
        converted[output * rows + column] = values[row * outputs + output] ?? 0
    }
    return { name, shape: [outputs, inputs, ...sizes.toReversed()], values: converted }
  })
}

/**
 * Returns the model with the weights from a safetensors file or an index of shards, such as a saved `state_dict` of PyTorch.
 *
 * The file must contain every parameter of the model. Extra tensors are ignored, because PyTorch saves more than the
 * model needs. For example, it saves how many batches each normalisation layer has seen. It also saves a weight twice
 * if two layers share that weight.
 *
 * @throws MODEL_OTHER_WEIGHTS, MODEL_QUANTISED_WEIGHTS, MODEL_BAD_SHARDS, MODEL_FILE_FAILED, MODEL_SAFETENSORS_*
 */
export async function withWeights(model: Graph, file: string): Promise<Graph> {
  const separate = separateMerged(model)
  const entries = entriesOf(separate)
  const wanted = new Set(entries.map(({ name }) => name))
  const weights = await readWeights(file, wanted)
  const unused = weights.names.filter((name) => !wanted.has(name))
  refuseScaled(unused, wanted)
  const found = new Map(inputsFirstToLast(weights).map((tensor) => [tensor.name, tensor]))
  const parameters = new Set(parametersOf(separate).map(({ name }) => name))
  const initializers = new Map(separate.initializers)
  const missing: string[] = []
  for (const { initializer, name, shape, isTransposed } of entries) {
    const tensor = found.get(name)
    if (tensor?.shape.join() === shape.join()) {
      const stored = isTransposed ? shape.toReversed() : shape
      const data = isTransposed ? transpose(tensor.values, stored) : tensor.values
      initializers.set(initializer, { type: 'float32', shape: stored, data } satisfies Tensor)
    } else if (tensor)
      missing.push(`${name} with the shape ${shape.join(' x ')}, not ${tensor.shape.join(' x ')}`)
    else if (parameters.has(initializer)) missing.push(name)
  }
  if (missing.length === 0) return { ...separate, initializers }
  throw modelError({ code: 'MODEL_OTHER_WEIGHTS', file, missing, unused })
}

/**
 * Overwrites a script's flat vector `into` with the weights of a file, and returns the names of the file's other tensors.
 *
 * @param buffers how many of the vector's last coordinates are buffers, which the file may lack
 * @throws as `withWeights`, and MODEL_SAFETENSORS_BAD_TENSOR for a value that is not finite
 */
export async function readScriptWeights(
  file: string,
  layout: Layout,
  into: Float32Array,
  buffers: number,
): Promise<string[]> {
  const { names } = await readWeights(file, new Set())
  const own = layout.map(({ name }) => name)
  const adapterNames = findAdapterNames(own, names)
  const inFile = (name: string) => adapterNames.get(name) ?? name
  const wanted = new Set(own.map(inFile))
  const { tensors } = await readWeights(file, wanted)
  const unused = names.filter((name) => !wanted.has(name))
  refuseScaled(unused, wanted)
  const found = new Map(tensors.map((tensor) => [tensor.name, tensor]))
  const missing: string[] = []
  for (const { name, shape, start } of layout) {
    const tensor = found.get(inFile(name))
    if (tensor?.shape.join() === shape.join()) into.set(tensor.values, start)
    else if (tensor)
      missing.push(`${name} with the shape ${shape.join(' x ')}, not ${tensor.shape.join(' x ')}`)
    else if (start < into.length - buffers || buffers === into.length) missing.push(name)
    if (tensor && !allFinite(tensor.values))
      throw modelError({
        code: 'MODEL_SAFETENSORS_BAD_TENSOR',
        tensor: name,
        reason: 'it has NaN or an infinity',
      })
  }
  if (missing.length > 0) throw modelError({ code: 'MODEL_OTHER_WEIGHTS', file, missing, unused })
  return unused
}

/** A quantised checkpoint stores a factor beside a weight, without which the weight has wrong values. */
function refuseScaled(unused: readonly string[], wanted: ReadonlySet<string>): void {
  for (const name of unused) {
    const tensor = name.replace(/\.(?:weight_scale(?:_inv)?|scale_weight|SCB)$/, '.weight')
    if (wanted.has(tensor))
      throw modelError({ code: 'MODEL_QUANTISED_WEIGHTS', tensor, reason: `needs the factor ${name}` })
  }
}
