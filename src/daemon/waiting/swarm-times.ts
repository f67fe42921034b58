import type { WaitTimes } from '../../messaging/waiting/wait-times.ts'
import { canLimitRounds, hasTimetable } from '../../settings/defences.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'

type Swarm = Pick<ResolvedSwarm, 'settings' | 'plan' | 'protocol'>

/**
 * Returns the times of a round; undefined for a swarm without a timetable.
 *
 * @param dimension the model's size, where the swarm file does not state it
 */
export function swarmTimes(swarm: Swarm, dimension?: number): WaitTimes | undefined {
  return hasTimetable(swarm.settings) ? timesWithLimit(swarm, dimension) : undefined
}

/** Returns the times that a round would have with a limit; undefined if a limit would have no effect. */
export function timesWithLimit(
  { settings, plan, protocol }: Swarm,
  dimension = plan.dimension,
): WaitTimes | undefined {
  return canLimitRounds(settings)
    ? protocol.waitTimes?.(settings.synchrony, { ...plan, dimension })
    : undefined
}
