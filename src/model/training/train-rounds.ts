/** Trains one learner without a swarm. */
import type { Learner } from '../learner.ts'

export interface LoneRounds {
  readonly rounds: number
  /** The gradients of each round. */
  readonly stepsPerRound: number
  /** If set, a round's batch has as many samples as the round's number, up to this many. */
  readonly growingBatch?: number | undefined
  readonly afterRound?: ((round: number) => Promise<void>) | undefined
}

export async function takeRounds(
  learner: Learner,
  { rounds, stepsPerRound, growingBatch, afterRound }: LoneRounds,
): Promise<void> {
  for (let round = 1; round <= rounds; round++) {
    const batches = Array.from({ length: stepsPerRound }, (_, i) => ({
      step: (round - 1) * stepsPerRound + i + 1,
      round,
      ...(growingBatch !== undefined && { batch: Math.min(round, growingBatch) }),
    }))
    if (learner.takeSteps) await learner.takeSteps({ batches, step: round })
    else for (const batch of batches) await learner.apply(await learner.gradient(batch), round)
    await afterRound?.(round)
  }
}
