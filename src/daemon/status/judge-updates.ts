/** Notices a member whose updates have a far smaller or larger norm than its number of samples explains. */
import { quantisationRatio } from '../../page/update-norm.ts'

/** A finding needs this many unusual updates in a row. */
export const judgedRounds = 5
/** Honest members of equal size differ in their updates' norms by less than this factor. */
const maxRatio = 20
/** A wrong setting shows from the start. Later, a site with unusual classes may still learn when the others have converged. */
const maxLateRatio = 200
/** A small site takes few local steps, so its update shrinks with its size. It may be this much smaller still. */
const smallSiteMargin = 5

/** Rounds in a row with updates of one kind. */
export interface Streak {
  /** An `unclear` update may be a small real one, or only quantisation error. */
  readonly kind: 'short' | 'long' | 'usual' | 'unclear'
  readonly rounds: number
  /** The least unusual of their ratios. */
  readonly ratio: number
  /** Whether the member has ever sent `judgedRounds` usual updates in a row. */
  readonly wasUsual: boolean
}

/**
 * @param ratio the update's norm, divided by the median member's
 * @param size the member's number of samples, divided by the median member's
 */
export function extendStreak(last: Streak | undefined, ratio: number, size: number): Streak {
  const kind = kindOfUpdate(ratio, size, last)
  if (kind !== last?.kind) return { kind, rounds: 1, ratio, wasUsual: last?.wasUsual ?? false }
  const leastUnusual = kind === 'short' ? Math.max(ratio, last.ratio) : Math.min(ratio, last.ratio)
  const rounds = last.rounds + 1
  const wasUsual = last.wasUsual || (kind === 'usual' && rounds >= judgedRounds)
  return { kind, rounds, ratio: leastUnusual, wasUsual }
}

function kindOfUpdate(ratio: number, size: number, last: Streak | undefined): Streak['kind'] {
  const limit = last?.wasUsual ? maxLateRatio : maxRatio
  // A site with k times the samples takes k times the steps in an epoch, and may move k times as far.
  if (ratio > limit * Math.max(1, size)) return 'long'
  if (ratio < Math.min(1 / maxRatio, size / smallSiteMargin)) return 'short'
  if (ratio >= quantisationRatio) return 'usual'
  // Only an update with little quantisation error, such as the first, shows how small the change really is.
  return last?.kind === 'short' ? 'short' : 'unclear'
}
