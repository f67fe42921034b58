/** Undoes the merging, renaming and dropping of a module's tensors by PyTorch's current exporter. */
import { callOf } from './export-record.ts'
import { type Call, type ExportRecord, type Graph, intOf, type Node, type Tensor } from './graph.ts'
import { transposedSuffix } from './parameters.ts'

/** How an input of an ONNX operation holds a tensor of the module. A `column` is a vector with further axes of size 1. */
type Form = 'same' | 'transposed' | 'column'

/**
 * The ONNX operations of PyTorch's operators. `positions` has, for each input of the operation, the position of the
 * operator's argument that it holds.
 */
const translations: readonly (readonly [operator: RegExp, operation: RegExp, positions: number[], Form])[] = [
  [/^linear$/, /^MatMul$/, [-1, 1], 'transposed'],
  [/^linear$/, /^Add$/, [-1, 2], 'same'],
  [/^(?:linear|conv.*|instance_norm)$/, /^(?:Gemm|Conv.*|InstanceNormalization)$/, [-1, 1, 2], 'same'],
  [/batch_norm/, /^BatchNormalization$/, [-1, 1, 2, 3, 4], 'same'],
  [/layer_norm$/, /^LayerNormalization$/, [-1, 2, 3], 'same'],
  [/^group_norm$/, /^Mul$/, [-1, 2], 'column'],
  [/^group_norm$/, /^Add$/, [-1, 3], 'column'],
  [/^prelu$/, /^PRelu$/, [-1, 1], 'column'],
  [/^embedding$/, /^Gather$/, [0], 'same'],
  [/^(?:add|sub|mul)$/, /^(?:Add|Sub|Mul)$/, [0, 1], 'same'],
]

/** Gives each operation the tensors that it had in the module. */
export function restoreTensors(model: Graph, record: ExportRecord): Graph {
  const restorer = new TensorRestorer(model.initializers, record)
  const nodes = model.nodes.flatMap((node) => restorer.restore(node))
  const used = new Set([...nodes.flatMap(({ inputs }) => inputs), ...model.outputs.map(({ name }) => name)])
  const initializers = new Map(
    [...restorer.tensors()].filter(([name]) => used.has(name) || record.tensors.has(name)),
  )
  return { ...model, nodes, initializers }
}

class TensorRestorer {
  readonly #stored: Graph['initializers']
  readonly #record: ExportRecord
  readonly #added = new Map<string, Tensor>()
  /** For a folded tensor, the added tensor that takes its place in the order of the file. */
  readonly #successors = new Map<string, string>()

  constructor(stored: Graph['initializers'], record: ExportRecord) {
    this.#stored = stored
    this.#record = record
  }

  /** Returns the stored and the added tensors. */
  tensors(): ReadonlyMap<string, Tensor> {
    const all = new Map([...this.#stored, ...this.#added])
    const first = [...this.#stored.keys()].map((name) => this.#successors.get(name) ?? name)
    const places = new Map([...new Set([...first, ...all.keys()])].map((name, place) => [name, place]))
    return new Map([...all].sort(([a], [b]) => (places.get(a) ?? 0) - (places.get(b) ?? 0)))
  }

  /** Returns the node with its own tensors, after any nodes that rearrange them. */
  restore(node: Node): Node[] {
    const call = callOf(node, this.#record)
    const before: Node[] = []
    const inputs = node.inputs.map((name, input) => {
      const adapter = call && this.#inputOf(node, call, input)
      if (typeof adapter !== 'object') return adapter ?? name
      before.push(adapter)
      return adapter.outputs[0] ?? name
    })
    return [...before, this.#withBias({ ...node, inputs })]
  }

  /** Returns the tensor that an input must read, or a node that computes it; undefined if the input is right. */
  #inputOf(node: Node, { operator, tensors }: Call, input: number): string | Node | undefined {
    const name = node.inputs[input] ?? ''
    const tensor = this.#stored.get(name)
    if (tensor?.type !== 'float32' || tensor.shape.length === 0) return undefined
    const [, , positions, form] =
      translations.find(([a, b]) => a.test(operator) && b.test(node.operation)) ?? []
    const own = tensors[positions?.[input] ?? -1]
    const isOfModule = this.#record.tensors.has(name)
    // A normalisation without parameters has constant ones and zeros, which the exporter merges with parameters.
    if (own === undefined && isOfModule && input > 0 && node.operation.endsWith('Normalization'))
      return tensors.includes(name) ? undefined : this.#add(`${name}/constant`, tensor, name)
    if (own === undefined) return undefined
    if (form === 'same') return isOfModule ? this.#add(own, tensor, name) : undefined
    if (this.#record.tensors.get(own) !== 'parameter') return undefined
    const adapter = { layer: node.layer, outputs: [`${node.outputs[0]}/${form}`], attributes: {} }
    if (form === 'transposed')
      // The module also uses this weight as it is, for example as an embedding.
      return this.#stored.has(own)
        ? { ...adapter, operation: 'Transpose', inputs: [own] }
        : this.#add(own + transposedSuffix, tensor, name)
    const shape = BigInt64Array.from(tensor.shape, BigInt)
    const inputs = [
      this.#add(own, { ...tensor, shape: [tensor.data.length] }, name),
      this.#add(`${node.outputs[0]}/shape`, { type: 'int64', shape: [shape.length], data: shape }, name),
    ]
    return { ...adapter, operation: 'Reshape', inputs }
  }

  /** Gives a convolution or a linear layer the bias back that the exporter dropped because it was 0. */
  #withBias(node: Node): Node {
    const [, weight = '', present] = node.inputs
    const bias = weight.replace(/weight$/, 'bias')
    const [first = 0, second = 0] = (this.#stored.get(weight) ?? this.#added.get(weight))?.shape ?? []
    const size = new Map([
      ['Conv', first],
      ['ConvTranspose', second * intOf(node, 'group', 1)],
      ['Gemm', intOf(node, 'transB', 0) === 1 ? first : second],
    ]).get(node.operation)
    const isDropped = !present && this.#record.tensors.get(bias) === 'parameter' && !this.#stored.has(bias)
    // The weight bounds the size, which comes from an untrusted file.
    const fits = size !== undefined && size > 0 && size <= (this.#stored.get(weight)?.data.length ?? 0)
    if (!isDropped || !fits || bias === weight) return node
    this.#add(bias, { type: 'float32', shape: [size], data: new Float32Array(size) }, weight)
    return { ...node, inputs: [...node.inputs.slice(0, 2), bias] }
  }

  /** Adds `tensor` under `name`, unless the model has this name. `replaced` is the tensor that the file had there. */
  #add(name: string, tensor: Tensor, replaced: string): string {
    if (this.#stored.has(name) || this.#added.has(name)) return name
    this.#added.set(name, tensor)
    if (!this.#record.tensors.has(replaced) && !this.#successors.has(replaced))
      this.#successors.set(replaced, name)
    return name
  }
}
