/** The kernels in WebAssembly SIMD. Their results have the same bits as the results of the reference kernels. */

import { createMemory, type SharedMemory, type WasmMemory } from '../../../util/webassembly.ts'
import type { Combination, Point, Reduction } from '../../gar.ts'
import { rowCount } from '../../plan.ts'
import { blockLength, type Kernels, type Rows } from '../kernels.ts'
import { referenceKernels } from '../reference.ts'
import { type Binary, loadBinary } from './binary.ts'
import { InputTable, OutputBuffer } from './inputs.ts'
import { chunkMixer, RowSorter } from './row-operations.ts'
import { VectorCache } from './vector-cache.ts'
import { paddedBytes, type VectorPlace, Workspace } from './workspace.ts'

/**
 * Vectors are processed one range of coordinates (a chunk) at a time. The chunks of all vectors together may take this
 * many bytes, so that they stay in a second-level cache of 1 MiB.
 */
const chunkBytes = 262_144
const maxCoordinates = 8 * blockLength
/** The limit of 32-bit addresses: 4 GiB, in pages of 64 KiB. */
const maxPages = 65_536

export interface SimdOptions {
  /**
   * The memory of the kernels. Vectors in this memory are read and written in place. The kernels grow it to get scratch
   * memory, and other threads may grow it too. @default private memory
   */
  readonly memory?: SharedMemory
}

/** Creates SIMD kernels for one thread. Undefined if WebAssembly SIMD is missing, or if the binary was not built. */
export function simdKernels(options: SimdOptions = {}): Kernels | undefined {
  const memory = options.memory ?? createMemory(1, maxPages)
  const binary = loadBinary(memory)
  return binary === undefined ? undefined : new SimdKernels(binary, memory)
}

/** The same range of coordinates in each of `count` rows. `rows` points to an array of pointers, one for each row. */
interface Chunk {
  readonly rows: number
  /** Like `rows`, for the input vectors before any mix. */
  readonly inputs: number
  readonly count: number
  readonly from: number
  readonly length: number
}

/** The coordinates from..to-1, divided into chunks of `length` coordinates. */
interface ChunkRange {
  readonly from: number
  readonly to: number
  readonly length: number
  /** Whether to prefetch each chunk into the CPU cache. This speeds up kernels that read one vector after another. */
  readonly touches?: boolean
}

/** A computation that processes the vectors one range of coordinates (a chunk) at a time. */
interface ChunkVisitor {
  /**
   * True if `visit` reads all vectors, instead of a selection of them. `visit` then notices any NaN or infinity, which
   * can save a separate check.
   */
  readonly readsAll: boolean
  /** Processes one chunk. Returns whether all values that it read are finite. */
  visit(chunk: Chunk): boolean
}

class SimdKernels implements Kernels {
  readonly name = 'simd'
  readonly #binary: Binary
  readonly #space: Workspace
  /**
   * Tells whether a vector already lies in WebAssembly memory: it does if its buffer is in this set. There can be
   * several buffers, because growing the memory creates a new buffer object while existing vectors keep the old one.
   */
  readonly #buffers = new WeakSet<ArrayBufferLike>()
  readonly #cache: VectorCache

  constructor(binary: Binary, memory: WasmMemory) {
    this.#binary = binary
    this.#space = new Workspace(memory)
    this.#buffers.add(memory.buffer)
    this.#cache = new VectorCache(this.#space)
  }

  reduce(reduction: Reduction, rows: Rows, from: number, to: number, sums: Float64Array): boolean {
    this.#space.reset()
    const address = this.#space.take(sums.byteLength)
    const visitor = this.#adder(reduction, countOf(rows), address)
    this.#space.setNumbers(address, sums)
    const areFinite = this.#eachChunk(
      rows,
      { from, to, length: blockLength, touches: !rows.isCached },
      visitor,
    )
    this.#space.getNumbers(address, sums)
    return areFinite
  }

  combine(combination: Combination, rows: Rows, from: number, to: number, result: Float32Array): boolean {
    if (!isWhole(combination)) return referenceKernels.combine(combination, rows, from, to, result)
    this.#space.reset()
    const length = Math.min(chunkLengthOf(rows), to - from)
    const output = new OutputBuffer(this.#space, result, this.#isInside(result), length)
    const { readsAll, write } = this.#writer(combination, countOf(rows))
    return this.#eachChunk(
      rows,
      { from, to, length },
      {
        readsAll,
        visit: (chunk) => output.write(chunk.from, chunk.from + chunk.length, (out) => write(chunk, out)),
      },
    )
  }

  /**
   * Runs a computation (`visit`) on the vectors, one chunk of coordinates at a time. Each chunk first goes through the
   * transformations that pre-aggregators chose (`mixes`). Returns false if an input is not finite.
   */
  #eachChunk(
    { vectors, mixes, checked = false }: Rows,
    { from, to, length, touches = false }: ChunkRange,
    { readsAll, visit }: ChunkVisitor,
  ): boolean {
    const inputs = new InputTable(this.#binary, this.#space, vectors, this.#placesOf(vectors), length)
    let count = vectors.length
    const mixers = mixes.map((mix) => {
      const mixer = chunkMixer(this.#binary, this.#space, mix, count, length)
      count = rowCount(mix)
      return mixer
    })
    const checksFirst = !checked && !(readsAll && mixes.length === 0)
    for (let start = from; start < to; start += length) {
      const end = Math.min(start + length, to)
      inputs.moveTo(start, end)
      if (touches) this.#binary.kernel.touch(inputs.table, vectors.length, paddedBytes(end - start))
      if (checksFirst && !this.#areFinite(inputs.table, vectors.length, end - start)) return false
      const rows = mixers.reduce((table, mix) => mix(table, end - start), inputs.table)
      const areFinite = visit({ rows, inputs: inputs.table, count, from: start, length: end - start })
      if (!areFinite && !checked && !checksFirst) return false
    }
    return true
  }

  #areFinite(rows: number, count: number, length: number): boolean {
    return this.#binary.kernel.areFinite(rows, count, paddedBytes(length)) !== 0
  }

  /** Locates each vector, or its cached copy, in WebAssembly memory. An entry is undefined if neither is there. */
  #placesOf(vectors: readonly Float32Array[]): (VectorPlace | undefined)[] {
    const cached = this.#cache.placesOf(vectors)
    return vectors.map((vector, i) =>
      this.#isInside(vector) ? { address: vector.byteOffset, isPadded: false } : cached[i],
    )
  }

  #isInside({ buffer }: Float32Array): boolean {
    const { memory } = this.#space
    if (buffer === memory.buffer) this.#buffers.add(buffer)
    return this.#buffers.has(buffer)
  }

  /**
   * Returns a visitor that computes squared distances for each chunk, and adds them to the totals at address `sums`.
   */
  #adder(reduction: Reduction, count: number, sums: number): ChunkVisitor {
    const { kernel } = this.#binary
    if (reduction.kind !== 'squared-distances-to') {
      const add = reduction.kind === 'inner-products' ? kernel.addInnerProducts : kernel.addSquaredDistances
      const stride = Workspace.strideOf(2 * paddedBytes(blockLength) + 3 * 32)
      const wide = this.#space.take(count * stride)
      return {
        readsAll: true,
        visit({ rows, length }) {
          const areFinite = kernel.widen(rows, count, length, wide, stride) !== 0
          add(wide, count, wideBytesOf(length), stride, sums)
          return areFinite
        },
      }
    }
    const point = this.#space.take(2 * paddedBytes(blockLength))
    const setPoint = this.#pointWriter(reduction.point, count, point)
    return {
      readsAll: true,
      visit({ rows, length }) {
        setPoint(rows, paddedBytes(length))
        return kernel.addSquaredDistancesTo(rows, count, point, length, sums) !== 0
      },
    }
  }

  /**
   * Returns a function that computes one chunk of a reference vector, such as the median of the inputs. The function
   * stores the chunk at the address `out`, as float64.
   *
   * @param point says which reference vector to compute
   * @param count the number of inputs
   */
  #pointWriter(point: Point, count: number, out: number): (rows: number, bytes: number) => void {
    const { kernel } = this.#binary
    if (point.kind === 'zero') {
      this.#space.floats.fill(0, out / 4, out / 4 + 2 * blockLength)
      return () => {}
    }
    if (point.kind === 'weights') {
      const weights = this.#numbers(point.weights)
      // A weight of 0 adds nothing, and the point is often just the first row.
      const used = point.weights.findLastIndex((weight) => weight !== 0) + 1
      return (rows, bytes) => kernel.weighted(rows, used, weights, bytes, out, true)
    }
    const { from, to } = point
    const sorter = new RowSorter(this.#binary, this.#space, count, from, to)
    return (rows, bytes) =>
      sorter.sortInSlices(rows, bytes, (at, width) =>
        kernel.mean(sorter.table + 4 * from, to - from, width, 1 / (to - from), out + 2 * at, true),
      )
  }

  /**
   * Returns a function, `write`, that computes and stores one chunk of a rule's result. `combination` says how, for
   * example as a weighted sum. `readsAll` is true if `write` reads all `count` input vectors.
   */
  #writer(combination: WholeCombination, count: number): { readsAll: boolean; write: Writer } {
    const { kernel } = this.#binary
    switch (combination.kind) {
      case 'copy':
        return {
          readsAll: false,
          write: ({ rows, length }, out) => {
            kernel.copy(this.#space.addressAt(rows, combination.position), paddedBytes(length), out)
            return true
          },
        }
      case 'mean':
        return {
          readsAll: new Set(combination.positions).size === count,
          write: this.#meanOf(combination.positions),
        }
      case 'weighted': {
        const weights = this.#numbers(combination.weights)
        return {
          readsAll: true,
          write: ({ rows, length }, out) =>
            kernel.weighted(rows, count, weights, paddedBytes(length), out, false) !== 0,
        }
      }
      case 'rank-mean':
        return { readsAll: true, write: this.#rankMean(combination, count) }
      case 'rank-midpoint':
        return { readsAll: true, write: this.#rankMidpoint(combination, count) }
      case 'nearest-mean':
        return { readsAll: true, write: this.#nearestMean(combination, count) }
      case 'clamped':
        return this.#clamped(combination, count)
    }
  }

  #clamped({ combination, n, f }: Clamped, count: number): { readsAll: boolean; write: Writer } {
    const { kernel } = this.#binary
    const { readsAll, write } = this.#writer(combination, count)
    const sorter = new RowSorter(this.#binary, this.#space, n, f, n - f)
    const low = sorter.sorted + f * sorter.stride
    const high = sorter.sorted + (n - f - 1) * sorter.stride
    return {
      readsAll,
      write(chunk, out) {
        const areFinite = write(chunk, out)
        sorter.sortInSlices(chunk.inputs, paddedBytes(chunk.length), (at, bytes) =>
          kernel.clamp(low, high, bytes, out + at),
        )
        return areFinite
      },
    }
  }

  #meanOf(positions: readonly number[]): Writer {
    const { kernel } = this.#binary
    const table = this.#space.take(4 * positions.length)
    return ({ rows, length }, out) => {
      this.#space.setAddresses(
        table,
        positions.map((position) => this.#space.addressAt(rows, position)),
      )
      return kernel.mean(table, positions.length, paddedBytes(length), 1 / positions.length, out, false) !== 0
    }
  }

  #rankMean({ from, to }: RankMean, count: number): Writer {
    const { kernel, rankMean } = this.#binary
    const share = 1 / (to - from)
    const inRegisters = rankMean(count, from, to)
    if (inRegisters !== undefined)
      return ({ rows, length }, out) => inRegisters(rows, paddedBytes(length), share, out) !== 0
    const sorter = new RowSorter(this.#binary, this.#space, count, from, to)
    return ({ rows, length }, out) =>
      sorter.sortInSlices(rows, paddedBytes(length), (at, bytes) =>
        kernel.mean(sorter.table + 4 * from, to - from, bytes, share, out + at, false),
      )
  }

  #rankMidpoint({ from, to }: RankMidpoint, count: number): Writer {
    const { kernel } = this.#binary
    const sorter = new RowSorter(this.#binary, this.#space, count, from, to)
    const ends = this.#space.take(2 * Uint32Array.BYTES_PER_ELEMENT)
    this.#space.setAddresses(
      ends,
      [from, to - 1].map((rank) => sorter.sorted + rank * sorter.stride),
    )
    return ({ rows, length }, out) =>
      sorter.sortInSlices(rows, paddedBytes(length), (at, bytes) =>
        kernel.mean(ends, 2, bytes, 1 / 2, out + at, false),
      )
  }

  #nearestMean({ from, to, keep }: NearestMean, count: number): Writer {
    const { kernel } = this.#binary
    const sorter = new RowSorter(this.#binary, this.#space, count, 0, count)
    const masks = this.#space.take(32 * (count - keep))
    return ({ rows, length }, out) =>
      sorter.sortInSlices(rows, paddedBytes(length), (at, bytes) =>
        kernel.nearestMean(sorter.sorted, sorter.stride, count, from, to, keep, bytes, masks, out + at),
      )
  }

  #numbers(numbers: Float64Array): number {
    const address = this.#space.take(numbers.byteLength)
    this.#space.setNumbers(address, numbers)
    return address
  }
}

type Writer = (chunk: Chunk, out: number) => boolean
type WholeCombination =
  Exclude<Combination, { kind: 'mean-of-valid' | 'median-of-valid' | 'clamped' }> | Clamped
type Clamped = Extract<Combination, { kind: 'clamped' }> & { readonly combination: WholeCombination }
type RankMean = Extract<Combination, { kind: 'rank-mean' }>
type RankMidpoint = Extract<Combination, { kind: 'rank-midpoint' }>
type NearestMean = Extract<Combination, { kind: 'nearest-mean' }>

/** Whether `combination` is for vectors without missing values. Only those have SIMD kernels. */
function isWhole(combination: Combination): combination is WholeCombination {
  if (combination.kind === 'clamped') return isWhole(combination.combination)
  return combination.kind !== 'mean-of-valid' && combination.kind !== 'median-of-valid'
}

/**
 * Returns the size in bytes of `length` coordinates after the kernel `widen` has converted them to float64.
 *
 * `widen` writes groups of four values, and pads each leftover coordinate to a full group. For example, 6 coordinates
 * take 3 groups: one full group and two padded ones.
 */
function wideBytesOf(length: number): number {
  return (Math.floor(length / 4) + (length % 4)) * 4 * Float64Array.BYTES_PER_ELEMENT
}

/** Returns the number of rows that remain after the pre-aggregators' transformations (`mixes`). */
function countOf({ vectors, mixes }: Pick<Rows, 'vectors' | 'mixes'>): number {
  const last = mixes.at(-1)
  return last === undefined ? vectors.length : rowCount(last)
}

/** Returns how many coordinates to process at a time, so that inputs and intermediate results fit into `chunkBytes`. */
function chunkLengthOf({ vectors, mixes }: Rows): number {
  const rows = vectors.length + mixes.reduce((sum, mix) => sum + rowCount(mix) + 2 * vectors.length, 0)
  const fitting = Math.floor(chunkBytes / Float32Array.BYTES_PER_ELEMENT / rows / 64) * 64
  return Math.max(64, Math.min(maxCoordinates, fitting))
}
