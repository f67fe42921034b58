/**
 * Predicts the honest updates of a round by simulating the honest members. A member's *twin* has its data and its
 * optimiser, but draws other batches. So it shows what commitments protect if only the order of the samples is secret.
 * A twin can also be limited to one batch of those data.
 */
import type { Learner } from '../../model/learner.ts'
import { combine32 } from './float32-vectors.ts'

/**
 * Returns the update that each honest member would send in `round`, sorted by peer id.
 *
 * @param revealed the true updates of the round before; empty if they are unknown
 */
export type TwinTraining = (
  model: Float32Array,
  round: number,
  revealed: readonly Float32Array[],
) => Promise<Float32Array[]>

/** The share of a twin's last error that is added to its next update. Local momentum carries noise into that round. */
const keptError = 0.6

/** Added to a twin's steps, which select its batches. The members' own steps stay far below it. */
const stepOffset = 2 ** 30

interface TwinOptions {
  /** Creates a twin for each honest member. Called once, at the first prediction. */
  readonly create: () => Learner[]
  readonly localSteps: number
  /** The number of coordinates at the end of a model that the rule does not judge. */
  readonly buffers: number
  /** Whether each twin trains on the same batch in all its steps. */
  readonly hasOneBatch: boolean
}

export function twinTraining({ create, localSteps, buffers, hasOneBatch }: TwinOptions): TwinTraining {
  let twins: Learner[] | undefined
  let last: { readonly round: number; readonly updates: readonly Float32Array[] } | undefined
  return async (model, round, revealed) => {
    twins ??= create()
    const first = stepOffset + (round - 1) * localSteps
    const batches = Array.from({ length: localSteps }, (_, i) => ({
      step: hasOneBatch ? stepOffset : first + i,
      round,
    }))
    const updates: Float32Array[] = []
    for (const twin of twins) {
      await twin.load(model.slice())
      if (twin.takeSteps) await twin.takeSteps({ batches, step: round })
      else for (const batch of batches) await twin.apply(await twin.gradient(batch), round)
      updates.push(combine32([model, await twin.parameters()], [1, -1]).fill(0, model.length - buffers))
    }
    const before = last?.round === round - 1 && revealed.length === updates.length ? last.updates : undefined
    last = { round, updates }
    if (before === undefined) return updates
    return updates.map((update, j) =>
      combine32([update, revealed[j] as Float32Array, before[j] as Float32Array], [1, keptError, -keptError]),
    )
  }
}
