/** Finds a Sigmoid or Softmax at the end of a model. Losses and metrics need the logits that enter it. */
import { type Attributes, type Graph, intOf, type Node, sizeOf } from '../graph/graph.ts'

/** Operations that pass their first input on, at most in another shape or order. */
const rearranging = new Set(['Identity', 'Cast', 'Reshape', 'Flatten', 'Squeeze', 'Unsqueeze', 'Transpose'])

/** Operations that select some elements of their first input, as in `sigmoid(x)[:, 0]`. */
const selecting = new Set(['Gather', 'Slice'])

export interface FinalActivation {
  /** How the output follows from logits. One class of a softmax, `softmax(x)[:, 1]`, is the sigmoid of its log odds. */
  readonly operation: 'Sigmoid' | 'Softmax'
  readonly node: Node
}

/** Returns the activation from which the model's first output comes; undefined if the output is no probability. */
export function finalActivation(model: Graph): FinalActivation | undefined {
  let value = model.outputs[0]?.name
  const selections: Node[] = []
  for (const node of model.nodes.toReversed()) {
    if (value === undefined || !node.outputs.includes(value)) continue
    const { operation, inputs } = node
    if (operation === 'Sigmoid' || (operation === 'Softmax' && selections.length === 0))
      return { operation, node }
    if (operation === 'Softmax')
      return keepsOneClass(model, node, selections) ? { operation: 'Sigmoid', node } : undefined
    if (selecting.has(operation)) selections.push(node)
    else if (!rearranging.has(operation)) return undefined
    value = inputs[0]
  }
  return undefined
}

const classAxis = (softmax: Node, { opset }: Graph) => intOf(softmax, 'axis', opset < 13 ? 1 : -1)

/** Whether the output has one number for each sample, or one index on the axis of classes for each pixel. */
function keepsOneClass(model: Graph, softmax: Node, selections: readonly Node[]): boolean {
  const shape = model.outputs[0]?.shape
  if (shape !== undefined && shape.length > 0 && shape.slice(1).every((size) => size === 1)) return true
  const gather = selections.find(({ inputs }) => inputs[0] === softmax.outputs[0])
  if (gather?.operation !== 'Gather' || intOf(gather, 'axis', 0) !== classAxis(softmax, model)) return false
  const [, indices = ''] = gather.inputs
  const constant = model.nodes.find(({ outputs }) => outputs.includes(indices))?.attributes.value
  const tensor = constant && 'tensor' in constant ? constant.tensor : model.initializers.get(indices)
  return tensor !== undefined && sizeOf(tensor.shape) === 1
}

/** Returns the model without its final Sigmoid or Softmax, so that it outputs logits. The weights stay the same. */
export function withLogits(model: Graph): Graph {
  const final = finalActivation(model)
  if (final === undefined) return model
  const { node, operation } = final
  const replacement =
    node.operation === operation
      ? [{ ...node, operation: 'Identity', attributes: {} }]
      : logOddsNodes(node, classAxis(node, model))
  return { ...model, nodes: model.nodes.flatMap((one) => (one === node ? replacement : one)) }
}

/** Keeps the logarithm finite where the other classes have no probability left in float32. */
const leastProbability = 1e-30

/**
 * Returns nodes that compute log(p / (1 - p)) in place of the probabilities p of `softmax`. They add up the other
 * classes, because 1 - p is 0 in float32 from a logit of 17 on.
 */
function logOddsNodes(softmax: Node, axis: number): Node[] {
  const nodes: Node[] = []
  const add = (operation: string, inputs: readonly string[], attributes: Attributes = {}) => {
    const output = `${softmax.outputs[0]}/odds${nodes.length}`
    nodes.push({ operation, layer: softmax.layer, inputs, outputs: [output], attributes })
    return output
  }
  const along = add('Constant', [], {
    value: { tensor: { type: 'int32', shape: [], data: Int32Array.of(axis) } },
  })
  const least = add('Constant', [], {
    value: { tensor: { type: 'float32', shape: [], data: Float32Array.of(leastProbability) } },
  })
  const logarithms = add('LogSoftmax', softmax.inputs, softmax.attributes)
  const shares = add('Exp', [logarithms])
  const sums = [0, 1].map((reverse) =>
    add('CumSum', [shares, along], { exclusive: { int: 1 }, reverse: { int: reverse } }),
  )
  const others = add('Log', [add('Add', [add('Add', sums), least])])
  return [...nodes, { ...softmax, operation: 'Sub', inputs: [logarithms, others], attributes: {} }]
}
