/** Chooses how many faulty and absent members a new swarm tolerates. */
import type { ResolvedSwarm } from '../../../swarm-file/resolve-swarm.ts'
import type { SwarmSettings } from '../../../swarm-file/swarm-schema.ts'
import { splitName } from '../../../util/parameter.ts'

/** A larger share of faulty members costs accuracy on small non-IID sites. */
const membersPerFault = 5

/**
 * Returns the f of a swarm whose founder has chosen none: a fifth of the members that train, or as many as its rules and
 * its policy are proven for.
 */
export function derivedF({ settings, protocol, plan }: ResolvedSwarm): number {
  const trainers = settings.n - (settings.membership.evaluators?.length ?? 0)
  const { late } = settings.synchrony
  for (let f = Math.floor(trainers / membersPerFault); f > settings.f; f--)
    if (protocol.assess({ ...plan, f, late: late === 'f' ? f : late }).standing === 'proven') return f
  return settings.f
}

/** Long enough for a machine to reboot. */
const waitForAbsentMs = 10 * 60 * 1000

/** Returns the `name=value` assignments that let a run with these settings start without some of its members. */
export function absenceDefaults(settings: SwarmSettings): string[] {
  const { n, f, membership, agreement } = settings
  const protocol = splitName(agreement.protocol).name
  // Under LEARN, a latecomer gets its model from that exchange.
  const exchangesModels = agreement.profile !== 'single' && agreement.modelRounds !== 0
  const canDoWithout =
    f > 0 &&
    membership.policy === 'listed' &&
    // With a longer list, the founder chooses among the listed peers.
    membership.peers.length < n &&
    (protocol === 'local-steps' || (protocol === 'learn' && exchangesModels))
  return canDoWithout ? [`membership.waitForAbsentMs=${waitForAbsentMs}`] : []
}
