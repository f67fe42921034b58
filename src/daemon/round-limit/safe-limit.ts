import type { WaitTimes } from '../../messaging/waiting/wait-times.ts'

/** With this limit, attackers cannot shut out a member that trains for `trainingMs`, even after an outage. */
export function safeLimitMs({ updatesMs, messageMs }: WaitTimes, trainingMs: number): number {
  return 2 * trainingMs + updatesMs + 4 * messageMs
}
