/**
 * Aggregates vectors that do not fit into memory. Reads the vectors in blocks of coordinates, and yields the result in
 * blocks.
 */

import { setImmediate } from 'node:timers/promises'
import { blockReader, readLength, type Vector } from '../../util/stored-data.ts'
import { type CallOptions, parseRuleOptions, type RuleOptions } from '../aggregate.ts'
import { notFiniteError } from '../inputs.ts'
import { defaultKernels, kernelsByName } from '../kernels/default-kernels.ts'
import { type Kernels, type Rows, stripeLength } from '../kernels/kernels.ts'
import {
  type CombinationPass,
  distanceCount,
  mirrorDistances,
  type Plan,
  type ReductionPass,
} from '../plan.ts'
import { toFirstRow } from '../spread.ts'
import { aggregatorError } from './errors.ts'

export type StreamOptions = RuleOptions &
  Pick<CallOptions, 'own' | 'start' | 'sizes'> & {
    /** Size of each yielded block, in units of 8,192 coordinates. @default 8, which is 256 KiB of each vector */
    readonly stripes?: number
    /** Which implementation does the arithmetic: `simd` or `reference`. @default the fastest that this machine has */
    readonly kernels?: Kernels['name'] | undefined
  }

/**
 * Like `aggregate`, and with exactly the same result, but keeps only one block of each vector in memory at a time.
 * Each block of the result is a new vector. Nothing is read before the first block is requested.
 *
 * Number of times that the source is read:
 * - once by coordinate-wise rules (average, median, trmean, meamed, phocas);
 * - twice by rules that measure distances (krum, multikrum, mda, monna, cge);
 * - at most T + 1 times by geomed, where T is its limit on iterations;
 * - once more for each `nnm>`, `arc>`, `clipping>`, `normalise>` and `fill>`, and again for `fill>` if more than f
 *   inputs are idle.
 *
 * Bucketing draws its permutation from its parameter `seed`. Rules for missing values (average-nan, median-nan) and
 * rules that need random directions (smea-power1) are rejected with GAR_NOT_GIVEN.
 *
 * @throws what `aggregate` throws, and AGGREGATOR_BAD_STRIPES, GAR_NO_SIMD, AGGREGATOR_BAD_BLOCK,
 * AGGREGATOR_RAGGED_BLOCK, AGGREGATOR_WRONG_LENGTH; what the source throws
 */
export async function* aggregateStream(
  source: VectorSource,
  options: StreamOptions,
): AsyncGenerator<Float32Array, void, undefined> {
  const { own, sizes, f, stripes = 8 } = options
  if (!Number.isSafeInteger(stripes) || stripes < 1)
    throw aggregatorError({ code: 'AGGREGATOR_BAD_STRIPES', stripes })
  const lengths = Array.from({ length: source.n }, () => ({ length: source.d }))
  const extra = { own, sizes, start: options.start }
  const { plan, start } = parseRuleOptions(options).prepareStreamed(lengths, f, extra)
  yield* runStreamed(plan, source, { ...options, start })
}

/** Like `aggregateStream`, for a rule that is already prepared. */
export async function* runStreamed(
  plan: Plan,
  source: VectorSource,
  { start, stripes = 8, kernels: name }: Pick<StreamOptions, 'start' | 'stripes' | 'kernels'>,
): AsyncGenerator<Float32Array, void, undefined> {
  const kernels = name === undefined ? defaultKernels() : kernelsByName(name)
  const passes = new StreamPasses(source, { start, kernels, blockLength: stripes * stripeLength })
  let pass = plan.next()
  while (pass.done !== true) pass = plan.next(await passes.reduce(pass.value))
  yield* passes.combine(pass.value)
}

/** Like `squaredDistancesTo`, for vectors that may be on disk. */
export async function streamedDistancesTo(
  center: Float32Array,
  vectors: readonly Vector[],
): Promise<Float64Array> {
  const options = { start: undefined, kernels: defaultKernels(), blockLength: readLength }
  const rows = 1 + vectors.length
  const pass = { reduction: toFirstRow(rows), mixes: [], rows, withStart: false }
  return (await new StreamPasses(sourceOf([center, ...vectors]), options).reduce(pass)).subarray(1)
}

/** Reads vectors of equal length block by block. Lets other work run after every 16 MiB. */
export function sourceOf(vectors: readonly Vector[]): VectorSource {
  const d = vectors[0]?.length ?? 0
  const readers = vectors.map((vector) => blockReader(vector))
  // With a pause after each block, a peer that serves payloads would have almost no time left for the rule.
  const blocksAtOnce = Math.ceil(2 ** 22 / (vectors.length * readLength))
  async function* blocks() {
    for (let from = 0; from < d; from += readLength) {
      yield readers.map((read) => read(from))
      if ((from / readLength) % blocksAtOnce === 0) await setImmediate()
    }
  }
  return { n: vectors.length, d, blocks }
}

interface StreamPassesOptions {
  readonly start: Float32Array | undefined
  readonly kernels: Kernels
  readonly blockLength: number
}

class StreamPasses {
  readonly #source: VectorSource
  readonly #options: StreamPassesOptions

  constructor(source: VectorSource, options: StreamPassesOptions) {
    this.#source = source
    this.#options = options
  }

  async reduce(pass: ReductionPass): Promise<Float64Array> {
    const total = new Float64Array(distanceCount(pass))
    const sums = new Float64Array(total.length)
    for await (const block of this.#blocks()) {
      const rows = this.#rowsOf(block, pass)
      const length = block.rows[0]?.length ?? 0
      for (let from = 0; from < length; from += stripeLength) {
        const to = Math.min(from + stripeLength, length)
        if (!this.#options.kernels.reduce(pass.reduction, rows, from, to, sums.fill(0)))
          throw notFiniteError(rows.vectors, block.from)
        for (let i = 0; i < total.length; i++) total[i] = (total[i] as number) + (sums[i] as number)
      }
    }
    return mirrorDistances(pass, total)
  }

  async *combine(pass: CombinationPass): AsyncGenerator<Float32Array, void, undefined> {
    for await (const block of this.#blocks()) {
      const rows = this.#rowsOf(block, pass)
      const result = new Float32Array(block.rows[0]?.length ?? 0)
      if (!this.#options.kernels.combine(pass.combination, rows, 0, result.length, result))
        throw notFiniteError(rows.vectors, block.from)
      yield result
    }
  }

  #blocks(): AsyncGenerator<Block, void, undefined> {
    return readBlocks(this.#source, this.#options.blockLength)
  }

  /**
   * Converts a block to the input of the kernels. The block is never marked as `checked`, because the source may return
   * different values on each read. So the kernels look for NaN and infinity every time.
   */
  #rowsOf({ rows, from }: Block, { mixes, withStart }: ReductionPass | CombinationPass): Rows {
    const { start } = this.#options
    const length = rows[0]?.length ?? 0
    const vectors = withStart && start !== undefined ? [...rows, start.subarray(from, from + length)] : rows
    return { vectors, mixes }
  }
}

/** n vectors that are not in memory and are read block by block. */
export interface VectorSource {
  readonly n: number
  readonly d: number
  /**
   * Reads all vectors side by side, from the first coordinate to the last, and yields them in blocks. A block is a list
   * of n arrays, which hold the same range of coordinates from each vector. The source chooses the ranges. For example,
   * the first block may cover 1,000 coordinates, and the second only 200.
   *
   * The method is called again for each pass over the vectors. The source may overwrite a block as soon as the next
   * block is requested.
   */
  blocks(): AsyncIterable<readonly Float32Array[]>
}

/** A slice through all vectors, for example the first 1,000 coordinates of each. */
export interface Block {
  /** One array for each vector, holding the coordinates that this block covers. */
  readonly rows: readonly Float32Array[]
  /** The index of the block's first coordinate in the whole vectors. */
  readonly from: number
}

/**
 * Reads all coordinates of the source once, and yields them in blocks of `length` coordinates. The last block can be
 * shorter. Each block overwrites the memory of the block before.
 *
 * @throws AGGREGATOR_BAD_BLOCK, AGGREGATOR_RAGGED_BLOCK, AGGREGATOR_WRONG_LENGTH
 */
export async function* readBlocks(
  source: VectorSource,
  length: number,
): AsyncGenerator<Block, void, undefined> {
  const { n, d } = source
  const buffers = Array.from({ length: n }, () => new Float32Array(Math.min(length, d)))
  const full = (held: number): Block['rows'] => buffers.map((buffer) => buffer.subarray(0, held))
  let from = 0
  let held = 0
  for await (const rows of source.blocks()) {
    const count = checkedLength(rows, from + held, source)
    for (let taken = 0; taken < count; ) {
      const more = Math.min(length - held, count - taken)
      for (const [i, row] of rows.entries()) buffers[i]?.set(row.subarray(taken, taken + more), held)
      taken += more
      held += more
      if (held < length) continue
      yield { rows: full(held), from }
      from += held
      held = 0
    }
  }
  if (from + held < d)
    throw aggregatorError({ code: 'AGGREGATOR_WRONG_LENGTH', coordinates: from + held, expected: d })
  if (held > 0) yield { rows: full(held), from }
}

/** Checks the shape of a block that starts at coordinate `from`. Returns the number of coordinates in the block. */
function checkedLength(rows: readonly Float32Array[], from: number, { n, d }: VectorSource): number {
  if (rows.length !== n)
    throw aggregatorError({ code: 'AGGREGATOR_BAD_BLOCK', from, rows: rows.length, expected: n })
  const length = rows[0]?.length ?? 0
  const position = rows.findIndex((row) => row.length !== length)
  if (position >= 0) throw aggregatorError({ code: 'AGGREGATOR_RAGGED_BLOCK', from, position })
  if (from + length > d)
    throw aggregatorError({ code: 'AGGREGATOR_WRONG_LENGTH', coordinates: from + length, expected: d })
  return length
}
