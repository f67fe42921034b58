/** For `medoid init --from`: adds today's defaults to an earlier run's settings, and lets f follow the members. */

import { withSettings } from '../../util/settings-table.ts'
import { hasMdaOnModels } from '../swarm-file/mda-on-models.ts'
import { hasPlainRule } from '../swarm-file/missing-clamp.ts'
import { type ResolvedSwarm, resolveUncheckedSwarm } from '../swarm-file/resolve-swarm.ts'
import { derivedF } from '../swarm-file/swarm-defaults.ts'
import { resolveOwnSwarm } from '../swarm-file/swarm-file.ts'
import { type SwarmSettings, swarmSchema } from '../swarm-file/swarm-schema.ts'
import { applyAssignments } from './assignments.ts'
import { givenIn } from './given-value.ts'

/**
 * Returns the swarm with the `earlier` settings and the user's `set`, and a note on each setting that has changed unasked.
 *
 * @throws SWARM_*
 */
export function continuedSwarm(
  earlier: SwarmSettings,
  set: readonly string[],
  isForScript: boolean,
): { readonly swarm: ResolvedSwarm; readonly notes: readonly string[] } {
  const given = givenIn(set)
  const kept = given('defaults') === 'plain' ? earlier : withoutUnsafeValues(earlier, isForScript)
  const resolve = (...assignments: string[]) =>
    resolveOwnSwarm(applyAssignments(assignments, kept), { isForScript })
  const { n } = resolve(...set).settings
  const [derived, notes]: [string[], string[]] = [[], []]
  if (n !== earlier.n && given('f') === undefined) {
    const [before, now] = [derivedF(resolve('f=1')), derivedF(resolve(...set, 'f=1'))]
    // Any other f was the founder's own choice.
    const isDerived = earlier.f === before
    if (isDerived) derived.push(`f=${now}`)
    if (isDerived && now !== before)
      notes.push(`f is now ${now}, for ${n} members. The earlier run had ${before}`)
    if (!isDerived && now !== earlier.f && n > 3 * now)
      notes.push(
        `f stays ${earlier.f}, as in the earlier run. For ${n} members, the default is --set f=${now}`,
      )
  }
  const swarm = resolve(...set, ...derived)
  const added = Object.entries(swarm.filled?.chosen ?? {}).map(([path, value]) => `${path}: ${value}`)
  if (swarm.settings.agreement.modelRule !== earlier.agreement.modelRule && !given('agreement.modelRule'))
    added.push(`agreement.modelRule: ${swarm.settings.agreement.modelRule}`)
  if (added.length > 0) notes.push(`like every new swarm, this one gets ${added.join(', ')}`)
  return { swarm, notes }
}

/** Leaves out what earlier releases chose unasked, and attackers or scripts have since shown to be harmful. */
function withoutUnsafeValues(earlier: SwarmSettings, isForScript: boolean): object {
  const plain = swarmSchema.parse({})
  const { training } = earlier
  const swarm = resolveUncheckedSwarm(earlier)
  const hasPlainMomentum =
    training.momentum === plain.training.momentum && training.scriptMomentum === undefined
  const unsafe = {
    'agreement.rule': hasPlainRule(swarm),
    'agreement.modelRule': hasMdaOnModels(swarm),
    'training.momentum': isForScript && hasPlainMomentum,
  }
  const removed = Object.entries(unsafe).flatMap(([path, isUnsafe]) => (isUnsafe ? [[path, undefined]] : []))
  return withSettings(earlier, Object.fromEntries(removed)) as object
}
