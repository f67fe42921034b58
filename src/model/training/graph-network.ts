/**
 * A model that is ready to run on an engine. It computes gradients, outputs and statistics. Callers pass the
 * trained parameters to each call, so several learners can share a network.
 */
import type { LogitLayout } from '../../data/logit-layout.ts'
import type { Samples } from '../../data/samples.ts'
import type { Engine, GradientTask, NamedTensors } from '../engines/engine.ts'
import { flatten, type Layout, layoutOf, unflatten } from '../flatten.ts'
import { freezeNormalisation } from '../graph/fixed-layers.ts'
import { type Graph, intOf, type Tensor } from '../graph/graph.ts'
import type { Loss } from '../graph/losses.ts'
import { lookupTablesOf, type ParameterSelection, parametersOf, separateMerged } from '../graph/parameters.ts'
import {
  evaluationGraph,
  predictionGraph,
  statisticsGraph,
  type TrainingTask,
  trainingGraph,
} from '../graph/training.ts'
import { type Batch, batchFeeds, inputsOf, outputShapeOf, requireFloat32, type Signatures } from './feeds.ts'
import { withLogits } from './final-activation.ts'
import { groupConsecutive } from './group-consecutive.ts'
import { type Compiled, Programs } from './programs.ts'
import { type StepRule, stepGraph } from './step-graph.ts'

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

/** The shape of each input for a whole batch, by name. */
type Shapes = TrainingTask['inputs']

/** A kind of program, such as the gradient. Each batch size needs its own program of each kind. */
interface Purpose {
  readonly name: string
  readonly build: (model: Graph, task: TrainingTask) => Graph
}

const purposes = {
  gradient: { name: 'gradient', build: trainingGraph },
  predictions: { name: 'predictions', build: predictionGraph },
  offsetGradient: {
    name: 'offset gradient',
    build: (model, task) => trainingGraph(model, { ...task, hasOffsets: true }),
  },
  loss: { name: 'loss', build: (model, task) => trainingGraph(model, { ...task, dropout: false }) },
  margin: {
    name: 'margin',
    build: (model, task) => trainingGraph(model, { ...task, dropout: false, isMargin: true }),
  },
  outputs: { name: 'outputs', build: evaluationGraph },
  statistics: { name: 'statistics', build: statisticsGraph },
} satisfies Record<string, Purpose>

export interface Steps extends StepRule {
  /** The vectors that the steps change in place, by their names in step-graph.ts: `parameter`, `mean` and so on. */
  readonly vectors: Readonly<Record<string, Float32Array>>
  /** Whether the batches have offsets. */
  readonly hasOffsets: boolean
  readonly batches: AsyncIterable<Batch>
  readonly onStep: (samples: Samples) => void
}

export interface BatchEvaluation {
  /** The mean loss over the samples. */
  readonly loss: number
  readonly outputs: Float32Array
}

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
  readonly tables: readonly string[]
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
  /** The large untrained tensors, by their names as inputs. All compiled programs share one copy. */
  readonly frozen: NamedTensors
  readonly #programs: Programs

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
    this.tables = lookupTablesOf(model).filter((name) => names.has(name))
    const others = [...model.initializers].filter(([name]) => !names.has(name))
    this.storedStatistics = new Map(others.filter(([name]) => statistics.has(name)))
    this.frozen = asInputs(
      others.filter(([name, { data }]) => data.length > maxConstantLength && !statistics.has(name)),
    )
    this.#programs = new Programs(options.engine, this.frozen)
    this.estimatesStatistics = normalisations.some(
      (node) => options.batchStatistics ?? intOf(node, 'training_mode', 0) === 1,
    )
  }

  /** Whether the engine can keep tensors on a GPU. Only then may `takeSteps` be called. */
  get keepsTensors(): boolean {
    return this.#options.engine.keepsTensors ?? false
  }

  /** The options with which this network was made. */
  get options(): GraphNetworkOptions {
    return this.#options
  }

  /** Returns the weights of the model file as a new vector of `dimension` numbers. */
  initialParameters(): Float32Array {
    return flatten(
      this.layout.map(({ name }) =>
        requireFloat32(this.#model.initializers.get(name), `the parameter ${name}`),
      ),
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
    const purpose = offsets ? purposes.offsetGradient : purposes.gradient
    await this.#run(purpose, this.#weights(parameters), { samples, offsets }, into)
    return gradient
  }

  /** Returns the mean of an objective over the samples, and writes its gradient to `gradient`. Dropout is off. */
  async differentiate(
    objective: 'loss' | 'margin',
    parameters: Float32Array,
    samples: Samples,
    gradient: Float32Array,
  ): Promise<number> {
    const into = this.#named('gradient', gradient)
    const results = await this.#run(purposes[objective], this.#weights(parameters), { samples }, into)
    return Number(results.get('loss')?.data[0])
  }

  /** Takes one step of the optimiser for each batch, on the engine's device. */
  takeSteps({ vectors, hasOffsets, batches, onStep, ...rule }: Steps): Promise<void> {
    const purpose: Purpose = {
      name: JSON.stringify([hasOffsets, rule]),
      build: (model, task) => stepGraph(model, { ...task, hasOffsets }, rule),
    }
    const carried = Object.entries(vectors).flatMap(([kind, flat]) =>
      flat.length > 0 ? [...this.#named(kind, flat)] : [],
    )
    const shared = new Map([...this.frozen, ...asInputs(this.storedStatistics), ...carried])
    return this.#runAll(purpose, shared, batches, onStep)
  }

  /**
   * Returns a benchmark for comparing engines: the graph and the inputs to compute one gradient of the initial model.
   * Dropout is off, so that all engines compute the same gradient.
   */
  gradientTask(samples: Samples): GradientTask {
    const graph = trainingGraph(this.#computed, {
      ...this.#taskFor(purposes.gradient, samples),
      dropout: false,
    })
    return {
      graph,
      feeds: this.gradientFeeds(graph, samples, this.initialParameters()),
      frozen: new Set(this.frozen.keys()),
    }
  }

  /** Returns the graph that `gradient` runs for batches like `samples`, for callers that rewrite it. */
  gradientGraph(samples: Samples, hasOffsets: boolean): Graph {
    return trainingGraph(this.#computed, { ...this.#taskFor(purposes.gradient, samples), hasOffsets })
  }

  /** Returns the inputs for a graph from `gradientGraph`. */
  gradientFeeds(
    graph: Signatures,
    samples: Samples,
    parameters: Float32Array,
    offsets?: Float32Array,
  ): NamedTensors {
    const weights = this.#weights(parameters)
    return new Map([...weights, ...this.#feedsOf(graph, weights, { samples, offsets })])
  }

  /** Returns views of `gradient`, into which a graph from `gradientGraph` can write its outputs. */
  gradientTensors(gradient: Float32Array): NamedTensors {
    return this.#named('gradient', gradient)
  }

  /** Returns the shape of the model's first output for these samples, without running the model. */
  outputShape(samples: Samples): number[] {
    return outputShapeOf(predictionGraph(this.#computed, this.#taskFor(purposes.predictions, samples)))
  }

  /** Returns the mean loss over the samples, and the outputs of the model. Dropout is off. */
  async evaluate(
    parameters: Float32Array,
    samples: Samples,
    statistics: NamedTensors,
  ): Promise<BatchEvaluation> {
    return evaluationOf(await this.#run(purposes.outputs, this.#weights(parameters, statistics), { samples }))
  }

  /** Like `evaluate`, for many batches. A GPU gets the weights once for all batches of the same size. */
  evaluateAll(
    parameters: Float32Array,
    batches: AsyncIterable<Batch>,
    statistics: NamedTensors,
    onResult: (samples: Samples, result: BatchEvaluation) => void,
  ): Promise<void> {
    return this.#runAll(
      purposes.outputs,
      this.#weights(parameters, statistics),
      batches,
      (samples, results) => onResult(samples, evaluationOf(results)),
    )
  }

  /** Returns the first output of the model for samples without targets. Dropout is off. */
  async predict(parameters: Float32Array, samples: Samples): Promise<BatchOutput> {
    const results = await this.#run(purposes.predictions, this.#weights(parameters), { samples })
    const output = results.get('output')
    return { outputs: requireFloat32(output, 'the output'), shape: output?.shape ?? [] }
  }

  /** Returns the statistics of batch normalisation for each batch. They have the same names as `storedStatistics`. */
  async statistics(parameters: Float32Array, batches: AsyncIterable<Batch>): Promise<NamedTensors[]> {
    const found: NamedTensors[] = []
    await this.#runAll(purposes.statistics, this.#weights(parameters), batches, (_, results) =>
      found.push(new Map(Array.from(results, ([name, tensor]) => [name.slice('statistic/'.length), tensor]))),
    )
    return found
  }

  /** Waits until all runs have ended, and frees the compiled programs. The next run compiles its program again. */
  close(): Promise<void> {
    return this.#programs.close()
  }

  #named(kind: string, flat: Float32Array): NamedTensors {
    return new Map(
      unflatten(flat, this.layout).map(({ name, shape, values }): [string, Tensor] => [
        `${kind}/${name}`,
        { type: 'float32', shape, data: values },
      ]),
    )
  }

  /** Returns all inputs `parameter/NAME`. */
  #weights(parameters: Float32Array, statistics = this.storedStatistics): NamedTensors {
    return new Map([...this.#named('parameter', parameters), ...this.frozen, ...asInputs(statistics)])
  }

  #run(purpose: Purpose, weights: NamedTensors, batch: Batch, into?: NamedTensors): Promise<NamedTensors> {
    return this.#use(purpose, batch, ({ program, signatures }) =>
      program.run(new Map([...weights, ...this.#feedsOf(signatures, weights, batch)]), into),
    )
  }

  /** Runs a program for each batch. On a GPU, consecutive batches of the same size form one series. */
  async #runAll(
    purpose: Purpose,
    shared: NamedTensors,
    batches: AsyncIterable<Batch>,
    onOutputs: (samples: Samples, outputs: NamedTensors) => void,
  ): Promise<void> {
    if (!this.keepsTensors) {
      for await (const batch of batches) onOutputs(batch.samples, await this.#run(purpose, shared, batch))
      return
    }
    for await (const { first, all } of groupConsecutive(batches, (batch) => this.#keyOf(purpose, batch)))
      await this.#use(purpose, first, async ({ program, signatures }) => {
        const waiting: Samples[] = []
        const feedsOf = (batch: Batch) => this.#feedsOf(signatures, shared, batch)
        async function* feeds() {
          for await (const batch of all) {
            waiting.push(batch.samples)
            yield feedsOf(batch)
          }
        }
        if (program.runSeries === undefined) throw new Error(`${this.#options.engine.name} runs no series`)
        await program.runSeries({
          shared,
          batches: feeds(),
          onOutputs: (outputs) => onOutputs(waiting.shift() as Samples, outputs),
        })
      })
  }

  #use<Result>(
    purpose: Purpose,
    batch: Batch,
    action: (compiled: Compiled) => Promise<Result>,
  ): Promise<Result> {
    const build = () => purpose.build(this.#computed, this.#taskFor(purpose, batch.samples))
    return this.#programs.use(this.#keyOf(purpose, batch), build, action)
  }

  #keyOf({ name }: Purpose, { samples }: Batch): string {
    return `${name} ${JSON.stringify([...this.#shapesOf(samples)])}`
  }

  #feedsOf(signatures: Signatures, shared: NamedTensors, batch: Batch): NamedTensors {
    return batchFeeds(signatures, shared, {
      ...batch,
      data: inputsOf(this.#model, batch.samples),
      loss: this.loss,
    })
  }

  #shapesOf(samples: Samples): Shapes {
    return new Map(Array.from(inputsOf(this.#model, samples), ([name, { shape }]) => [name, shape]))
  }

  #taskFor(purpose: Purpose, samples: Samples): TrainingTask {
    const { loss, batchStatistics, dropout, seed } = this.#options
    const frozen = Array.from(this.frozen.keys(), (name) => name.slice('parameter/'.length))
    return {
      inputs: this.#shapesOf(samples),
      loss,
      ...(dropout === false && { dropout }),
      trained: new Set(this.layout.map(({ name }) => name)),
      fed: new Set([...frozen, ...this.storedStatistics.keys()]),
      seed,
      ...(batchStatistics === undefined || purpose === purposes.outputs ? {} : { batchStatistics }),
    }
  }
}

const asInputs = (weights: Iterable<readonly [string, Tensor]>): NamedTensors =>
  new Map(Array.from(weights, ([name, tensor]) => [`parameter/${name}`, tensor]))

const evaluationOf = (results: NamedTensors): BatchEvaluation => ({
  loss: Number(results.get('loss')?.data[0]),
  outputs: requireFloat32(results.get('output'), 'the output'),
})
