/**
 * Orders the weights of a layer. Most layers create theirs in one order. But a wrapper such as `timeDistributed` can hold
 * a whole model, and `loadLayersModel` may create that model's branches in another order than the script's code did.
 */
import type { TfLayer, TfVariable, TfWeight } from './model-types.ts'

interface NestingLayer extends TfLayer {
  /** The content of a wrapper. */
  readonly layer?: NestingLayer
  readonly layers?: readonly NestingLayer[]
  readonly layersByDepth?: Readonly<Record<string, readonly NestingLayer[]>>
}

/** The order of `weights` itself depends on which are frozen. */
export const byCreation = (layer: TfLayer): TfWeight[] => layer.weights.toSorted((a, b) => a.id - b.id)

/** Returns a wrapped model's weights in the order of its layers, if sites could otherwise swap two of them unnoticed. */
export function byWrappedLayers(wrapper: NestingLayer): TfWeight[] | undefined {
  const model = modelIn(wrapper)
  if (model === undefined) return undefined
  const [ordered, created] = [[...new Set(byLayers(model))], [...new Set(byCreation(wrapper))]]
  // A custom layer may hide its model, or have weights beside it.
  if (ordered.length !== created.length || !ordered.every((one) => created.includes(one))) return undefined
  const shapes = new Set(ordered.map((weight) => (weight.read() as TfVariable).shape.join()))
  const hasOneOrder = isChain(model) && ordered.every((weight, i) => weight === created[i])
  return hasOneOrder || shapes.size === ordered.length ? undefined : ordered
}

function modelIn(layer: NestingLayer): NestingLayer | undefined {
  if (Array.isArray(layer.layers) && 'getLayer' in layer) return layer
  return layer.layer ? modelIn(layer.layer) : undefined
}

const byLayers = (layer: NestingLayer): TfWeight[] =>
  modelIn(layer)?.layers?.flatMap(byLayers) ?? byCreation(layer)

/** A layer gets its weights when it is first applied, and a nested model may get them earlier. */
const isChain = ({ layers = [], layersByDepth = {} }: NestingLayer) =>
  !layers.some(modelIn) && Object.values(layersByDepth).every(({ length }) => length <= 1)
