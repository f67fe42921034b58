/** Finds the reasons why `tf.loadLayersModel` would fail on a saved model. `model.save` checks none of them. */
import { isDeepStrictEqual } from 'node:util'
import { reasonOf } from '../util/coded-error.ts'
import { badModelError, someOf } from './errors.ts'
import type { TfLayer, TfLayersModel, TfVariable } from './model-types.ts'
import { warn } from './output.ts'
import { requireTfEngine, type TfTensor } from './tf-engine.ts'

interface SavedLayer extends TfLayer {
  /** Those of a model. */
  readonly layers?: readonly SavedLayer[]
  /** That of `timeDistributed`. */
  readonly layer?: SavedLayer
  readonly inboundNodes: readonly { readonly inputShapes: readonly unknown[] }[]
  getClassName(): string | undefined
  getConfig(): object
  build(inputShape: unknown): void
  setFastWeightInitDuringBuild(isFast: boolean): void
}

interface LayerClass {
  fromConfig(layerClass: LayerClass, config: object): SavedLayer
}

const containers = ['Model', 'Functional', 'Sequential', 'TimeDistributed']

/** These differ between any two layers, or change nothing in a layer's output. */
const bookkeeping = /^(?:id|name|_.*|trainable_|fastWeightInitDuringBuild)$/

const addConfig =
  'Give its class a getConfig that adds the arguments of its constructor to super.getConfig(), and a constructor that takes this object'

const unloadableError = (reason: string, remedy: string) =>
  badModelError(`tf.loadLayersModel would fail, because ${reason}`, remedy)

/**
 * @param names those of the saved weights
 * @throws CLIENT_BAD_MODEL
 */
export function checkLoadable(model: TfLayersModel, names: readonly string[]): void {
  const repeated = new Set(names.filter((name, i) => names.indexOf(name) < i))
  if (repeated.size > 0)
    throw unloadableError(
      `several weights have the name ${someOf([...repeated])}`,
      "Give each new layer a name, as in tf.layers.dense({ name: 'head', units }), and share no layer between nested models. loadWeights then restores the trained weights from model.safetensors",
    )

  for (const layer of (model.layers as readonly SavedLayer[]).flatMap(layersIn)) {
    if (!layer.getClassName())
      throw unloadableError(
        `the class of the layer ${layer.name} has no className`,
        'Give it a static className, and pass it to tf.serialization.registerClass',
      )
    if (!hasOwnConfig(layer)) compareWithRebuilt(layer)
  }
}

/** Leaves out the parts of a custom layer, which builds them itself. */
function layersIn(layer: SavedLayer): SavedLayer[] {
  const hasSavedParts = containers.includes(layer.getClassName() ?? '')
  const parts = hasSavedParts ? [layer.layers ?? [], layer.layer ?? []].flat() : []
  return [layer, ...parts.flatMap(layersIn)]
}

/** Whether anything overrides the `getConfig` of the base class, which saves no argument of a subclass. */
function hasOwnConfig(layer: SavedLayer): boolean {
  let definitions = 0
  for (let owner = layer; owner !== null; owner = Object.getPrototypeOf(owner))
    if (Object.hasOwn(owner, 'getConfig')) definitions += 1
  return definitions > 1
}

/** A layer without arguments needs no `getConfig`, so only a trial tells. */
function compareWithRebuilt(layer: SavedLayer): void {
  // A wrapped layer does not know the shape of its input.
  const shapes = layer.inboundNodes[0]?.inputShapes
  const subject = `the layer ${layer.name} has no getConfig`
  let rebuilt: SavedLayer
  let rebuiltShapes: unknown
  {
    using _variables = temporaryVariables()
    try {
      rebuilt = rebuild(layer, shapes)
    } catch (error) {
      throw unloadableError(
        `${subject}, and cannot be built without its arguments (${reasonOf(error)})`,
        addConfig,
      )
    }
    rebuiltShapes = shapesOfWeights(rebuilt)
  }
  if (shapes !== undefined && !isDeepStrictEqual(rebuiltShapes, shapesOfWeights(layer)))
    throw unloadableError(`${subject}, and gets other weights without its arguments`, addConfig)

  // A field may also differ because the layer counts its calls, so this is no reason to refuse.
  const lost = Object.entries(layer)
    .filter(([field, value]) => isSetting(value) && !bookkeeping.test(field) && field in rebuilt)
    .filter(([field, value]) => !isDeepStrictEqual(value, Reflect.get(rebuilt, field)))
    .map(([field]) => field)
  if (lost.length > 0)
    warn(
      `The layer ${layer.name} has no getConfig, so the saved model lacks its ${someOf(lost)}, and may predict wrongly. ${addConfig}.`,
    )
}

/** Builds the layer as `tf.loadLayersModel` would. */
function rebuild(layer: SavedLayer, shapes: readonly unknown[] | undefined): SavedLayer {
  const layerClass = layer.constructor as unknown as LayerClass
  const rebuilt = layerClass.fromConfig(layerClass, layer.getConfig())
  rebuilt.setFastWeightInitDuringBuild(true)
  if (shapes === undefined) return rebuilt
  const isList = shapes.every(Array.isArray)
  requireTfEngine().tidy('saveModel', () => rebuilt.build(isList && shapes.length === 1 ? shapes[0] : shapes))
  return rebuilt
}

/** Frees the variables that are created until the result's disposal. */
function temporaryVariables(): Disposable {
  const list = () => Object.values(requireTfEngine().state.registeredVariables) as (TfVariable & TfTensor)[]
  const earlier = new Set(list())
  return {
    [Symbol.dispose]() {
      for (const variable of list()) if (!earlier.has(variable)) variable.dispose()
    },
  }
}

const shapesOfWeights = ({ weights }: SavedLayer) =>
  weights.map((weight) => (weight.read() as TfVariable).shape)

const isSetting = (value: unknown): boolean =>
  Array.isArray(value)
    ? value.length > 0 && value.every(isSetting)
    : ['number', 'string', 'boolean'].includes(typeof value)
