/**
 * A model that is ready to run on an engine. It computes gradients, outputs and statistics. Callers pass the
 * trained parameters to each call, so several learners can share a network.
 */
import type { LogitLayout } from '../../data/logit-layout.ts'
import { castTensor, type BatchTensor as DataTensor, type Samples } from '../../data/samples.ts'
import type { CompiledGraph, Engine, GradientTask, NamedTensors } from '../engines/engine.ts'
import { flatten, type Layout, layoutOf, unflatten } from '../flatten.ts'
import { graphError } from '../graph/errors.ts'
import { freezeNormalisation } from '../graph/fixed-layers.ts'
import { type Graph, intOf, type Signature, sizeOf, type Tensor } from '../graph/graph.ts'
import type { Loss } from '../graph/losses.ts'
import { type ParameterSelection, parametersOf, separateMerged } from '../graph/parameters.ts'
import {
  evaluationGraph,
  predictionGraph,
  statisticsGraph,
  type TrainingTask,
  trainingGraph,
} from '../graph/training.ts'
import { withLogits } from './final-activation.ts'

export interface GraphNetworkOptions {
  readonly model: Graph
  readonly engine: Engine
  /** For cross-entropy and bce-logits, the network skips a final Sigmoid or Softmax, and outputs logits. */
  readonly loss: Loss
  /** The layout of the logits, if the targets are masks or several labels. */
  readonly logits?: LogitLayout | undefined
  /**
   * Selects the parameters to train.
   * @default all
   */
  readonly selection?: ParameterSelection
  /**
   * Whether training uses the batch's own statistics for batch normalisation. By default the model file
   * decides.
   */
  readonly batchStatistics?: boolean
  /**
   * Whether Dropout is active in training. If so, two gradients from the same samples differ.
   * @default true
   */
  readonly dropout?: boolean
  /** The seed for Dropout. */
  readonly seed: number
}

/**
 * Frozen (untrained) tensors with at most this many elements are embedded in each compiled graph. Larger ones are
 * passed as inputs, so that all compiled graphs share one copy.
 */
const maxConstantLength = 65_536

/**
 * The maximum number of compiled programs that a network keeps. Training, evaluation and statistics need six with one
 * batch size, and a growing batch needs a new program in every step.
 */
const maxPrograms = 8

/** A large negative logit. Adding it to the output of a class makes the probability of this class 0. */
export const excludedLogit = -10_000

const purposes = {
  gradient: trainingGraph,
  predictions: predictionGraph,
  'offset gradient': (model: Graph, task: TrainingTask) =>
    trainingGraph(model, { ...task, hasOffsets: true }),
  outputs: evaluationGraph,
  statistics: statisticsGraph,
}

type Purpose = keyof typeof purposes

/** The shape of each input for a whole batch, by name. */
type Shapes = TrainingTask['inputs']

const shapesOf = (data: ReadonlyMap<string, DataTensor>): Shapes =>
  new Map(Array.from(data, ([name, { shape }]) => [name, shape]))

interface RunOptions {
  readonly statistics: NamedTensors
  readonly offsets?: Float32Array | undefined
  /** Preallocated tensors for the engine to write outputs into, by output name. */
  readonly into?: NamedTensors
}

interface Compiled {
  readonly program: CompiledGraph
  readonly signatures: Signatures
}

type Signatures = Pick<Graph, 'inputs' | 'outputs'>

/** The first output of a model for a batch. */
export interface BatchOutput {
  readonly outputs: Float32Array
  readonly shape: readonly number[]
}

export class GraphNetwork {
  /**
   * The positions of the trained parameters in the flat vector. The parameters are in the order of the model
   * file.
   */
  readonly layout: Layout
  /** Number of trained parameters. */
  readonly dimension: number
  readonly loss: Loss
  readonly logits: LogitLayout | undefined
  /** The running statistics in the model file. Batch normalisation uses these statistics in evaluation. */
  readonly storedStatistics: NamedTensors
  /**
   * Whether the caller must estimate the statistics of batch normalisation before an evaluation, by calling
   * `statistics`.
   *
   * True if training normalises each batch with the batch's own mean and variance. Unlike PyTorch, this class keeps no
   * running statistics while it trains. So the statistics from the model file do not fit the trained weights.
   */
  readonly estimatesStatistics: boolean
  readonly #model: Graph
  /** The model as it is computed: see `GraphNetworkOptions.loss`. */
  readonly #computed: Graph
  readonly #options: GraphNetworkOptions
  /** The large untrained tensors, by name. Each run gets them as inputs, so all compiled programs share one copy. */
  readonly #frozen: NamedTensors
  /**
   * Compiled programs, by purpose (such as `gradient`) and input shapes. Each batch size needs its own program. The most
   * recently used program is last.
   */
  readonly #programs = new Map<string, Compiled>()
  #lastRun: Promise<unknown> = Promise.resolve()

  /** @throws MODEL_NO_PARAMETERS, MODEL_ONNX_UNSUPPORTED */
  constructor(options: GraphNetworkOptions) {
    const model = freezeNormalisation(separateMerged(options.model), options.selection)
    const trained = parametersOf(model, options.selection).filter((parameter) => parameter.trained)
    const normalisations = model.nodes.filter(({ operation }) => operation === 'BatchNormalization')
    const statistics = new Set(normalisations.flatMap(({ inputs }) => inputs.slice(3)))
    this.#model = model
    const needsLogits = options.loss.kind === 'cross-entropy' || options.loss.kind === 'bce-logits'
    this.#computed = needsLogits ? withLogits(model) : model
    this.#options = options
    this.logits = options.logits
    this.loss = options.loss
    this.layout = layoutOf(trained)
    this.dimension = this.layout.at(-1)?.end ?? 0
    const names = new Set(trained.map(({ name }) => name))
    const others = [...model.initializers].filter(([name]) => !names.has(name))
    this.storedStatistics = new Map(others.filter(([name]) => statistics.has(name)))
    this.#frozen = new Map(
      others.filter(([name, { data }]) => data.length > maxConstantLength && !statistics.has(name)),
    )
    this.estimatesStatistics = normalisations.some(
      (node) => options.batchStatistics ?? intOf(node, 'training_mode', 0) === 1,
    )
  }

  /** Returns the weights of the model file as a new vector of `dimension` numbers. */
  initialParameters(): Float32Array {
    return flatten(
      this.layout.map(({ name }) => float32Of(this.#model.initializers.get(name), `the parameter ${name}`)),
      this.layout,
    )
  }

  /** Returns the model with the given parameters and the given statistics of batch normalisation. */
  modelWith(parameters: Float32Array, statistics: NamedTensors): Graph {
    const initializers = new Map([...this.#model.initializers, ...statistics])
    for (const { name, shape, values: data } of unflatten(parameters, this.layout))
      initializers.set(name, { type: 'float32', shape, data })
    return { ...this.#model, initializers }
  }

  /**
   * Returns the gradient of the mean loss over the samples, as a new vector of `dimension` numbers.
   *
   * @param offsets one number per class, added to its logit before the loss is computed. Use the constant
   *   `excludedLogit` to mask a class. If the model has more outputs than there are classes, the extra outputs are
   *   masked too.
   * @throws MODEL_* if the model cannot be trained on these samples
   */
  async gradient(parameters: Float32Array, samples: Samples, offsets?: Float32Array): Promise<Float32Array> {
    const gradient = new Float32Array(this.dimension)
    const into = this.#named('gradient', gradient)
    const purpose = offsets ? 'offset gradient' : 'gradient'
    await this.#run(purpose, samples, parameters, { statistics: this.storedStatistics, offsets, into })
    return gradient
  }

  /**
   * Returns a benchmark for comparing engines: the graph and the inputs to compute one gradient of the initial model.
   * Dropout is off, so that all engines compute the same gradient.
   */
  gradientTask(samples: Samples): GradientTask {
    const data = this.#inputsOf(samples)
    const graph = trainingGraph(this.#computed, {
      ...this.#taskFor('gradient', shapesOf(data)),
      dropout: false,
    })
    const feeds = this.#feedsOf(graph, samples, this.initialParameters(), {
      statistics: this.storedStatistics,
    })
    return { graph, feeds }
  }

  /** Returns the graph that `gradient` runs for batches like `samples`, for callers that rewrite it. */
  gradientGraph(samples: Samples, hasOffsets: boolean): Graph {
    const task = this.#taskFor('gradient', shapesOf(this.#inputsOf(samples)))
    return trainingGraph(this.#computed, { ...task, hasOffsets })
  }

  /** Returns the inputs for a graph from `gradientGraph`. */
  gradientFeeds(
    graph: Signatures,
    samples: Samples,
    parameters: Float32Array,
    offsets?: Float32Array,
  ): NamedTensors {
    return this.#feedsOf(graph, samples, parameters, { statistics: this.storedStatistics, offsets })
  }

  /** Returns views of `gradient`, into which a graph from `gradientGraph` can write its outputs. */
  gradientTensors(gradient: Float32Array): NamedTensors {
    return this.#named('gradient', gradient)
  }

  /** Returns the shape of the model's first output for these samples, without running the model. */
  outputShape(samples: Samples): number[] {
    const task = this.#taskFor('predictions', shapesOf(this.#inputsOf(samples)))
    return outputShapeOf(predictionGraph(this.#computed, task))
  }

  /** Returns the mean loss over the samples, and the outputs of the model. Dropout is off. */
  async evaluate(
    parameters: Float32Array,
    samples: Samples,
    statistics: NamedTensors,
  ): Promise<{ readonly loss: number; readonly outputs: Float32Array }> {
    const results = await this.#run('outputs', samples, parameters, { statistics })
    return {
      loss: Number(results.get('loss')?.data[0]),
      outputs: float32Of(results.get('output'), 'the output'),
    }
  }

  /** Returns the first output of the model for samples without targets. Dropout is off. */
  async predict(parameters: Float32Array, samples: Samples): Promise<BatchOutput> {
    const results = await this.#run('predictions', samples, parameters, { statistics: this.storedStatistics })
    const output = results.get('output')
    return { outputs: float32Of(output, 'the output'), shape: output?.shape ?? [] }
  }

  /**
   * Returns the statistics of batch normalisation for these samples. They have the same names as
   * `storedStatistics`.
   */
  async statistics(parameters: Float32Array, samples: Samples): Promise<NamedTensors> {
    const results = await this.#run('statistics', samples, parameters, { statistics: this.storedStatistics })
    return new Map(Array.from(results, ([name, tensor]) => [name.slice('statistic/'.length), tensor]))
  }

  /** Waits until all runs have ended, and frees the compiled programs. The next run compiles its program again. */
  async close(): Promise<void> {
    await this.#lastRun
    const programs = [...this.#programs.values()]
    this.#programs.clear()
    for (const { program } of programs) await program.close()
  }

  #named(kind: string, flat: Float32Array): NamedTensors {
    return new Map(
      unflatten(flat, this.layout).map(({ name, shape, values }): [string, Tensor] => [
        `${kind}/${name}`,
        { type: 'float32', shape, data: values },
      ]),
    )
  }

  /**
   * Waits until all earlier runs have ended, and runs the program for `purpose`. An engine allows only one run
   * at a time.
   */
  #run(
    purpose: Purpose,
    samples: Samples,
    parameters: Float32Array,
    options: RunOptions,
  ): Promise<NamedTensors> {
    const run = async () => {
      const { program, signatures } = await this.#compiled(purpose, shapesOf(this.#inputsOf(samples)))
      return program.run(this.#feedsOf(signatures, samples, parameters, options), options.into)
    }
    const result = this.#lastRun.then(run)
    this.#lastRun = result.catch(() => {})
    return result
  }

  /** Returns a tensor for each input of a compiled graph. */
  #feedsOf(
    signatures: Signatures,
    samples: Samples,
    parameters: Float32Array,
    { statistics, offsets }: RunOptions,
  ): NamedTensors {
    const { inputs } = signatures
    const data = this.#inputsOf(samples)
    const feeds = new Map(this.#named('parameter', parameters))
    for (const [name, tensor] of [...this.#frozen, ...statistics]) feeds.set(`parameter/${name}`, tensor)
    const offsetsInput = inputs.find(({ name }) => name === 'offsets')
    if (offsets && offsetsInput) feeds.set('offsets', offsetsFor(offsets, Number(offsetsInput.shape?.[0])))
    for (const input of inputs.filter(({ name }) => !feeds.has(name))) {
      const name = input.name.slice('input/'.length)
      const own = input.name === 'target' ? this.#targetOf(samples, input, signatures) : data.get(name)
      if (own === undefined)
        throw graphError({ code: 'MODEL_INPUT_MISSING', input: name, known: [...data.keys()].join(', ') })
      feeds.set(input.name, fit(own, input))
    }
    return feeds
  }

  /**
   * Returns the samples' tensors, keyed by the model's input names. If the model and the samples each have a single
   * input, the two are paired even if their names differ.
   */
  #inputsOf({ inputs, target }: Samples): ReadonlyMap<string, DataTensor> {
    const data = new Map([...inputs, ...(target ? [target] : [])].map((tensor) => [tensor.name, tensor]))
    const [own, ...others] = this.#model.inputs
    const [only, ...rest] = inputs
    if (own && only && others.length === 0 && rest.length === 0) data.set(own.name, only)
    return data
  }

  async #compiled(purpose: Purpose, shapes: Shapes): Promise<Compiled> {
    const key = `${purpose} ${JSON.stringify([...shapes])}`
    const compiled = this.#programs.get(key) ?? (await this.#compile(purpose, shapes))
    this.#programs.delete(key)
    this.#programs.set(key, compiled)
    for (const [oldKey, { program }] of [...this.#programs].slice(0, -maxPrograms)) {
      this.#programs.delete(oldKey)
      await program.close()
    }
    return compiled
  }

  async #compile(purpose: Purpose, shapes: Shapes): Promise<Compiled> {
    const graph = purposes[purpose](this.#computed, this.#taskFor(purpose, shapes))
    const { inputs, outputs } = graph
    return { program: await this.#options.engine.compile(graph), signatures: { inputs, outputs } }
  }

  #taskFor(purpose: Purpose, inputs: Shapes): TrainingTask {
    const { loss, batchStatistics, dropout, seed } = this.#options
    return {
      inputs,
      loss,
      ...(dropout === false && { dropout }),
      trained: new Set(this.layout.map(({ name }) => name)),
      fed: new Set([...this.#frozen.keys(), ...this.storedStatistics.keys()]),
      seed,
      ...(batchStatistics === undefined || purpose === 'outputs' ? {} : { batchStatistics }),
    }
  }

  /** Returns the targets of the samples, if there are as many as the loss needs. */
  #targetOf({ target }: Samples, { shape = [] }: Signature, graph: Signatures): DataTensor {
    if (target?.data.length === sizeOf(shape.map(Number))) return target
    throw graphError({
      code: 'MODEL_LOSS_MISMATCH',
      loss: this.loss.kind,
      shape: outputShapeOf(graph),
      remedy: target
        ? `The loss needs targets of the shape [${shape}], and the data have [${target.shape}]. Choose a loss or a model that fits them`
        : 'The data have no targets. Add them, or choose the loss output',
    })
  }
}

function outputShapeOf({ outputs }: Signatures): number[] {
  return outputs.find(({ name }) => name === 'output')?.shape?.map(Number) ?? []
}

/** Converts one tensor of a batch to the type and shape that the compiled graph expects. */
function fit(tensor: DataTensor, { type, shape = [] }: Signature): Tensor {
  if (type !== 'float32' && type !== 'int32' && type !== 'int64')
    throw graphError({ code: 'MODEL_ONNX_UNSUPPORTED', reason: `an input of the type ${type}` })
  return { ...castTensor(tensor, type), shape: shape.map(Number) }
}

/**
 * Pads `offsets`, which are added to the logits, to the length `outputs`. If the model has more outputs than there are
 * classes, the padding gives the extra outputs the probability 0.
 */
function offsetsFor(offsets: Float32Array, outputs: number): Tensor {
  if (offsets.length > outputs)
    throw graphError({
      code: 'MODEL_LOSS_MISMATCH',
      loss: 'cross-entropy',
      shape: [outputs],
      remedy: `The data have ${offsets.length} classes. Give the model one output for each class`,
    })
  const data = new Float32Array(outputs).fill(excludedLogit)
  data.set(offsets)
  return { type: 'float32', shape: [outputs], data }
}

function float32Of(tensor: Tensor | undefined, what: string): Float32Array {
  if (tensor?.type === 'float32') return tensor.data
  throw graphError({ code: 'MODEL_ONNX_UNSUPPORTED', reason: `${what} of the type ${tensor?.type}` })
}
