/** Keeps a latecomer from ending with other facts about the data than the members that started the run. */
import type { Clock, Milliseconds } from '../../messaging/mesh.ts'
import type { AttendanceKeeper } from './attendance-keeper.ts'

export type StartAttendance = Pick<AttendanceKeeper, 'isAbsent' | 'untilConfirmedOnTime'>

/** How long a latecomer only asks for the others' result. After that, they may need its votes to reach one. */
const askingMs: Milliseconds = 10_000

/**
 * Runs `agree`, and returns its result only if this member was there at the start. A latecomer may have missed most of
 * the agreement's messages, so for it the promise only rejects when `signal` aborts.
 */
export async function agreeIfOnTime<Result>(
  agree: () => Promise<Result>,
  attendance: StartAttendance | undefined,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<Result> {
  if (attendance === undefined) return agree()
  const onTime = attendance.untilConfirmedOnTime(signal)
  await Promise.race([onTime, clock.sleep(askingMs, { signal })])
  signal.throwIfAborted()
  const result = await agree()
  await onTime
  return result
}
