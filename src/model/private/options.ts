/** The options of a private learner. docs/guides/privacy.md explains the mechanism. */
import type { Random } from '../../util/prng.ts'

export interface MechanismSettings {
  /** q: the probability that a record is in a step. */
  readonly sampling: number
  /** sigma: the deviation of the noise on a sum of gradients that each have a length of at most 1. */
  readonly noise: number
  /** s: the deviation of the noise on the number of records in each class. */
  readonly countNoise: number
  /** C: a record's gradient is divided by its length, or by C if it is shorter. */
  readonly clip: number
  /** The noised counts that an earlier process of this run has drawn. @default new ones are drawn */
  readonly counts?: readonly number[] | undefined
}

export interface RealPrivacy extends MechanismSettings {
  /** The secret that decides which records are held out for testing. */
  readonly heldOutKey: string
}

/** Repeatable, and therefore not private. A function cannot reach a worker thread, so no daemon can use this. */
export interface SimulatedPrivacy extends MechanismSettings {
  readonly randomFor: (purpose: 'counts' | 'steps') => Random
}

export type PrivateTraining = RealPrivacy | SimulatedPrivacy
