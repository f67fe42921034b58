/**
 * Scales or averages vectors, and sorts their values in each coordinate. The vectors are processed one chunk of
 * coordinates at a time. A "row" is one vector's chunk.
 */

import type { Mix } from '../../gar.ts'
import { sortingNetwork } from '../sorting.ts'
import type { Binary } from './binary.ts'
import { paddedBytes, Workspace } from './workspace.ts'

/**
 * A function that applies a pre-aggregator's transformation to one chunk of all vectors. A row is one vector's chunk.
 *
 * @param rows the address of an array with one pointer for each input row
 * @param length the number of coordinates in a row
 * @returns the address of an array with one pointer for each output row
 */
export type Mixer = (rows: number, length: number) => number

/**
 * Creates a function that transforms n vectors, in chunks of at most `length` coordinates. `mix` is the transformation
 * that a pre-aggregator chose. It either scales each vector, or averages groups of vectors.
 */
export function chunkMixer(binary: Binary, space: Workspace, mix: Mix, n: number, length: number): Mixer {
  return mix.kind === 'scales'
    ? scalingMixer(binary, space, mix.by, length)
    : meanMixer(binary, space, mix.of, n, length)
}

/** Allocates rows in a workspace, and the table of their addresses. */
function allocateRows(space: Workspace, count: number, bytes: number) {
  const stride = Workspace.strideOf(bytes)
  const start = space.take(count * stride)
  const addresses = Array.from({ length: count }, (_, i) => start + i * stride)
  const table = space.take(count * Uint32Array.BYTES_PER_ELEMENT)
  space.setAddresses(table, addresses)
  return { addresses, table, start, stride }
}

function scalingMixer({ kernel }: Binary, space: Workspace, by: Float64Array, length: number): Mixer {
  const mixed = allocateRows(space, by.length, paddedBytes(length))
  return (rows, coordinates) => {
    const bytes = paddedBytes(coordinates)
    const outputs = mixed.addresses.map((address, i) => {
      const row = space.addressAt(rows, i)
      if (by[i] === 1) return row
      kernel.scale(row, by[i]!, bytes, address)
      return address
    })
    space.setAddresses(mixed.table, outputs)
    return mixed.table
  }
}

/**
 * Returns a function that averages rows: output row i is the mean of the input rows listed in `of[i]`. Each input row
 * is converted to float64 only once, even if many means use it. Equal means, which `nnm` often has, share one row.
 */
function meanMixer(
  { kernel }: Binary,
  space: Workspace,
  of: readonly (readonly number[])[],
  n: number,
  length: number,
): Mixer {
  const mixed = allocateRows(space, of.length, paddedBytes(length))
  const wide = allocateRows(space, n, 2 * paddedBytes(length))

  const means = new Map<string, { table: number; count: number; out: number }>()
  const outputs = of.map((positions, i) => {
    const known = means.get(positions.join())
    if (known !== undefined) return known.out

    // The float64 rows that this mean averages.
    const table = space.take(positions.length * Uint32Array.BYTES_PER_ELEMENT)
    space.setAddresses(
      table,
      positions.map((position) => wide.addresses[position]!),
    )
    means.set(positions.join(), { table, count: positions.length, out: mixed.addresses[i]! })
    return mixed.addresses[i]!
  })
  space.setAddresses(mixed.table, outputs)

  return (rows, coordinates) => {
    const bytes = paddedBytes(coordinates)
    kernel.widen(rows, n, bytes / Float32Array.BYTES_PER_ELEMENT, wide.start, wide.stride)
    for (const { table, count, out } of means.values()) kernel.meanOfWide(table, count, bytes, 1 / count, out)
    return mixed.table
  }
}

/** Maximum size in bytes of all sorted rows. They must stay in the first-level cache, which has 32 or 48 KiB. */
const sortedBytes = 20_480
const maxSortedCoordinates = 512

/**
 * Sorts the columns of a matrix whose rows are chunks of vectors. For example, the rows [3, 1] and [2, 4] give the
 * output rows [2, 1] and [3, 4]. The output rows are stored in the workspace.
 */
export class RowSorter {
  /** The address of an array with one pointer for each output row. Output row 0 holds the minimum of each column. */
  readonly table: number
  /** The address of output row 0. */
  readonly sorted: number
  /** The distance in bytes from one output row to the next. */
  readonly stride: number
  readonly #sort: (rows: number, at: number, bytes: number) => number
  readonly #bytesAtOnce: number

  /** Makes a sorter for `n` rows. The sort may be partial: only output rows `from` to `to - 1` are reliable. */
  constructor({ kernel, sort }: Binary, space: Workspace, n: number, from: number, to: number) {
    const coordinates = Math.min(
      maxSortedCoordinates,
      Math.max(16, Math.floor(sortedBytes / 4 / n / 16) * 16),
    )
    this.#bytesAtOnce = paddedBytes(coordinates)
    this.stride = Workspace.strideOf(this.#bytesAtOnce)
    this.table = space.take(n * Uint32Array.BYTES_PER_ELEMENT)
    this.sorted = space.take(n * this.stride)
    const { sorted, stride } = this
    space.setAddresses(
      this.table,
      Array.from({ length: n }, (_, rank) => sorted + rank * stride),
    )
    const inRegisters = sort(n)
    if (inRegisters !== undefined) {
      this.#sort = (rows, at, bytes) => inRegisters(rows, at, bytes, sorted, stride)
      return
    }
    const comparators = sortingNetwork(n, from, to)
    const network = space.take(comparators.byteLength)
    space.setAddresses(network, comparators)
    this.#sort = (rows, at, bytes) =>
      kernel.sortBy(network, comparators.length / 2, rows, n, at, bytes, sorted, stride)
  }

  /**
   * Sorts each column of a matrix, and returns whether all values are finite. To stay within the CPU cache, the method
   * sorts a slice of adjacent columns at a time. Each slice overwrites the output of the previous slice.
   *
   * @param rows the address of an array with one pointer for each row of the matrix
   * @param bytes the size of one row
   * @param visit is called after each slice is sorted, with the slice's offset and width within a row, in bytes
   */
  sortInSlices(rows: number, bytes: number, visit: (at: number, bytes: number) => void): boolean {
    let areFinite = true
    for (let at = 0; at < bytes; at += this.#bytesAtOnce) {
      const length = Math.min(this.#bytesAtOnce, bytes - at)
      if (this.#sort(rows, at, length) === 0) areFinite = false
      visit(at, length)
    }
    return areFinite
  }
}
