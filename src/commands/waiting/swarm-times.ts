import type { WaitTimes } from '../../mesh/waiting/wait-times.ts'
import { hasCommitments } from '../../settings/defences.ts'
import type { ResolvedSwarm } from '../../swarm/resolve-swarm.ts'

/**
 * Returns the times of a round; undefined for a swarm without commitments.
 *
 * @param dimension the model's size, where the swarm file does not state it
 */
export function swarmTimes(
  { settings, plan, protocol }: ResolvedSwarm,
  dimension = plan.dimension,
): WaitTimes | undefined {
  if (!hasCommitments(settings)) return undefined
  return protocol.describeUpdates?.({ ...plan, dimension }).waitTimes(settings.synchrony)
}

/** With this limit, attackers cannot shut out a member that trains for `trainingMs`, even after an outage. */
export function safeLimitMs({ updatesMs, messageMs }: WaitTimes, trainingMs: number): number {
  return 2 * trainingMs + updatesMs + 4 * messageMs
}
