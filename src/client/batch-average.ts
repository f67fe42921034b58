/** The statistics of one BatchNormalization layer in the measuring round. */
import type { TfVariable } from './model-types.ts'
import type { TfEngine, TfTensor } from './tf-engine.ts'
import { keyOf, type Variable, VariableSnapshot } from './variable-snapshot.ts'

type Batch = TfTensor & Pick<TfVariable, 'shape'>

export interface BatchNormalization {
  /** The weight of the old statistics. */
  readonly momentum: number
  /** That of the channels. */
  readonly axis: number
  readonly movingMean: { read(): Variable }
  readonly movingVariance: { read(): Variable }
  call(inputs: Batch | readonly Batch[], options: unknown): unknown
}

interface Count {
  readonly samples: number
  /** For each channel. An image has one for each pixel. */
  readonly values: number
}

const nothing: Count = { samples: 0, values: 0 }

/**
 * Keeps a layer's statistics at the mean of the batches that it has seen.
 *
 * The count belongs to the statistics' values. So it goes back with a script that restores earlier ones, as early
 * stopping does, and starts again if a script resets them.
 */
export class BatchAverage {
  /** The mean and the variance. */
  readonly variables: readonly [Variable, Variable]
  readonly #engine: TfEngine
  readonly #layer: BatchNormalization
  readonly #usualMomentum: number
  readonly #counts = new Map<unknown, Count>()
  /** How often the count has begun at zero. */
  #starts = 0
  /** The statistics after the latest batch. */
  #latest: VariableSnapshot | undefined

  constructor(engine: TfEngine, layer: BatchNormalization) {
    this.variables = [layer.movingMean.read(), layer.movingVariance.read()]
    this.#engine = engine
    this.#layer = layer
    this.#usualMomentum = layer.momentum
  }

  get hasSeenBatch(): boolean {
    return this.#counts.size > 0
  }

  /** Whether the present statistics are a mean over batches. */
  get isCounted(): boolean {
    return this.#counts.has(keyOf(this.variables))
  }

  /** Returns the number of samples that the layer's statistics describe. */
  conclude(): number {
    // Early stopping sees no progress in this round, and so it may go back to a model from before it.
    if (this.#starts === 1 && !this.isCounted) this.#latest?.restore()
    return this.#count().samples
  }

  dispose(): void {
    this.#latest?.dispose()
  }

  /** Runs the layer's `call` on a training batch, and replaces its update of the statistics. */
  add<Output>(batch: Batch, call: () => Output): Output {
    const { momentum, axis } = this.#layer
    // With 1, a script excludes a batch.
    if (momentum === 1) return call()

    // A script that estimates the statistics itself may discard the old ones in this way.
    const isReset = momentum === 0 && this.#usualMomentum !== 0
    const earlier = isReset ? nothing : this.#count()

    const channelAxis = axis < 0 ? axis + batch.shape.length : axis
    const values = batch.shape.reduce((product, size, i) => (i === channelAxis ? product : product * size), 1)
    const count = { samples: earlier.samples + (batch.shape[0] ?? 0), values: earlier.values + values }

    return this.#engine.tidy('measuring', () => {
      const moments = this.#momentsOf(batch, channelAxis)
      const averages = this.variables.map((variable, i) => {
        const moment = moments[i] as TfTensor
        // The old statistics may be huge after an attack, so they stay out of the arithmetic.
        return earlier.values === 0 ? moment : this.#towards(variable, moment, values / count.values)
      })

      const output = call()
      for (const [i, variable] of this.variables.entries()) variable.assign(averages[i])
      if (earlier.samples === 0) this.#starts += 1
      this.#latest?.dispose()
      this.#latest = new VariableSnapshot(this.#engine, this.variables)
      this.#counts.set(this.#latest.key, count)
      return output
    })
  }

  #count(): Count {
    return this.#counts.get(keyOf(this.variables)) ?? nothing
  }

  /** Returns the mean and the variance of each channel. */
  #momentsOf(batch: Batch, channelAxis: number): TfTensor[] {
    const engine = this.#engine
    const axis = [...batch.shape.keys()].filter((i) => i !== channelAxis)
    const meanOf = (x: TfTensor) => engine.runKernel('Mean', { x }, { axis, keepDims: true })

    const x = engine.runKernel('Cast', { x: batch }, { dtype: 'float32' })
    const mean = meanOf(x)
    const variance = meanOf(engine.runKernel('SquaredDifference', { a: x, b: mean }, {}))

    const { shape } = this.variables[0]
    return [mean, variance].map((x) => engine.runKernel('Reshape', { x }, { shape }))
  }

  #towards(from: TfTensor, to: TfTensor, share: number): TfTensor {
    const engine = this.#engine
    const distance = engine.runKernel('Sub', { a: to, b: from }, {})
    const factor = engine.makeTensor(Float32Array.of(share), [], 'float32')
    return engine.runKernel(
      'Add',
      { a: from, b: engine.runKernel('Multiply', { a: distance, b: factor }, {}) },
      {},
    )
  }
}
