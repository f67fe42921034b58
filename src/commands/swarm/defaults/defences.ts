/** Chooses the defences that `medoid init` writes. docs/results.md has the measurements. */

import { canWaitForSlow, hasDefences, hasMeasuringProtocol } from '../../../settings/defences.ts'
import { masksClasses } from '../../../swarm-file/class-mask.ts'
import type { SwarmSettings } from '../../../swarm-file/swarm-schema.ts'

/** Lower values lose what masking gains on non-IID data, and higher ones resist attackers less. */
const softMask = 4

/**
 * Returns the `name=value` assignments for a swarm with these settings. The value `auto` stays valid if the user later
 * changes f, the protocol or the policy in the file (settings/defences.ts).
 *
 * `auto` also follows `rehearse --set` and the arms of a scenario. `initScenario` has `synchrony.waitForSlow`, and
 * `initSettings` leaves it out.
 */
export function defenceDefaults(settings: SwarmSettings): string[] {
  if (!hasDefences(settings)) return []
  const { f, privacy, synchrony } = settings
  return [
    ...(masksClasses(settings) ? [`training.softMask=${softMask}`] : []),
    ...(f > 0 && synchrony.policy === 'synchronous' ? ['agreement.commitReveal=auto'] : []),
    ...(f > 0 && privacy === undefined ? ['agreement.serverOptimiser=auto'] : []),
    ...(canWaitForSlow(settings) ? ['synchrony.waitForSlow=true'] : []),
  ]
}

/** Returns the assignments that only a script needs, under either protocol. */
export function scriptDefences(settings: SwarmSettings): string[] {
  const measures = settings.f > 0 && !settings.privacy && hasMeasuringProtocol(settings)
  return measures ? ['agreement.measuringRound=true'] : []
}
