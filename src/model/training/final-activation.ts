/** Finds a Sigmoid or Softmax at the end of a model. Losses and metrics need the logits that enter it. */
import type { Graph, Node } from '../graph/graph.ts'

/** Operations that pass their first input on, at most in another shape or order. */
const rearranging = new Set(['Identity', 'Cast', 'Reshape', 'Flatten', 'Squeeze', 'Unsqueeze', 'Transpose'])

/** Operations that select some elements of their first input, as in `sigmoid(x)[:, 0]`. */
const selecting = new Set(['Gather', 'Slice'])

/** Returns the Sigmoid or Softmax from which the model's first output comes; undefined if the output is no probability. */
export function finalActivation({ nodes, outputs }: Graph): Node | undefined {
  let value = outputs[0]?.name
  let isSelected = false
  for (const node of nodes.toReversed()) {
    if (value === undefined || !node.outputs.includes(value)) continue
    const { operation, inputs } = node
    // A part of a softmax depends on the logits of the other parts too.
    if (operation === 'Sigmoid' || (operation === 'Softmax' && !isSelected)) return node
    if (selecting.has(operation)) isSelected = true
    else if (!rearranging.has(operation)) return undefined
    value = inputs[0]
  }
  return undefined
}

/** Returns the model without its final Sigmoid or Softmax, so that it outputs logits. The weights stay the same. */
export function withLogits(model: Graph): Graph {
  const final = finalActivation(model)
  if (final === undefined) return model
  const skipped: Node = { ...final, operation: 'Identity', attributes: {} }
  return { ...model, nodes: model.nodes.map((node) => (node === final ? skipped : node)) }
}
