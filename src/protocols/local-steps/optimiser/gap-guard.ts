/**
 * Keeps momentum from driving honest models apart.
 *
 * Attackers can give two groups of members different results, and then pull each group towards the other. With momentum,
 * the groups overshoot, so the gap would grow exponentially. A member sees such a gap in the rule's result, which is then
 * longer than training can explain. So each update states the norm of its sender's training in that round.
 * src/agreement/PROOFS.md 13 has the bound that follows.
 */
import { type BlockMemory, blockMemory, rowLength } from '../../../gar/kernels/block-memory.ts'
import { scaleGroupLength, sumGroupSquares } from '../../../gar/kernels/quantisation.ts'
import type { BlockPass } from '../../../util/block-pass.ts'
import type { BytesOrFile } from '../../../util/stored-data.ts'
import { sumOf } from '../../../util/typed-array.ts'

/** The default rule stays below 1. The margin is for quantisation errors, and for other rules. */
const maxResultPerTrained = 2

/**
 * Returns the largest norm of the rule's result that may enter the momentum. One of the f + 1 largest claims is honest.
 *
 * @param trainedNorms the claims of the members whose positions the rule has got
 */
export function maxResultNorm(trainedNorms: readonly number[], f: number): number {
  return maxResultPerTrained * (trainedNorms.toSorted((a, b) => b - a)[f] ?? 0)
}

/** Returns the distance between the first `length` coordinates of two models. It has the same bits with and without SIMD. */
export const distancePass: BlockPass<
  { readonly one: BytesOrFile; readonly other: BytesOrFile; readonly length: number },
  number
> = {
  name: 'distance',
  *run({ one, other, length }) {
    const memory = blockMemory()
    let squares = 0
    for (let from = 0; from < length; from += rowLength) {
      const block = { from, length: Math.min(rowLength, length - from) }
      memory.subtract(memory.read(one, block, 0), memory.read(other, block, 1), memory.row(2, block.length))
      squares += squaredNormOfRow(memory, 2, block.length, 3)
      yield
    }
    return Math.sqrt(squares)
  },
}

/** Sums the squares of the first `length` values of `row`. Overwrites the rest of that row, and `spareRow`. */
export function squaredNormOfRow(memory: BlockMemory, row: number, length: number, spareRow: number): number {
  const groups = Math.ceil(length / scaleGroupLength)
  const sums = memory.row(spareRow, groups)
  sumGroupSquares(memory.row(row, groups * scaleGroupLength).fill(0, length), sums, memory.simd)
  return sumOf(sums)
}
