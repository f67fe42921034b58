/** Who was absent from a run that may start without some of its members, according to witnesses of whom f may lie. */
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import { maxMembers } from '../../peer/limits/membership.ts'
import { peerIdSchema } from '../../peer/membership/swarm-document.ts'

export const absentMembersSchema = z.array(peerIdSchema).max(maxMembers)

/** One member's observation, and also what the observations of all members confirm. */
export const runAttendanceSchema = z.object({
  /** The members without which the run started. */
  absentAtStart: absentMembersSchema,
  /** Those of them that were there for no round. */
  absentThroughout: absentMembersSchema,
  /**
   * f, minus the largest number of members whose update was missing in one round.
   *
   * An update is missing if it was late or invalid, or if its member was disconnected or reported a failed script. One that
   * arrives in time without training is not missing. A signer also counts itself in the rounds that it did not complete.
   * Lateness counts only under the policy `synchronous`, because the other policies do not wait for all members.
   */
  toleratedAttackers: z.int().min(0).max(maxMembers),
})
export type RunAttendance = z.infer<typeof runAttendanceSchema>

/**
 * Returns the members that most of the lists contain, and more than f of them. Absent members count towards f, so the
 * honest members that saw the start outnumber both the liars and the latecomers.
 */
export function confirmedAbsent(lists: readonly (readonly PeerId[])[], f: number): PeerId[] {
  const mentions = Map.groupBy(
    lists.flatMap((list) => [...new Set(list)]),
    (peer) => peer,
  )
  const isConfirmed = (count: number) => count > f && 2 * count > lists.length
  return [...mentions].flatMap(([peer, all]) => (isConfirmed(all.length) ? peer : [])).sort()
}

/**
 * Combines the attendance that the signers of a record state. Returns undefined unless more than 2f of them state one:
 * whoever passes a record on can leave statements out, and the honest ones must still be the majority.
 *
 * @param statements at most one of each member
 */
export function attendanceOf(
  statements: Iterable<{ readonly predicate: { readonly attendance?: RunAttendance | undefined } }>,
  f: number,
): RunAttendance | undefined {
  const stated = [...statements].flatMap(({ predicate }) => predicate.attendance ?? [])
  // An honest member has stated at most the (f+1)-th smallest number, and another at least that.
  const tolerated = stated.map(({ toleratedAttackers }) => toleratedAttackers).sort((a, b) => a - b)[f]
  if (tolerated === undefined || stated.length <= 2 * f) return undefined
  const confirmed = (key: 'absentAtStart' | 'absentThroughout') =>
    confirmedAbsent(
      stated.map((one) => one[key]),
      f,
    )
  const absentAtStart = confirmed('absentAtStart')
  return {
    absentAtStart,
    absentThroughout: confirmed('absentThroughout').filter((peer) => absentAtStart.includes(peer)),
    toleratedAttackers: Math.max(0, Math.min(tolerated, f - absentAtStart.length)),
  }
}
