/** Runs a trained model on a data set, batch by batch. */
import { type Dataset, type Samples, takeRows } from '../../data/samples.ts'
import { type Calibration, calibrated } from '../calibration.ts'
import type { Engine } from '../engines/engine.ts'
import type { Graph } from '../graph/graph.ts'
import { type BatchOutput, GraphNetwork } from '../training/graph-network.ts'

export interface PredictedBatch {
  /** The index, in the data set, of this batch's first sample. */
  readonly start: number
  readonly samples: Samples
  /**
   * The model's predictions for the samples of this batch, one sample after the other.
   * - If the model has several output tensors, only the first tensor is included.
   * - If the model computes its own loss, the array holds a single number for the whole batch.
   */
  readonly outputs: Float32Array
  /** The shape of `outputs`. */
  readonly shape: readonly number[]
}

export interface PredictOptions {
  /** Number of samples in a batch. If the model file fixes this number, the option is ignored. */
  readonly batch: number
  readonly signal: AbortSignal
}

export class Predictor {
  readonly #network: GraphNetwork
  readonly #parameters: Float32Array
  /** The batch size that the model file fixes; undefined if the model accepts any batch size. */
  readonly #fixedBatch: number | undefined
  readonly #calibration: Calibration | undefined

  /** @throws MODEL_NO_PARAMETERS, MODEL_ONNX_UNSUPPORTED */
  constructor(model: Graph, engine: Engine, calibration?: Calibration) {
    this.#calibration = calibration
    this.#network = new GraphNetwork({ model, engine, loss: { kind: 'output' }, seed: 0 })
    this.#parameters = this.#network.initialParameters()
    const [size] = model.inputs[0]?.shape ?? []
    this.#fixedBatch = typeof size === 'number' ? size : undefined
  }

  /** Runs the model on `samples`. Returns its first output tensor as a flat array, one sample after the other. */
  async predict(samples: Samples): Promise<Float32Array> {
    return (await this.#run(samples)).outputs
  }

  async #run(samples: Samples): Promise<BatchOutput> {
    const { outputs, shape } = await this.#network.predict(this.#parameters, samples)
    return {
      outputs: this.#calibration ? calibrated(outputs, samples.size, this.#calibration) : outputs,
      shape,
    }
  }

  /** Yields the outputs for all samples of a data set, in order. */
  async *predictAll(
    dataset: Dataset,
    { batch, signal }: PredictOptions,
  ): AsyncGenerator<PredictedBatch, void, undefined> {
    const length = this.#fixedBatch ?? batch
    for (let start = 0; start < dataset.size; start += length) {
      signal.throwIfAborted()
      const size = Math.min(length, dataset.size - start)
      const isPadded = size < length && this.#fixedBatch !== undefined
      // If the model needs a full batch, repeat the last sample until the batch is full.
      const rows = Array.from({ length: isPadded ? length : size }, (_, i) => start + Math.min(i, size - 1))
      const samples = await dataset.read(rows)
      const { outputs, shape } = await this.#run(samples)
      yield isPadded
        ? {
            start,
            samples: firstOf(samples, size),
            outputs: outputs.subarray(0, (outputs.length / length) * size),
            shape: shape.map((axis, i) => (i === 0 ? (axis / length) * size : axis)),
          }
        : { start, samples, outputs, shape }
    }
  }

  close(): Promise<void> {
    return this.#network.close()
  }
}

/** Returns the positions in a batch of the samples that have NaN or infinity among their inputs or outputs. */
export function unusableRows({ samples, outputs }: PredictedBatch): Set<number> {
  const rows = new Set<number>()
  const floats = samples.inputs.flatMap((input) => (input.type === 'float32' ? [input.data] : []))
  for (const values of [...floats, outputs]) {
    const width = values.length / samples.size
    for (let i = 0; i < values.length; i++) if (!Number.isFinite(values[i])) rows.add(Math.floor(i / width))
  }
  return rows
}

function firstOf({ inputs, target }: Samples, size: number): Samples {
  const rows = Array.from({ length: size }, (_, i) => i)
  return {
    size,
    inputs: inputs.map((input) => takeRows(input, rows)),
    ...(target && { target: takeRows(target, rows) }),
  }
}
