/** For `medoid init --from`: lets the settings that `init` derives from the members follow a change of the members. */
import type { ResolvedSwarm } from '../../../swarm-file/resolve-swarm.ts'
import { resolveOwnSwarm } from '../../../swarm-file/swarm-file.ts'
import type { SwarmSettings } from '../../../swarm-file/swarm-schema.ts'
import { applyAssignments } from '../../shared/options.ts'
import { givenIn } from './given-value.ts'
import { absenceDefaults, derivedF } from './membership.ts'

/**
 * Returns the swarm with the `earlier` settings and the user's `set`, and a note on each setting that depends on the
 * new members.
 *
 * @throws SWARM_*
 */
export function withChangedMembers(
  earlier: SwarmSettings,
  set: readonly string[],
): { readonly swarm: ResolvedSwarm; readonly notes: readonly string[] } {
  const given = givenIn(set)
  const resolve = (...assignments: string[]) => resolveOwnSwarm(applyAssignments(assignments, earlier))
  const { n, membership } = resolve(...set).settings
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
  if (given('membership.peers') !== undefined && membership.waitForAbsentMs === undefined) {
    const wait = absenceDefaults(resolve(...set, ...derived).settings)
    derived.push(...wait)
    if (wait.length > 0)
      notes.push('membership.waitForAbsentMs is added, as in every new swarm of listed members')
  }
  return { swarm: resolve(...set, ...derived), notes }
}
