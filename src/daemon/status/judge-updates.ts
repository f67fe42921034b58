/** Notices a member whose updates have a far smaller or larger norm than its number of samples explains. */

import type { PeerId } from '../../messaging/mesh.ts'
import { quantisationRatio } from '../../results/dashboard/update-norm.ts'
import type { Mark } from './member-history.ts'

/** A finding needs this many unusual updates in a row. */
export const judgedRounds = 5
/** Honest members of equal size differ in their updates' norms by less than this factor. */
const maxRatio = 20
/** A wrong setting shows from the start. Later, a site with unusual classes may still learn when the others have converged. */
const maxLateRatio = 200
/** A small site takes few local steps, so its update shrinks with its size. It may be this much smaller still. */
const smallSiteMargin = 5

export interface MeasuredUpdate {
  readonly peer: PeerId
  /** The update's norm, divided by the median member's. */
  readonly length: number
  /** The member's number of samples, or 0 if it is unknown. */
  readonly size: number
  /** `Influence.cosine`. Only for the gradients of LEARN, which has no sizes. */
  readonly cosine?: number | undefined
  /** The result of `findShortened`. @default false */
  readonly isShortened?: boolean | undefined
  /** What the rule did with it. */
  readonly mark?: Mark | undefined
}

export interface UpdateComparison {
  /** The updates of the other members that have trained in this round. */
  readonly others: readonly MeasuredUpdate[]
  readonly f: number
  readonly isScript: boolean
  /** See `Disturbance`. @default false */
  readonly hasOtherModel?: boolean
}

/** Rounds in a row with updates of one kind. */
export interface Streak {
  /** An `unclear` update may be a small real one or only quantisation error, or a long one of an attacker's victim. */
  readonly kind: 'short' | 'long' | 'usual' | 'unclear'
  readonly rounds: number
  /** The least unusual of their ratios. */
  readonly ratio: number
  /** Whether the member has ever sent `judgedRounds` usual updates in a row. */
  readonly wasUsual: boolean
}

export function extendStreak(
  last: Streak | undefined,
  update: MeasuredUpdate,
  comparison: UpdateComparison,
): Streak {
  const ratio = update.length
  const kind = kindOfUpdate(update, comparison, last)
  if (kind !== last?.kind) return { kind, rounds: 1, ratio, wasUsual: last?.wasUsual ?? false }
  const leastUnusual = kind === 'short' ? Math.max(ratio, last.ratio) : Math.min(ratio, last.ratio)
  const rounds = last.rounds + 1
  const wasUsual = last.wasUsual || (kind === 'usual' && rounds >= judgedRounds)
  return { kind, rounds, ratio: leastUnusual, wasUsual }
}

function kindOfUpdate(
  { length, size }: MeasuredUpdate,
  { others, f, hasOtherModel }: UpdateComparison,
  last: Streak | undefined,
): Streak['kind'] {
  const limit = last?.wasUsual ? maxLateRatio : maxRatio
  const pairs = others.map((other) => ({
    ratio: length / other.length,
    sizeRatio: size && other.size ? size / other.size : 1,
  }))
  // Attackers can move the median norm and the median size apart. More than f members include an honest one.
  const enough = Math.max(f + 1, others.length / 2)
  // A site with k times the samples takes k times the steps in an epoch, and may move k times as far.
  const longer = pairs.filter(({ ratio, sizeRatio }) => ratio > limit * Math.max(1, sizeRatio))
  const shorter = pairs.filter(({ ratio, sizeRatio }) => ratio < sizeRatio / smallSiteMargin)
  if (length > limit && longer.length >= enough)
    // A site that an attacker crowds out keeps its long updates, while the others converge.
    return last?.wasUsual && hasOtherModel ? 'unclear' : 'long'
  if (length < 1 / maxRatio && shorter.length >= enough) return 'short'
  if (length >= quantisationRatio) return 'usual'
  // Only an update with little quantisation error, such as the first, shows how small the change really is.
  return last?.kind === 'short' ? 'short' : 'unclear'
}
