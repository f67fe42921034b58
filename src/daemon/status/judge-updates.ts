/** Notices a member whose updates are far shorter or longer than its number of records explains. */

export const judgedRounds = 5
const maxRatio = 20
/** A member that stands still sends the rounding error of the swarm's last move, which stays below this. */
const roundingRatio = 1 / 3

/** Rounds in a row with updates of one kind. */
export interface Streak {
  readonly kind: 'short' | 'long' | 'usual' | 'unclear'
  readonly rounds: number
  /** The least unusual of their lengths. */
  readonly ratio: number
}

/** The update's length `ratio` and the member's number of records `size` are multiples of a typical member's. */
export function extendStreak(last: Streak | undefined, ratio: number, size: number): Streak {
  // Only an update with little rounding, such as the first, shows how short it really is.
  const isShort = ratio < (last?.kind === 'short' ? roundingRatio : Math.min(1 / maxRatio, size / 5))
  const isLong = ratio > Math.max(1, size) * maxRatio
  const kind = isShort ? 'short' : isLong ? 'long' : ratio < roundingRatio ? 'unclear' : 'usual'
  if (kind !== last?.kind) return { kind, rounds: 1, ratio }
  return { kind, rounds: last.rounds + 1, ratio: (isShort ? Math.max : Math.min)(ratio, last.ratio) }
}
