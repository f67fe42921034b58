/** Whether a swarm pauses while more than f members are missing, or lets the others use up its rounds. */
import { hasBehaviour } from '../util/behaviours.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'
import type { SwarmSettings } from './swarm-schema.ts'

/** A stress test sets the variable for FedAvg, whose server goes on without an update that is invalid or missing. */
export const pausesInOutage = (settings: SwarmSettings): boolean =>
  hasBehaviour(settings, 'pauseInOutage') && process.env.MEDOID_REHEARSAL_NO_PAUSE === undefined

/** Returns a sentence with the settings that make a swarm pause; undefined if they would change nothing. */
export function howToPause({ settings, protocol }: ResolvedSwarm): string | undefined {
  const { n, f, synchrony } = settings
  const trainsOn =
    protocol.recovery?.kind === 'catch-up' && synchrony.policy === 'synchronous' && 2 * f + 1 < n - f
  if (!trainsOn || pausesInOutage(settings)) return undefined
  // With f > 0, the policy `quorum` would leave out the slowest members in every round.
  const setting = f === 0 ? 'synchrony.policy: quorum or edition: 2' : 'edition: 2'
  return `This swarm uses up its rounds while more than f members are away. To pause instead, found the next one with ${setting} in its file.`
}
