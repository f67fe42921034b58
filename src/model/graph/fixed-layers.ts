/** Switches off the layers that behave differently in training: batch normalisation, and random masks. */
import { type Graph, intOf, type Node } from './graph.ts'
import { matches, type ParameterSelection, parametersOf } from './parameters.ts'

/** Whether the node normalises each batch with the batch's own mean and variance. */
export const usesBatchStatistics = (node: Node): boolean =>
  node.operation === 'BatchNormalization' && intOf(node, 'training_mode', 0) === 1

/**
 * Puts each frozen batch normalisation into evaluation mode, so that it uses and keeps its stored statistics. A layer
 * is frozen if `selection` trains none of its parameters, or if `selection.freeze` names its statistics.
 *
 * @throws MODEL_NO_PARAMETERS
 */
export function freezeNormalisation(model: Graph, selection: ParameterSelection = {}): Graph {
  const { train, freeze = [] } = selection
  const trained = new Map(parametersOf(model, selection).map(({ name, trained }) => [name, trained]))
  const isFrozen = ({ inputs: [, scale = '', bias = '', ...statistics] }: Node) => {
    if (statistics.some((name) => matches(freeze, name))) return true
    const own = [scale, bias].filter((name) => trained.has(name))
    if (own.length > 0) return !own.some((name) => trained.get(name))
    return train !== undefined && !statistics.some((name) => matches(train, name))
  }
  const nodes = model.nodes.map((node): Node => {
    if (!usesBatchStatistics(node) || !isFrozen(node)) return node
    const { training_mode: _, ...attributes } = node.attributes
    return { ...node, attributes, outputs: node.outputs.slice(0, 1) }
  })
  return { ...model, nodes }
}

/**
 * Removes stochastic depth and Dropout2d, as evaluation needs. ONNX has no operation for them, so exporters write their
 * mask as `(uniform < p) / p`. This function replaces the draw `uniform < p` by its mean p, so that the mask is 1.
 */
export function withoutRandomMasks(model: Graph): Graph {
  const reads = model.nodes.flatMap((node) => node.inputs.map((name, input) => ({ name, node, input })))
  const readers = Map.groupBy(reads, ({ name }) => name)
  const nextOf = (node: Node | undefined, operation: RegExp) => {
    // CastLike reads only the type of its second input.
    const [only, ...others] = (readers.get(node?.outputs[0] ?? '') ?? []).filter(
      (read) => read.node.operation !== 'CastLike' || read.input === 0,
    )
    return only?.input === 0 && others.length === 0 && operation.test(only.node.operation)
      ? only.node
      : undefined
  }
  const replaced = new Map<Node, readonly Node[]>()
  for (const draw of model.nodes.filter(({ operation }) => operation === 'RandomUniformLike')) {
    const less = nextOf(draw, /^Less$/)
    if (less === undefined || nextOf(nextOf(less, /^Cast(?:Like)?$/), /^Div$/) === undefined) continue
    const [[uniform = '', p = ''], shape] = [less.inputs, `${less.outputs[0]}/shape`]
    replaced.set(draw, [{ ...draw, operation: 'Identity', attributes: {} }])
    replaced.set(less, [
      { ...less, operation: 'Shape', inputs: [uniform], outputs: [shape] },
      { ...less, operation: 'Expand', inputs: [p, shape] },
    ])
  }
  return { ...model, nodes: model.nodes.flatMap((node) => replaced.get(node) ?? node) }
}
