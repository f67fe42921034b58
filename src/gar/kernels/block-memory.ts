/**
 * The fixed memory in which a thread works on one block of several vectors. Files are read straight into it, and the
 * SIMD kernels compute in it, so a pass over large vectors allocates nothing.
 */
import { createSharedMemory } from '../../util/webassembly.ts'
import { type Kernels, stripeLength } from './kernels.ts'
import { referenceKernels } from './reference.ts'
import { type Kernel, loadBinary } from './simd/binary.ts'
import { DifferenceKernels } from './simd/difference-kernels.ts'
import { simdKernels } from './simd/simd-kernels.ts'
import { Workspace } from './simd/workspace.ts'

/** The coordinates of one row: 128 KiB, so that the rows of a few vectors stay in the second-level cache. */
export const rowLength = 4 * stripeLength

export class BlockMemory {
  // Views of shared memory stay valid when the kernels grow it.
  readonly #memory = createSharedMemory(1, 2 ** 16)
  readonly #space = new Workspace(this.#memory)
  readonly #addresses: number[] = []
  /** The SIMD functions, which take a row's `byteOffset` as its address. Undefined if they cannot run. */
  readonly simd: Kernel | undefined
  /** Kernels of the rules that read and write rows in place. */
  readonly kernels: Kernels
  /** Undefined without SIMD. */
  readonly fused: DifferenceKernels | undefined

  constructor() {
    const binary = loadBinary(this.#memory)
    this.simd = binary?.kernel
    this.fused = binary && new DifferenceKernels(binary, this.#space)
    this.kernels = simdKernels({ memory: this.#memory }) ?? referenceKernels
  }

  /** Returns the first `length` coordinates of a row. All passes of a thread share the rows, so a pause loses their content. */
  row(index: number, length: number): Float32Array {
    // The offset keeps equal coordinates of different rows in different cache sets. It is never 0: large arrays begin
    // 16 bytes into a page, and copying to them from the start of a page is several times slower on AMD processors.
    const offset = 64 * (1 + (index % 63))
    this.#addresses[index] ??= this.#space.keep(4 * rowLength + offset) + offset
    // The kernels recognise a row by the memory's current buffer.
    return new Float32Array(this.#memory.buffer, this.#addresses[index], length)
  }

  /** out = a - b, for rows of equal length. */
  subtract(a: Float32Array, b: Float32Array, out: Float32Array): void {
    if (this.simd === undefined)
      for (let k = 0; k < out.length; k++) out[k] = (a[k] as number) - (b[k] as number)
    else this.simd.subtractRows(a.byteOffset, b.byteOffset, 64 * Math.ceil(out.length / 16), out.byteOffset)
  }
}

let ofThisThread: BlockMemory | undefined

export function blockMemory(): BlockMemory {
  ofThisThread ??= new BlockMemory()
  return ofThisThread
}
