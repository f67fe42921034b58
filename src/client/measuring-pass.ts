/**
 * The measuring round: the script runs its usual loop, but the joined model's weights stand still, and each of its
 * BatchNormalization layers averages its batches. python/medoid/_measuring_keras.py does the same for Keras.
 */
import { BatchAverage, type BatchNormalization } from './batch-average.ts'
import { someOf } from './errors.ts'
import { isVariable, type ScriptTensor } from './model-tensors.ts'
import { isPlainObject } from './plain-object.ts'
import { requireTfEngine } from './tf-engine.ts'
import { type Variable, VariableSnapshot } from './variable-snapshot.ts'

/** The statistics of fewer samples are so noisy that the old ones fit better. */
const minSamples = 16

/** medoid refuses a longer `notMeasured`. */
const maxReasonLength = 1024

const reasons = {
  scarce: `The round had fewer than ${minSamples} samples for them. Train more in a round.`,
  unobserved:
    'They change outside the layers of the joined model. Join the model that trains, and not its weights. Or, while swarm.isMeasuring is true, set them to their mean over the training batches.',
}

export interface MeasuringReport {
  readonly measured: boolean
  /** Which statistics keep their old values, why, and the remedy. */
  readonly notMeasured?: string
}

/** The statistics of a layer, or a single one of which medoid knows no layer. */
interface Statistics {
  readonly names: readonly string[]
  readonly received: VariableSnapshot
  readonly average?: BatchAverage
}

/** One pass through the script's loop, from the construction until `close`. */
export class MeasuringPass {
  /** Whether the script has asked if this round measures. It may then measure in its own way. */
  isKnown = false
  readonly #statistics: Statistics[] = []
  readonly #undoSteps: (() => void)[] = []

  constructor(model: unknown, tensors: readonly ScriptTensor[]) {
    const unwatched = new Map<Variable, string>()
    for (const { source, role, name } of tensors) {
      if (!isVariable(source)) continue
      if (role === 'buffer') unwatched.set(source as Variable, name)
      // Every optimiser writes through `assign`.
      else this.#replace(source, 'assign', () => {})
    }

    for (const layer of findNormalisations(model)) {
      const average = new BatchAverage(requireTfEngine(), layer)
      const names = average.variables.flatMap((variable) => unwatched.get(variable) ?? [])
      // A custom layer may refer to a model that has not joined.
      if (names.length === 0) continue

      this.#averageBatches(layer, average)
      this.#watch(average.variables, { names, average })
      for (const variable of average.variables) unwatched.delete(variable)
    }
    for (const [variable, name] of unwatched) this.#watch([variable], { names: [name] })
  }

  /** Gives each layer its measured statistics, or else the received ones. Call it before `close`. */
  finish(): MeasuringReport {
    const kept = { scarce: [] as string[], unobserved: [] as string[] }
    let measured = this.isKnown

    for (const { names, received, average } of this.#statistics) {
      const isFrozen = !received.hasChanged && !average?.hasSeenBatch
      const isOverwritten = received.hasChanged && !average?.isCounted
      if (isFrozen || (this.isKnown && isOverwritten)) continue

      const samples = average?.conclude() ?? 0
      if (samples >= minSamples) measured = true
      else {
        received.restore()
        kept[samples > 0 ? 'scarce' : 'unobserved'].push(...names)
      }
    }

    const notMeasured = (['scarce', 'unobserved'] as const)
      .filter((kind) => kept[kind].length > 0)
      .map((kind) => `The old values remain in ${someOf(kept[kind])}. ${reasons[kind]}`)
      .join(' ')
    return notMeasured
      ? { measured: false, notMeasured: notMeasured.slice(0, maxReasonLength) }
      : { measured }
  }

  close(): void {
    for (const undo of this.#undoSteps.splice(0)) undo()
  }

  #watch(variables: readonly Variable[], statistics: Omit<Statistics, 'received'>): void {
    const received = new VariableSnapshot(requireTfEngine(), variables)
    this.#statistics.push({ ...statistics, received })
    this.#undoSteps.push(() => received.dispose())
  }

  #averageBatches(layer: BatchNormalization, average: BatchAverage): void {
    const { call } = layer
    this.#replace(layer, 'call', (inputs, options) => {
      const run = () => call.call(layer, inputs, options)
      const [batch] = [inputs].flat()
      return batch && Object(options).training ? average.add(batch, run) : run()
    })
    this.#undoSteps.push(() => average.dispose())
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
