/** Tells whether training is paused. */
import type { DaemonStatus } from '../status/status.ts'

/**
 * Returns the members for which training is paused, or undefined if it goes on. A member reports a stall only once it
 * has finished its own training, which can take hours. But with more than f trainers away, the round cannot end.
 */
export function pausedFor(status: DaemonStatus): readonly string[] | undefined {
  const { stalled, waitingFor, phase, quorum, members, swarm } = status
  if (stalled) return waitingFor
  // Some of the papers' protocols go on with fewer members.
  const needsQuorum = swarm.protocol === 'learn' || swarm.protocol.startsWith('local-steps')
  if (!needsQuorum || phase !== 'learning' || quorum?.met !== false) return undefined
  const away = members.filter(({ connected, evaluatesOnly }) => !connected && !evaluatesOnly)
  return away.length > swarm.f ? away.map(({ peer }) => peer) : undefined
}
