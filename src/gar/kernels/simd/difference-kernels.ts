/**
 * Fused kernels for the two passes of a round of local steps, whose inputs are the differences `minuend - row`. Each
 * loads a value once, where the general kernels need a loop for each operation. Both give the same bits as those.
 *
 * All arrays must lie in the memory of the binary, and have the same whole number of stripes.
 */
import { allFinite } from '../../../util/typed-array.ts'
import { blockLength, stripeLength } from '../kernels.ts'
import type { Binary } from './binary.ts'
import type { Workspace } from './workspace.ts'

export interface Differences {
  readonly minuend: Float32Array
  readonly rows: readonly Float32Array[]
}

type OnStripe = (sums: Float64Array) => void

/** Gives the `count` sums of each stripe. Returns false if a difference is not finite, and so its own sum. */
export type DifferenceKernel = (differences: Differences, count: number, onStripe: OnStripe) => boolean

const blockBytes = 4 * blockLength
const stripeBytes = 4 * stripeLength

export class DifferenceKernels {
  readonly #binary: Binary
  readonly #space: Workspace

  constructor(binary: Binary, space: Workspace) {
    this.#binary = binary
    this.#space = space
  }

  /** Sums the upper triangle of the Gram matrix. */
  readonly gram: DifferenceKernel = ({ minuend, rows }, count, onStripe) => {
    const { kernel } = this.#binary
    const table = this.#begin(rows)
    const work = this.#space.take(kernel.gramWorkBytes(rows.length))
    return this.#sumBlocks(minuend.byteLength, count, onStripe, (at, sums) =>
      kernel.addGramOfDifferences(table, rows.length, minuend.byteOffset, at, work, sums),
    )
  }

  /**
   * Returns a kernel that overwrites `minuend` with the clamped weighted sum, and sums the squared distances from that
   * result. Undefined if the binary has none for this many rows.
   */
  clampedSum(weights: Float64Array, f: number): DifferenceKernel | undefined {
    const kernel = this.#binary.clampedSum(weights.length)
    if (kernel === undefined) return undefined
    return ({ minuend, rows }, count, onStripe) => {
      const table = this.#begin(rows)
      const factors = this.#space.take(weights.byteLength)
      const work = this.#space.take(this.#binary.kernel.gramWorkBytes(rows.length))
      this.#space.setNumbers(factors, weights)
      return this.#sumBlocks(minuend.byteLength, count, onStripe, (at, sums) =>
        kernel(table, minuend.byteOffset, factors, f, at, work, sums),
      )
    }
  }

  /** Frees the working memory of the previous call. Returns the address of a table of the rows. */
  #begin(rows: Differences['rows']): number {
    this.#space.reset()
    const table = this.#space.take(rows.length * Uint32Array.BYTES_PER_ELEMENT)
    const addresses = rows.map(({ byteOffset }) => byteOffset)
    this.#space.setAddresses(table, addresses)
    return table
  }

  /** Adds blocks to stripes, as `blockLength` describes. */
  #sumBlocks(
    bytes: number,
    count: number,
    onStripe: OnStripe,
    addBlock: (at: number, sums: number) => void,
  ): boolean {
    const address = this.#space.take(count * Float64Array.BYTES_PER_ELEMENT)
    const sums = new Float64Array(this.#space.memory.buffer, address, count)
    for (let stripe = 0; stripe < bytes; stripe += stripeBytes) {
      sums.fill(0)
      for (let at = stripe; at < stripe + stripeBytes; at += blockBytes) addBlock(at, address)
      if (!allFinite(sums)) return false
      onStripe(sums)
    }
    return true
  }
}
