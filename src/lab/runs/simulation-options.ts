import type { Protocol, ProtocolPlan } from '../../protocols/protocol.ts'
import { scheduleOf } from '../../protocols/run-options.ts'
import type { SimulatedSwarmOptions } from './simulated-swarm.ts'

/** A resolved swarm file, or a resolved arm of a scenario. */
interface Swarm {
  readonly protocol: Protocol
  readonly plan: ProtocolPlan
  readonly settings: Parameters<typeof scheduleOf>[0] & { readonly seed: number }
}

/** Returns the options with which `runSimulatedSwarm` runs the same rounds as the daemons of `swarm`. */
export function simulationOptions({
  protocol,
  plan,
  settings,
}: Swarm): Omit<SimulatedSwarmOptions, 'learner'> {
  const { steps, batch, synchrony } = scheduleOf(settings)
  const { deadlineMs, missLimit, waitForSlow, timetable, roundLimitMs, minMbitPerSecond } = synchrony
  const waiting = {
    deadlineMs,
    missLimit,
    ...(waitForSlow && { waitForSlow }),
    ...(timetable && { timetable }),
    ...(roundLimitMs && { roundLimitMs }),
    ...(minMbitPerSecond && { minMbitPerSecond }),
  }
  return { ...plan, protocol, seed: settings.seed, steps, ...(batch && { batch }), ...waiting }
}
