import type { Learner } from '../model/learner.ts'

/** Returns the number of training records, or 0 unless `size` is a method that returns a number. */
export function learnerSize(learner: Learner): number {
  try {
    const size: unknown = learner.size?.()
    if (size instanceof Promise) size.catch(() => {})
    return typeof size === 'number' && size > 0 ? size : 0
  } catch {
    return 0
  }
}
