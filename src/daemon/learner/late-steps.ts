/** Keeps the steps that a script has taken in a round which then closes without it. */
import { type GradientOptions, type Learner, type StepsOptions, wrapLearner } from '../../model/learner.ts'
import { inSlices } from '../../util/block-pass.ts'

export interface LateStepsOptions {
  readonly isRoundClosed: () => boolean
  /** The number of values at the model's end that are buffers. Their old change could make a variance negative. */
  readonly buffers: number
}

/**
 * For rounds of several steps. A closed round gets no training. The next one begins with the move so far, and takes only
 * the remaining steps, so that it is in time. slow-trainer.ts keeps the result of the step that was running.
 *
 * A late result enters the next open round without its buffers. It is lost after the last round, or if that round
 * closes before its commitment arrives. That is likely if the others train for only seconds, because they do not wait
 * for an overdue member. Only scripts carry a result over.
 */
export function carryLateSteps(learner: Learner, { isRoundClosed, buffers }: LateStepsOptions): Learner {
  const length = learner.dimension - buffers
  let carried: { readonly move: Float32Array; readonly steps: number } | undefined

  const takeStep = async (batch: GradientOptions, round: StepsOptions) =>
    learner.takeSteps
      ? learner.takeSteps({ ...round, batches: [batch] })
      : learner.apply(await learner.gradient(batch), round.step)

  return wrapLearner(learner, {
    async takeSteps(round) {
      const start = await learner.parameters()
      let steps = carried?.steps ?? 0
      if (carried) await learner.load(await addScaled(carried.move, 1, start), { isLent: true })
      carried = undefined
      for (const batch of round.batches.slice(steps)) {
        if (round.signal?.aborted) return
        await takeStep(batch, round)
        if (isRoundClosed()) {
          const move = await addScaled(await learner.parameters(), -1, start)
          carried = { move: move.fill(0, length), steps }
          return learner.load(start, { isLent: true })
        }
        steps += 1
      }
    },
  })
}

async function addScaled(sum: Float32Array, factor: number, term: Float32Array): Promise<Float32Array> {
  await inSlices(sum.length, (from, to) => {
    for (let i = from; i < to; i++) sum[i] = (sum[i] as number) + factor * (term[i] as number)
  })
  return sum
}
