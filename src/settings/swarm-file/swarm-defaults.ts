/** Chooses the defaults that only real swarms have. settings/defaults has those that they share with scenarios. */
import { defaultWireLimits } from '../../peer/limits/pulls.ts'
import { type ChosenValues, type Draft, protocolName, unlessStated } from '../defaults/draft.ts'
import { scriptMomentum } from '../defaults/training.ts'
import type { Configuration } from '../effects.ts'
import type { SwarmSettings } from './swarm-schema.ts'

type SwarmDraft = Draft<SwarmSettings>

/** Only LEARN has these settings. */
const ofLearn = [
  ...['profile', 'halvings', 'rounds', 'modelRounds', 'growingBatch'],
  ...['gradientBits', 'equalModels', 'boundedTraffic', 'tableLeeway'],
].map((name) => `agreement.${name}`)

function protocolDefaults({ settings, isStated }: SwarmDraft): ChosenValues {
  const needsLearn =
    settings.synchrony.policy === 'reliable' || [...ofLearn, 'synchrony.timetable'].some(isStated)
  return {
    'agreement.protocol': needsLearn ? 'learn' : 'local-steps',
    // The smallest swarm that withstands an attacker, of 4 members, does so only if no honest member is late.
    'synchrony.late': 0,
  }
}

/** The number of points on a run's learning curve. */
const curvePoints = 20

function daemonDefaults({ settings, isForScript }: SwarmDraft): ChosenValues {
  const protocol = protocolName(settings)
  const hasLongRounds = protocol === 'local-steps' || (protocol === 'learn' && isForScript)
  return {
    'evaluation.everySteps': Math.ceil(settings.training.steps / curvePoints),
    // After a power cut of all members, the run continues from the saved models. Few long rounds may be lost.
    ...(hasLongRounds && { saveEverySteps: 2 }),
    'limits.inlineBytes': defaultWireLimits.inlineLimit,
  }
}

/** A larger share of faulty members costs accuracy on small non-IID sites. */
const membersPerFault = 5

/**
 * Returns the f of a swarm whose founder has chosen none: a fifth of the members that train, or as many as its rules and
 * its policy are proven for.
 */
export function derivedF({ settings, protocol, plan }: Configuration<SwarmSettings>): number {
  const trainers = settings.n - (settings.membership.evaluators?.length ?? 0)
  const { late } = settings.synchrony
  for (let f = Math.floor(trainers / membersPerFault); f > settings.f; f--)
    if (protocol.assess({ ...plan, f, late: late === 'f' ? f : late }).standing === 'proven') return f
  return settings.f
}

/** Long enough for a machine to reboot. */
const waitForAbsentMs = 10 * 60 * 1000

function membershipDefaults(draft: SwarmDraft): ChosenValues {
  const { n, f, membership, agreement } = draft.settings
  const protocol = protocolName(draft.settings)
  // Under LEARN, a latecomer gets its model from that exchange.
  const exchangesModels = agreement.profile !== 'single' && agreement.modelRounds !== 0
  const canDoWithout =
    f > 0 &&
    membership.policy === 'listed' &&
    // With a longer list, the founder chooses among the listed peers.
    membership.peers.length < n &&
    (protocol === 'local-steps' || (protocol === 'learn' && exchangesModels))
  return {
    ...(!draft.isStated('f') && { f: derivedF(draft) }),
    ...(canDoWithout && { 'membership.waitForAbsentMs': waitForAbsentMs }),
  }
}

export const swarmChoosers = {
  // Any member may bring a script.
  first: unlessStated<SwarmSettings>(protocolDefaults, scriptMomentum),
  last: unlessStated(daemonDefaults, membershipDefaults),
}
