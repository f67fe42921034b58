/**
 * Tracks the steps for which a member may already have published messages. Under the same roster, the member must not
 * repeat these steps, or it would sign conflicting messages. Under a new roster it may repeat them, because messages
 * signed for different rosters cannot conflict.
 */
import type { Step } from '../mesh/mesh.ts'

/**
 * The highest step and the newest roster for which a member may have signed messages. The member saves both, so that it
 * never signs conflicting messages after a restart.
 *
 * Neither field ever decreases, even if the member restarts with an older roster.
 */
export interface Reservation {
  /** The last step for which the member may have published messages, under any roster. */
  readonly floor: Step
  /** The latest roster under which the member may have published: 0 for the founder's, plus 1 for each change. */
  readonly changes: number
}

/**
 * Returns the step after which a restarted member resumes:
 * - Normally `reserved.floor`, so that it skips every step in which it may already have published.
 * - `modelStep` if the roster has changed since the reservation. Repeating steps is then safe, because messages signed
 *   for different rosters cannot conflict.
 *
 * @param changes the version of the current roster: its number of changes
 * @param modelStep the last step whose model the member has
 */
export function floorUnder(reserved: Reservation, changes: number, modelStep: Step): Step {
  return changes > reserved.changes ? modelStep : reserved.floor
}

/** Returns a reservation that covers both `a` and `b`: it has the later step and the newer roster of the two. */
export function mergeReservations(a: Reservation, b: Reservation): Reservation {
  return { floor: Math.max(a.floor, b.floor), changes: Math.max(a.changes, b.changes) }
}
