/** Finds the tensors in which the rule removes most of this member's change, because too few others share it. */
import type { ClampedRound, TensorRange } from '../gar/leeway.ts'
import { combineRange } from '../gar/threads/stored-passes.ts'
import type { Step } from '../messaging/mesh.ts'
import type { BlockPass } from '../util/block-pass.ts'

export interface HeldTensors {
  readonly layout: readonly TensorRange[]
  onHeld(names: string[]): void
}

export interface PassRunner {
  run<Input, Output>(pass: BlockPass<Input, Output>, input: Input): Promise<Output>
}

/** In a smaller tensor, chance decides the share. */
const leastLength = 64
/** A member leaves a coordinate still if it moves it by less than this part of the own change, as weight decay does. */
const still = 1 / 16
/** A look at all tensors reads all inputs once more. Between two such rounds, only the suspects are read. */
const surveyEvery = 8
const roundsInRow = 3
/** A dense layer often has a share above 1/2 at a site with unusual classes, which alone activates some units. */
const minHeldShare = 3 / 4
/** A sample of a large tensor tells its share. The stride is a prime, so that it meets all columns. */
const strideOf = ({ start, end }: TensorRange) => (end - start > 2 ** 16 ? 13 : 1)

/**
 * Returns for each tensor the share of the input `own`, by squares, in coordinates that are held: at most f members move
 * them, and the clamp removes over half of the rule's result. Members of a dense network disagree, but all of them move.
 */
export const heldSharesPass: BlockPass<
  ClampedRound & { readonly tensors: readonly TensorRange[]; readonly own: number },
  number[]
> = {
  name: 'held-shares',
  *run({ tensors, own, f, result, ...round }) {
    const shares: number[] = []
    for (const tensor of tensors) {
      let [held, all] = [0, 0]
      const stride = strideOf(tensor)
      for (const { from, rows, combined } of combineRange(round, tensor, stride)) {
        const mine = rows[own] as Float32Array
        for (let k = 0; k < mine.length; k++) {
          const x = mine[k] as number
          all += x * x
          if (2 * Math.abs(result[from + k * stride] as number) >= Math.abs(combined[k] as number)) continue
          let movers = 0
          for (const row of rows) if (Math.abs(row[k] as number) > still * Math.abs(x)) movers++
          if (movers <= f) held += x * x
        }
        yield
      }
      shares.push(held / (all || 1))
    }
    return shares
  },
}

/** Returns a function that takes each round. It calls `onHeld` once, with the tensors that were held in three in a row. */
export function watchHeldTensors({ layout, onHeld }: HeldTensors) {
  const all = layout.filter(({ start, end }) => end - start >= leastLength)
  let tensors: TensorRange[] = []
  let rounds = 0
  return async (store: PassRunner, step: Step, round: ClampedRound, own: number) => {
    if (rounds === roundsInRow || own < 0) return
    if (step % surveyEvery === 1) tensors = all
    if (tensors.length === 0) return
    const shares = await store.run(heldSharesPass, { ...round, tensors, own })
    tensors = tensors.filter((_, i) => (shares[i] as number) > minHeldShare)
    rounds = tensors.length > 0 ? rounds + 1 : 0
    if (rounds === roundsInRow) onHeld(tensors.map(({ name }) => name))
  }
}
