/**
 * The measuring round: the script runs its usual loop, but the weights stand still, and each BatchNormalization layer
 * averages its batches.
 */
import { isVariable, type ScriptTensor } from './model-tensors.ts'
import type { TfVariable } from './model-types.ts'
import { isPlainObject } from './plain-object.ts'

type Batch = Pick<TfVariable, 'shape'>

interface BatchNormalization {
  /** The weight of the old statistics. */
  momentum: number
  readonly movingMean: { read(): TfVariable }
  call(inputs: Batch | readonly Batch[], options: unknown): unknown
}

/** One pass through the script's loop, from the construction until `close`. */
export class MeasuringPass {
  /** Whether a layer has averaged a batch, or the script has asked about this round and may measure in its own way. */
  hasMeasured = false
  readonly #undoSteps: (() => void)[] = []

  constructor(model: unknown, tensors: readonly ScriptTensor[]) {
    // Every optimiser writes through `assign`.
    for (const { source, role } of tensors)
      if (role !== 'buffer' && isVariable(source)) this.#replace(source, 'assign', () => {})

    for (const layer of findNormalisations(model)) this.#averageBatches(layer)
  }

  close(): void {
    for (const undo of this.#undoSteps.splice(0)) undo()
  }

  #averageBatches(layer: BatchNormalization): void {
    const { call } = layer
    let samples = 0

    this.#replace(layer, 'call', (inputs, options) => {
      const size = [inputs].flat()[0]?.shape[0] || 1
      const { momentum } = layer
      const { dataId } = layer.movingMean.read()

      // The first batch replaces the old statistics.
      layer.momentum = samples / (samples + size)
      try {
        return call.call(layer, inputs, options)
      } finally {
        layer.momentum = momentum
        // A layer in inference mode assigns nothing.
        if (layer.movingMean.read().dataId !== dataId) {
          samples += size
          this.hasMeasured = true
        }
      }
    })
  }

  #replace<Owner, Name extends keyof Owner>(owner: Owner, name: Name, method: Owner[Name]): void {
    const original = owner[name]
    owner[name] = method
    this.#undoSteps.push(() => {
      owner[name] = original
    })
  }
}

/** Searches lists, objects and models, and the layers that a wrapper or a custom layer keeps in its fields. */
function findNormalisations(model: unknown): BatchNormalization[] {
  const parts = new Set([model])

  // The loop also visits the parts that it adds.
  for (const part of parts)
    for (const inner of Object.values(Object(part)))
      if (Array.isArray(inner) || isPlainObject(inner) || isLayer(inner)) parts.add(inner)

  return [...parts].filter(isNormalisation)
}

const isLayer = (part: unknown): boolean => typeof Object(part).getWeights === 'function'

function isNormalisation(part: unknown): part is BatchNormalization {
  const { momentum, movingMean } = Object(part)
  return isLayer(part) && typeof momentum === 'number' && typeof movingMean?.read === 'function'
}
