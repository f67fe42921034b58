/**
 * Predicts the honest updates of a round by simulating the honest members. A member's *twin* has its data and its
 * optimiser, but draws other batches. So it shows what commitments protect if only the order of the samples is secret.
 */
import type { Learner } from '../../model/learner.ts'
import { combine32 } from './float32-vectors.ts'

/** Returns the update that each honest member would send in `round`, sorted by peer id. */
export type TwinTraining = (model: Float32Array, round: number) => Promise<Float32Array[]>

/** Added to a twin's steps, which select its batches. The members' own steps stay far below it. */
const stepOffset = 2 ** 30

interface TwinOptions {
  /** Creates a twin for each honest member. Called once, at the first prediction. */
  readonly create: () => Learner[]
  readonly localSteps: number
  /** The number of coordinates at the end of a model that the rule does not judge. */
  readonly buffers: number
}

export function twinTraining({ create, localSteps, buffers }: TwinOptions): TwinTraining {
  let twins: Learner[] | undefined
  return async (model, round) => {
    twins ??= create()
    const first = stepOffset + (round - 1) * localSteps
    const batches = Array.from({ length: localSteps }, (_, i) => ({ step: first + i, round }))
    const updates: Float32Array[] = []
    for (const twin of twins) {
      await twin.load(model.slice())
      if (typeof twin.takeSteps === 'function') await twin.takeSteps({ batches, step: round })
      else for (const batch of batches) await twin.apply(await twin.gradient(batch), round)
      updates.push(combine32([model, await twin.parameters()], [1, -1]).fill(0, model.length - buffers))
    }
    return updates
  }
}
