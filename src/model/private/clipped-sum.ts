/**
 * Clips the gradient of each record, and adds the results up. One record thus moves the sum by at most 1, for every
 * model, also one from a hostile founder.
 *
 * A record's gradient is always that of a batch of one. The fast way computes it for a chunk of records in one graph
 * (`clipping-graph.ts`). The slow way runs the ordinary graph once for each record, and clips in float64.
 */
import { type Samples, takeRows } from '../../data/samples.ts'
import { printable } from '../../util/coded-error.ts'
import type { CompiledGraph, Engine } from '../engines/engine.ts'
import { roundsProducts } from '../engines/tf32.ts'
import { graphError } from '../graph/errors.ts'
import type { Graph, Tensor } from '../graph/graph.ts'
import { clippingGraph } from '../graph/records/clipping-graph.ts'
import { GraphNetwork, type GraphNetworkOptions } from '../training/graph-network.ts'
import { madeUpRecords, type RecordFormat } from './made-up-records.ts'

export interface ClippedSumOptions extends GraphNetworkOptions {
  readonly format: RecordFormat
  /**
   * The number of records that each sum computes at least, so that its time says little about a smaller batch. It must
   * not depend on the data, except through noised counts.
   */
  readonly capacity: number
  /** Whether each sum gets offsets for the logits. */
  readonly hasOffsets: boolean
  /** Whether to take the slow way even if the model allows the fast one. @default false */
  readonly oneByOne?: boolean
}

export interface ClippingStep {
  readonly parameters: Float32Array
  /** C, the greatest length of a record's gradient. */
  readonly clip: number
  readonly offsets?: Float32Array | undefined
}

export interface ClippedSum {
  /** The number of records that one run of the engine computes; 1 on the slow way. */
  readonly chunk: number
  /** They say that dropout is off, and why the records go one by one without the option `oneByOne`. */
  readonly warnings: readonly string[]
  /**
   * Returns the sum of g / max(C, |g|) over the records' gradients g. A record counts as 0 if its gradient is not
   * finite, or if anything fails on it: an error would reveal the record. `skipped` counts these records, and must not
   * leave the member. Wait for each sum before you start the next one.
   */
  sum(samples: Samples, step: ClippingStep): Promise<{ readonly sum: Float64Array; readonly skipped: number }>
  close(): Promise<void>
}

/** One way to clip. It takes at most `chunk` records at a time. */
interface Clipper {
  readonly chunk: number
  readonly program: CompiledGraph
  /** Adds the records at `rows` to `sum`. If some are not finite, it adds nothing, and returns the others. */
  add(
    sum: Float64Array,
    samples: Samples,
    rows: readonly number[],
    step: ClippingStep,
  ): Promise<number[] | undefined>
}

/** The most elements that the values of a chunk may have. Larger chunks no longer fit a processor's cache. */
const maxChunkElements = 2 ** 23
/** The greatest relative difference between the two ways, on made-up records, at which the fast one is used. */
const tolerance = 1e-4
const trialRecords = 4

/** @throws MODEL_NOT_PRIVATE, and the errors of `GraphNetwork` */
export async function openClippedSum(options: ClippedSumOptions): Promise<ClippedSum> {
  const { engine, capacity } = options
  const network = new GraphNetwork({ ...options, dropout: false })
  const madeUp = madeUpRecords(options.format, trialRecords)
  const single = network.gradientGraph(rowsOf(madeUp, [0]), options.hasOffsets)
  const trial = {
    parameters: network.initialParameters(),
    clip: 0.01,
    offsets: options.hasOffsets ? new Float32Array(options.format.target?.classes?.length ?? 2) : undefined,
  }
  await requireSeparateRecords(network, single, madeUp, trial.parameters)

  const slow = await oneByOne(network, engine, single)
  let clipper = slow
  let obstacle: string | undefined
  try {
    // Not through `addRows`: a model that fails on made-up records is broken, and would train on noise alone.
    const expected = new Float64Array(network.dimension)
    for (const row of indicesBelow(trialRecords)) await slow.add(expected, madeUp, [row], trial)
    const fast = options.oneByOne ? undefined : await inChunks(network, engine, single, capacity)
    if (typeof fast === 'string') obstacle = fast
    else if (fast !== undefined) {
      const found = new Float64Array(network.dimension)
      await addRows(fast, found, madeUp, indicesBelow(trialRecords), trial)
      const error = lengthOf(found.map((value, i) => value - (expected[i] ?? 0)))
      if (error <= tolerance * lengthOf(expected)) clipper = fast
      else
        obstacle = `on synthetic records, the sum of a chunk is off by ${(error / lengthOf(expected)).toExponential(1)} of its norm. Try another backend`
      await (clipper === fast ? slow : fast).program.close()
    }
  } catch (error) {
    await slow.program.close()
    throw error
  }

  const dropout = randomNodeOf(
    new GraphNetwork(options).gradientGraph(rowsOf(madeUp, [0]), options.hasOffsets),
  )
  const { chunk } = clipper
  return {
    chunk,
    warnings: [
      ...(obstacle ? [`The private gradient takes its records one by one, which is slow: ${obstacle}`] : []),
      ...(dropout ? [idleDropoutWarning(dropout.layer)] : []),
    ],
    async sum(samples, step) {
      const sum = new Float64Array(network.dimension)
      const skipped = await addRows(clipper, sum, samples, indicesBelow(samples.size), step)
      const idleChunks = Math.ceil(capacity / chunk) - Math.ceil(samples.size / chunk)
      const discarded = new Float64Array(idleChunks > 0 ? network.dimension : 0)
      for (let i = 0; i < idleChunks; i++) await addRows(clipper, discarded, madeUp, [0], step)
      return { sum, skipped }
    },
    close: () => clipper.program.close(),
  }
}

/** Adds the clipped gradients of the records at `rows` to `sum`, and returns the number of records that it skipped. */
async function addRows(
  clipper: Clipper,
  sum: Float64Array,
  samples: Samples,
  rows: readonly number[],
  step: ClippingStep,
): Promise<number> {
  const inParts = async (size: number) => {
    let skipped = 0
    for (let start = 0; start < rows.length; start += size)
      skipped += await addRows(clipper, sum, samples, rows.slice(start, start + size), step)
    return skipped
  }
  if (rows.length === 0 || rows.length > clipper.chunk) return inParts(clipper.chunk)
  const finite = await clipper.add(sum, samples, rows, step).catch(() => rows)
  if (finite === undefined) return 0
  // The chunk is computed again without these records, because 0 x NaN is NaN.
  if (finite.length < rows.length)
    return rows.length - finite.length + (await addRows(clipper, sum, samples, finite, step))
  // It is not known which record caused the failure.
  return rows.length === 1 ? 1 : inParts(Math.ceil(rows.length / 2))
}

async function oneByOne(network: GraphNetwork, engine: Engine, single: Graph): Promise<Clipper> {
  const program = await engine.compile(single, { frozen: network.frozen })
  const gradient = new Float32Array(network.dimension)
  const into = network.gradientTensors(gradient)
  return {
    chunk: 1,
    program,
    async add(sum, samples, rows, { parameters, clip, offsets }) {
      await program.run(network.gradientFeeds(single, rowsOf(samples, rows), parameters, offsets), into)
      const length = lengthOf(gradient)
      if (!Number.isFinite(length)) return []
      addScaled(sum, gradient, 1 / Math.max(clip, length))
      return undefined
    },
  }
}

const notVectorised = 'the model has an operator that cannot run on a chunk of separate records'

/** Returns the reason if the fast way is not possible, or gains nothing. */
async function inChunks(
  network: GraphNetwork,
  engine: Engine,
  single: Graph,
  capacity: number,
): Promise<Clipper | string> {
  if (engine.keepsTensors && (await roundsProducts(engine)))
    return 'the GPU multiplies with TF32. Start the process with NVIDIA_TF32_OVERRIDE=0'
  const pair = clippingGraph(single, 2)
  if (pair === undefined) return notVectorised
  const most = Math.floor((2 * maxChunkElements) / pair.elements)
  if (most < 2) return 'the model is too large for a chunk of two records'
  const wanted = Math.max(2, Math.ceil(capacity))
  const chunk = Math.ceil(wanted / Math.ceil(wanted / most))
  const graph = clippingGraph(single, chunk)
  if (graph === undefined) return notVectorised
  const program = await engine.compile(graph, { frozen: network.frozen })
  const signatures = {
    ...graph,
    inputs: graph.inputs.filter(({ name }) => name !== 'weights' && name !== 'clip'),
  }
  const total = new Float32Array(network.dimension)
  const into = network.gradientTensors(total)
  return {
    chunk,
    program,
    async add(sum, samples, rows, { parameters, clip, offsets }) {
      const filled = rowsOf(
        samples,
        indicesBelow(chunk).map((place) => rows[place] ?? rows[0] ?? 0),
      )
      const feeds = new Map<string, Tensor>([
        ...network.gradientFeeds(signatures, filled, parameters, offsets),
        [
          'weights',
          { type: 'float32', shape: [chunk], data: new Float32Array(chunk).fill(1, 0, rows.length) },
        ],
        ['clip', { type: 'float32', shape: [], data: Float32Array.of(clip) }],
      ])
      const lengths = (await program.run(feeds, into)).get('lengths')?.data ?? []
      const finite = rows.filter((_, place) => Number.isFinite(lengths[place]))
      if (finite.length < rows.length || !Number.isFinite(lengthOf(total))) return finite
      addScaled(sum, total, 1)
      return undefined
    },
  }
}

/**
 * Refuses a model that needs other records, or chance, to compute a record. A batch of one would train another model
 * than the one that is evaluated, and seeded random numbers would tie a record's gradient to its place in the batch.
 */
async function requireSeparateRecords(
  network: GraphNetwork,
  single: Graph,
  madeUp: Samples,
  parameters: Float32Array,
): Promise<void> {
  const random = randomNodeOf(single)
  if (random) throw graphError({ code: 'MODEL_NOT_PRIVATE', cause: 'random numbers', layer: random.layer })
  if (network.estimatesStatistics)
    throw graphError({ code: 'MODEL_NOT_PRIVATE', cause: 'batch normalisation', layer: '' })
  if (network.loss.kind === 'output') return
  try {
    const firstOutput = async (rows: readonly number[]) => {
      const { outputs } = await network.predict(parameters, rowsOf(madeUp, rows))
      return outputs.subarray(0, outputs.length / rows.length)
    }
    const [one, other] = [await firstOutput([0, 1]), await firstOutput([0, 2])]
    if (lengthOf(one.map((value, i) => value - (other[i] ?? 0))) > tolerance * lengthOf(one))
      throw graphError({ code: 'MODEL_NOT_PRIVATE', cause: 'other records', layer: '' })
  } finally {
    await network.close()
  }
}

const randomNodeOf = ({ nodes }: Graph) =>
  nodes.find(({ operation }) => /^(?:Dropout|Random|Bernoulli)/.test(operation))

const idleDropoutWarning = (layer: string) =>
  `A private swarm trains this model without its dropout${layer && `, as in layer ${printable(layer)}`}. A private script can keep dropout`

const indicesBelow = (count: number) => Array.from({ length: count }, (_, index) => index)

const rowsOf = ({ inputs, target }: Samples, rows: readonly number[]): Samples => ({
  size: rows.length,
  inputs: inputs.map((input) => takeRows(input, rows)),
  ...(target && { target: takeRows(target, rows) }),
})

function lengthOf(vector: Float32Array | Float64Array): number {
  let sum = 0
  for (let i = 0; i < vector.length; i++) sum += (vector[i] as number) ** 2
  return Math.sqrt(sum)
}

function addScaled(sum: Float64Array, vector: Float32Array, factor: number): void {
  for (let i = 0; i < sum.length; i++) sum[i] = (sum[i] as number) + (vector[i] as number) * factor
}
