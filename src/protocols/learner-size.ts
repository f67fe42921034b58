import type { Learner } from '../model/learner.ts'

/** Returns the number of training records, or 0 unless the learner names a positive one. */
export function learnerSize(learner: Learner): number {
  const size = learner.size?.() ?? 0
  return size > 0 ? size : 0
}
