/**
 * The fixed memory in which a thread works on one block of several vectors. Files are read straight into it, and the
 * SIMD kernels compute in it, so a pass over large vectors allocates nothing.
 */

import { wasmMemoryBytes } from '../../util/machine/address-space.ts'
import { type BytesOrFile, type ReservedFile, readInto } from '../../util/stored-data.ts'
import { allFinite, bytesOf, copyInto, largestSize } from '../../util/typed-array.ts'
import { createSharedMemory } from '../../util/webassembly.ts'
import { type Kernels, stripeLength } from './kernels.ts'
import { referenceKernels } from './reference.ts'
import { referenceSigns } from './signs/reference-signs.ts'
import type { SignKernels } from './signs/sign-kernels.ts'
import { type Kernel, loadBinary } from './simd/binary.ts'
import { DifferenceKernels } from './simd/difference-kernels.ts'
import { simdKernels } from './simd/simd-kernels.ts'
import { Workspace } from './simd/workspace.ts'

/** The coordinates of one row: 128 KiB, so that the rows of a few vectors stay in the second-level cache. */
export const rowLength = 4 * stripeLength

/** A memory holds whole vectors up to this total size, which leaves half of its addresses to the kernels. */
const maxReservedBytes = wasmMemoryBytes() / 2

/** The memory of each vector from `reserve`. */
const owners = new WeakMap<object, BlockMemory>()

/** Consecutive coordinates of a vector, at most `rowLength`. */
export interface BlockRange {
  readonly from: number
  readonly length: number
}

export class BlockMemory {
  // Views of shared memory stay valid when the kernels grow it.
  readonly #memory = createSharedMemory(1, 2 ** 16)
  readonly #space = new Workspace(this.#memory)
  readonly #addresses: number[] = []
  readonly #spareAddresses: number[] = []
  /** The SIMD functions, which take a row's `byteOffset` as its address. Undefined if they cannot run. */
  readonly simd: Kernel | undefined
  /** Kernels of the rules that read and write rows in place. */
  readonly kernels: Kernels
  /** Undefined without SIMD. */
  readonly fused: DifferenceKernels | undefined
  readonly signs: SignKernels

  constructor() {
    const binary = loadBinary(this.#memory)
    this.simd = binary?.kernel
    this.fused = binary && new DifferenceKernels(binary, this.#space)
    this.signs = binary?.kernel ?? referenceSigns(this.#memory)
    this.kernels = simdKernels({ memory: this.#memory }) ?? referenceKernels
  }

  /** Returns the first `length` coordinates of a row. All passes of a thread share the rows, so a pause loses their content. */
  row(index: number, length: number): Float32Array {
    this.#addresses[index] ??= this.#keep(index, 4 * rowLength)
    // The kernels recognise a row by the memory's current buffer.
    return new Float32Array(this.#memory.buffer, this.#addresses[index], length)
  }

  /** Like `row`, for a function that a pass calls while its own rows are in use. */
  spareRow(index: number, length: number): Float32Array {
    this.#spareAddresses[index] ??= this.#keep(index, 4 * rowLength)
    return new Float32Array(this.#memory.buffer, this.#spareAddresses[index], length)
  }

  /** Returns a block of `vector`, which the caller must not change. A vector outside this memory is copied to `row`. */
  read(vector: BytesOrFile, block: BlockRange, row: number): Float32Array {
    const values = this.roomFor(vector, block, row)
    if (!this.#holds(vector)) readInto(vector, 4 * block.from, bytesOf(values))
    return values
  }

  /** Returns where to compute a block of `vector`: in place if this memory holds it, and otherwise in `row`. */
  roomFor(vector: BytesOrFile, { from, length }: BlockRange, row: number): Float32Array {
    if (vector instanceof Uint8Array && this.#holds(vector))
      return new Float32Array(vector.buffer, vector.byteOffset + 4 * from, length)
    return this.row(row, length)
  }

  /** Stores `values`, which lie in this memory, as a block of `vector`, unless they were computed in place. */
  write(values: Float32Array, { from }: BlockRange, vector: Uint8Array | ReservedFile): void {
    if (vector instanceof Uint8Array) {
      const isInPlace = this.#holds(vector) && values.byteOffset === vector.byteOffset + 4 * from
      if (!isInPlace) copyInto(bytesOf(values), vector.subarray(4 * from))
    } else vector.write(4 * from, bytesOf(values))
  }

  /**
   * Returns room for up to `count` whole vectors, which the kernels read and write without a copy. Their memory is freed as a
   * whole, once none of them is referenced.
   */
  static reserve(count: number, byteLength: number): Uint8Array[] {
    const memory = new BlockMemory()
    return Array.from({ length: Math.min(count, Math.floor(maxReservedBytes / byteLength)) }, (_, i) => {
      const address = memory.#keep(i, byteLength)
      const vector = new Uint8Array(memory.#memory.buffer, address, byteLength)
      owners.set(vector, memory)
      return vector
    })
  }

  /** Returns the memory that holds a vector from `reserve`; undefined for any other vector. */
  static of(vector: object): BlockMemory | undefined {
    return owners.get(vector)
  }

  /** Like the function `allFinite`, and several times as fast for long vectors. Overwrites row 0. */
  allFinite(vector: Float32Array): boolean {
    let from = 0
    for (; this.simd !== undefined && from + rowLength <= vector.length; from += rowLength) {
      const row = this.row(0, rowLength)
      copyInto(bytesOf(vector.subarray(from, from + rowLength)), bytesOf(row))
      // The sum of finite values can overflow, so the plain loop decides.
      if (!Number.isFinite(this.simd.sum(row.byteOffset, row.byteLength))) break
    }
    return allFinite(vector.subarray(from))
  }

  /** Like the function `largestSize`, for a row of finite values. */
  largestSize(row: Float32Array): number {
    return this.simd?.largestSize(row.byteOffset, row.length) ?? largestSize(row)
  }

  /** out = a - b, for blocks of equal length. May overwrite `out` up to the next multiple of 16 coordinates. */
  subtract(a: Float32Array, b: Float32Array, out: Float32Array): void {
    if (this.simd === undefined)
      for (let k = 0; k < out.length; k++) out[k] = (a[k] as number) - (b[k] as number)
    else this.simd.subtractRows(a.byteOffset, b.byteOffset, 64 * Math.ceil(out.length / 16), out.byteOffset)
  }

  #holds(vector: object): boolean {
    return owners.get(vector) === this
  }

  #keep(index: number, bytes: number): number {
    // The offset keeps equal coordinates of different rows in different cache sets. It is never 0: large arrays begin
    // 16 bytes into a page, and copying to them from the start of a page is several times slower on AMD processors.
    const offset = 64 * (1 + (index % 63))
    return this.#space.keep(bytes + offset) + offset
  }
}

let ofThisThread: BlockMemory | undefined

export function blockMemory(): BlockMemory {
  ofThisThread ??= new BlockMemory()
  return ofThisThread
}

/** Like `allFinite`, with SIMD for a vector of several rows. May overwrite row 0 of this thread's memory. */
export function allFiniteBySimd(vector: Float32Array): boolean {
  return vector.length < 4 * rowLength ? allFinite(vector) : blockMemory().allFinite(vector)
}

/** Returns the memory in which a pass over `vectors` copies least: the one that holds them, if there is one. */
export function blockMemoryFor(vectors: readonly object[]): BlockMemory {
  return vectors.map(BlockMemory.of).find(Boolean) ?? blockMemory()
}
