/**
 * Finds the parameters in a model file, and separates parameters that the exporter merged.
 *
 * By default PyTorch's exporters prepare a file for inference. They transpose the weights of linear layers and
 * rename them, for example to `onnx::MatMul_38` or `val_12`. They also merge parameters with equal values into
 * one tensor, such as the scales of new LayerNorms, which are all 1. Layers with merged parameters would share
 * them during training.
 */
import { graphError } from './errors.ts'
import type { Graph, Node, Role, Tensor } from './graph.ts'

export interface ModelParameter {
  /** The parameter's name in the ONNX file. */
  readonly name: string
  /** The parameter's name in PyTorch's `state_dict`. If that name is unknown, the same as `name`. */
  readonly originalName: string
  /** True if the ONNX file stores the transpose of PyTorch's tensor. */
  readonly transposed: boolean
  readonly shape: readonly number[]
  readonly trained: boolean
}

/**
 * Selects the parameters to train, by patterns for their PyTorch names. In a pattern such as `*lora*`, `*`
 * stands for any text.
 */
export interface ParameterSelection {
  /** Only parameters that match one of these patterns are trained. @default all parameters */
  readonly train?: readonly string[]
  /** Parameters that match one of these patterns are not trained, even if they match `train`. */
  readonly freeze?: readonly string[]
}

/** Operations through which no gradient flows. */
const stops = new Set(
  'Shape Size Equal Greater GreaterOrEqual Less LessOrEqual Not And Or Xor ArgMax ArgMin Floor Ceil Round Sign'.split(
    ' ',
  ),
)

/**
 * Returns all parameters of a model in the order of the file. `train` and `freeze` decide which of them are
 * trained. `Graph.roles` says which tensors are parameters. Without a role, a parameter is a floating-point tensor
 * with at least one axis, unless it is a running statistic or a constant that the exporter added.
 *
 * @throws MODEL_NO_PARAMETERS
 */
export function parametersOf(
  model: Graph,
  { train, freeze = [] }: ParameterSelection = {},
): ModelParameter[] {
  const reached = reachedByGradient(model)
  const uses = usesOf(model)
  const parameters: ModelParameter[] = []
  for (const [name, tensor] of model.initializers) {
    const own = uses.get(name) ?? []
    const role = model.roles?.get(name)
    if (!isParameter(name, tensor, own, role)) continue
    const original = role === undefined ? originalOf(name, own, uses) : restoredOriginalOf(name)
    const chosen = train === undefined || matches(train, original.originalName)
    const trained = reached.has(name) && chosen && !matches(freeze, original.originalName)
    parameters.push({ name, ...original, shape: tensor.shape, trained })
  }
  if (!parameters.some(({ trained }) => trained)) throw graphError({ code: 'MODEL_NO_PARAMETERS' })
  return parameters
}

/** Returns the stored tensors whose rows a `Gather` picks by the values of the model's inputs. */
export function lookupTablesOf({ nodes, inputs, initializers }: Graph): string[] {
  const fromData = new Set(inputs.map(({ name }) => name))
  const sources = new Map([...initializers.keys()].map((name) => [name, name]))
  return nodes.flatMap((node) => {
    const [first = '', indices = ''] = node.inputs
    const source = sources.get(first)
    if (!/^(?:Shape|Size)$/.test(node.operation) && node.inputs.some((name) => fromData.has(name)))
      for (const name of node.outputs) fromData.add(name)
    if (source && /^(?:Identity|Cast)$/.test(node.operation)) sources.set(node.outputs[0] ?? '', source)
    return source && node.operation === 'Gather' && fromData.has(indices) ? source : []
  })
}

/** One use of a tensor in the graph: `node` reads the tensor as its input number `input`. */
interface Use {
  readonly node: Node
  readonly input: number
}

/** Maps each tensor's name to the nodes that take this tensor as an input. */
function usesOf({ nodes }: Graph): ReadonlyMap<string, readonly Use[]> {
  const all = nodes.flatMap((node) => node.inputs.map((name, input) => ({ name, node, input })))
  return Map.groupBy(all, ({ name }) => name)
}

const isWeight = ({ node: { operation }, input }: Use) =>
  operation === 'MatMul' ||
  (['Gemm', 'Conv', 'ConvTranspose', 'LSTM', 'GRU'].includes(operation) && input > 0)

const isStatistic = ({ node: { operation }, input }: Use) => operation === 'BatchNormalization' && input > 2

/** Whether the ONNX export generated this name, such as `onnx::MatMul_38` or `val_12`. */
export const isGeneratedName = (name: string) => /^(?:onnx::|val_|\/)/.test(name)

function isParameter(name: string, { type, shape }: Tensor, uses: readonly Use[], role?: Role): boolean {
  if (!/float/.test(type) || uses.some(isStatistic)) return false
  if (role !== undefined) return role === 'parameter'
  return shape.length > 0 && (!isGeneratedName(name) || uses.some(isWeight))
}

/** `restoreModule` appends this to the name of a parameter that the file stores transposed. */
export const transposedSuffix = '/transposed'

function restoredOriginalOf(name: string) {
  const transposed = name.endsWith(transposedSuffix)
  return { originalName: transposed ? name.slice(0, -transposedSuffix.length) : name, transposed }
}

/** Returns the names of all tensors that backpropagation reaches, starting from the model's first output. */
function reachedByGradient({ nodes, outputs }: Graph): ReadonlySet<string> {
  const reached = new Set(outputs.slice(0, 1).map(({ name }) => name))
  for (const { operation, inputs, outputs: made } of nodes.toReversed())
    if (!stops.has(operation) && made.some((name) => reached.has(name)))
      for (const name of inputs) reached.add(name)
  return reached
}

/**
 * Recovers the PyTorch name of a linear layer's weight, which the ONNX export replaces with a name such as
 * `onnx::MatMul_38`. Derives the name from the layer's bias: `fc.bias` gives `fc.weight`. Without such a bias, uses the
 * layer's name. Other parameters keep their names.
 */
function originalOf(name: string, own: readonly Use[], uses: ReadonlyMap<string, readonly Use[]>) {
  const node = own.find(({ node }) => node.operation === 'MatMul')?.node
  if (!isGeneratedName(name) || node === undefined) return { originalName: name, transposed: false }
  const sum = uses.get(node.outputs[0] ?? '')?.find(({ node }) => node.operation === 'Add')
  const bias = sum?.node.inputs.find((input) => input.endsWith('.bias'))
  if (bias !== undefined) return { originalName: bias.replace(/bias$/, 'weight'), transposed: true }
  return /^(?:$|node_)/.test(node.layer)
    ? { originalName: name, transposed: false }
    : { originalName: `${node.layer}.weight`, transposed: true }
}

/** Whether `name` matches one of the patterns of a `ParameterSelection`. */
export function matches(patterns: readonly string[], name: string): boolean {
  const literal = (text: string) => text.replace(/[^\w]/g, '\\$&')
  return patterns.some((pattern) => new RegExp(`^${pattern.split('*').map(literal).join('.*')}$`).test(name))
}

/**
 * Separates parameters that the exporter merged because their values were equal, so that each layer has its own. This
 * applies only to tensors of all zeros or all ones, such as untrained biases and scales. Weights that layers share on
 * purpose have other values, and remain shared. So does a tensor with a known role.
 */
export function separateMerged(model: Graph): Graph {
  const initializers = new Map(model.initializers)
  const uniform = new Set(
    [...initializers.keys()].filter((name) => !model.roles?.has(name) && isUniform(initializers.get(name))),
  )
  const addCopy = (name: string, copy: string) => {
    const tensor = initializers.get(name)
    if (tensor !== undefined) initializers.set(copy, tensor)
    return copy
  }
  // Where PyTorch's old exporter merged two parameters, it wrote an operation such as `Identity(2.bias) ->
  // 5.bias`.
  const nodes = model.nodes.filter(({ operation, inputs: [source = ''], outputs: [copy = ''] }) => {
    if (operation !== 'Identity' || !uniform.has(source)) return true
    addCopy(source, copy)
    return false
  })
  // PyTorch's new exporter does not mark merged parameters, so every use except the first gets a copy.
  const used = new Set<string>()
  const separate = (name: string, { layer }: Node) => {
    if (uniform.has(name) && used.has(name)) return addCopy(name, freeName(initializers, layer, name))
    used.add(name)
    return name
  }
  return {
    ...model,
    initializers,
    nodes: nodes.map((node) => ({ ...node, inputs: node.inputs.map((name) => separate(name, node)) })),
  }
}

/** Whether all values are 0, or all values are 1, as in biases and scales before training. */
export function isUniform(tensor: Tensor | undefined): boolean {
  if (tensor?.type !== 'float32' || tensor.shape.length === 0) return false
  const [first] = tensor.data
  return (first === 0 || first === 1) && tensor.data.every((value) => value === first)
}

/**
 * Returns an unused name for a new parameter of `layer`. The first choice is the layer's name plus the last part of
 * `name`, as in `blocks.1.norm.weight`. If that is taken, the result is `name` plus a number.
 */
function freeName(taken: ReadonlyMap<string, Tensor>, layer: string, name: string): string {
  const own = `${layer}.${name.slice(name.lastIndexOf('.') + 1)}`
  if (!taken.has(own)) return own
  let number = 2
  while (taken.has(`${name}.${number}`)) number++
  return `${name}.${number}`
}
