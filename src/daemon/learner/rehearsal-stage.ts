/**
 * The part of a rehearsed attack that the honest members play: the order in which they get messages. The rehearsal asks for
 * it by environment variables, and learns through its channel to this process whose vectors the rule got.
 */
import type { StepReport } from '../../agreement/step-report.ts'
import { attackersFirst } from '../../attack/attackers-first.ts'
import { attackError } from '../../attack/errors.ts'
import { type Attack, parseAttack } from '../../attack/parse-attack.ts'
import type { HeardSenders } from '../../attack/split-log.ts'
import { type StagedAttack, withChosenDeliveries } from '../../attack/staged-deliveries.ts'
import type { Mesh, PeerId } from '../../messaging/mesh.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'

/** The value of MEDOID_REHEARSAL_ATTACKS, as JSON: the text of each attacker's built-in attack, or null for a file. */
export type RehearsedAttacks = Readonly<Record<PeerId, string | null>>

function rehearsedAttacks(): Map<PeerId, StagedAttack> {
  const texts: RehearsedAttacks = JSON.parse(process.env.MEDOID_REHEARSAL_ATTACKS ?? '{}')
  return new Map(Object.entries(texts).map(([peer, text]) => [peer, text === null ? {} : parseAttack(text)]))
}

/** In a rehearsal, gives an honest member the attackers' vectors first, or not at all. Otherwise returns `mesh`. */
export function inRehearsedOrder(mesh: Mesh, swarm: ResolvedSwarm): Mesh {
  const attacks = rehearsedAttacks()
  const ordered = attackersFirst(mesh, process.env.MEDOID_REHEARSAL_FIRST?.split(',') ?? [], swarm)
  return attacks.has(mesh.self) ? ordered : withChosenDeliveries(ordered, attacks, swarm)
}

export function tellRehearsal({ step, gradient, model }: StepReport): void {
  if (process.env.MEDOID_REHEARSAL_ATTACKS === undefined) return

  const heard: HeardSenders = {
    step,
    gradient: gradient && { received: gradient.received },
    model: model && { received: model.received },
  }
  // If the rehearsal has gone, this process is about to stop too.
  process.send?.(heard, () => {})
}

/** @throws ATTACK_NEEDS_STAGE if the attack needs the honest members' help, and this is no rehearsal */
export function requireStage({ text, victims }: Attack): void {
  if (victims !== undefined && process.env.MEDOID_REHEARSAL_ATTACKS === undefined)
    throw attackError({ code: 'ATTACK_NEEDS_STAGE', attack: text })
}
