/** Makes an attacker's learner follow the attack's schedule, and counts the rounds in which it trains on poisoned data. */
import type { GradientOptions, Learner } from '../model/learner.ts'
import type { AttackLog } from './attack-log.ts'

interface PoisoningSchedule {
  readonly roundOf: (batch: GradientOptions) => number
  readonly attacksAt: (round: number) => boolean
  readonly log: AttackLog
}

export type TrainingMethods = Pick<Learner, 'gradient' | 'takeSteps'>

/** Returns replacements for the methods of a learner with `poisonsData`. */
export function poisoningOnSchedule(
  learner: Learner,
  { roundOf, attacksAt, log }: PoisoningSchedule,
): TrainingMethods {
  const schedule = (batch: GradientOptions): GradientOptions => {
    const round = roundOf(batch)
    if (!attacksAt(round)) return { ...batch, isClean: true }
    log.addPoisoned(round)
    return batch
  }
  const { takeSteps } = learner
  return {
    gradient: (batch) => learner.gradient(schedule(batch)),
    takeSteps:
      takeSteps && ((steps) => takeSteps.call(learner, { ...steps, batches: steps.batches.map(schedule) })),
  }
}
