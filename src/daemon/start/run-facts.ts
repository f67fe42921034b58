/** Describes a swarm's settings and guarantee for the status. */

import type { Guarantee } from '../../agreement/guard.ts'
import type { Attack } from '../../attack/parse-attack.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { isOutline } from '../../settings/swarm-file/outline.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import type { RunFacts } from '../status/status-tracker.ts'

export function runFactsOf(
  { id, protocol, settings }: KnownSwarm,
  peer: PeerId,
  guarantee: Guarantee,
  attack: Attack | undefined,
): RunFacts {
  const { evaluators } = settings.membership
  const isProven = guarantee.standing === 'proven'
  return {
    peer,
    swarm: {
      id,
      name: settings.name,
      n: settings.n,
      f: settings.f,
      servers: [...protocol.servers],
      steps: settings.training.steps,
      model: isOutline(settings) ? "the founder's script" : `${settings.model}`,
      protocol: protocol.text,
      profile: settings.agreement.profile,
      rule: settings.agreement.rule,
      modelRule: settings.agreement.modelRule,
      combines: rulesByPhase(guarantee),
      ...(evaluators && { evaluators }),
    },
    standing: isProven ? guarantee.sentence : `outside the proof: ${guarantee.sentence}`,
    outsideProof: !isProven,
    ...(attack && { attack: attack.text }),
  }
}

/** Returns which rule combines gradients, and which combines models. Lists only the first rule of each phase. */
function rulesByPhase({ phases }: Guarantee): { readonly phase: string; readonly rule: string }[] {
  return phases
    .filter(({ phase }, i) => phases.findIndex((one) => one.phase === phase) === i)
    .map(({ phase, rule }) => ({ phase, rule }))
}
