/**
 * Tracks the steps for which a member may already have published messages. Under the same roster, the member must not
 * repeat these steps, or it would sign conflicting messages. Under a new roster it may repeat them, because messages
 * signed for different rosters cannot conflict.
 */
import type { Step } from '../../messaging/mesh.ts'

/**
 * The highest step and the newest roster for which a member may have signed messages. The member saves both, so that it
 * never signs conflicting messages after a restart.
 *
 * Neither field ever decreases, even if the member restarts with an older roster.
 */
export interface Reservation {
  /** The last step for which the member may have published messages, under any roster. */
  readonly floor: Step
  /**
   * The newest roster version that the member has used. The founder's roster has version 0, and each change adds 1.
   */
  readonly changes: number
}

/**
 * Returns the step after which a restarted member resumes.
 *
 * The member normally skips every step in which it may have published, so that it cannot sign conflicting messages.
 * After a roster change it skips nothing, because messages for different rosters never conflict.
 *
 * @param reserved the record that the member wrote to disk before it published
 * @param changes the number of roster changes so far
 * @param modelStep the last step whose model the member has
 */
export function stepToResumeAfter(reserved: Reservation, changes: number, modelStep: Step): Step {
  return changes > reserved.changes ? modelStep : reserved.floor
}

/** Returns a reservation that covers both `a` and `b`: it has the later step and the newer roster of the two. */
export function mergeReservations(a: Reservation, b: Reservation): Reservation {
  return { floor: Math.max(a.floor, b.floor), changes: Math.max(a.changes, b.changes) }
}
