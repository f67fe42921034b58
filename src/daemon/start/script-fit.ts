/** Finds scripts that would run in a swarm without an error, but whose result would not be a model trained together. */

import { gradientFormatOf } from '../../agreement/gradients/format.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { modelError } from '../../model/errors.ts'
import { untrainedLength } from '../../model/learner.ts'
import { digestOfColumns } from '../../model/trainer/feature-statistics.ts'
import { clientName } from '../../model/trainer/script-language.ts'
import type { Trainer } from '../../model/trainer/trainer.ts'
import { traitsOf } from '../../protocols/traits.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { printable } from '../../util/coded-error.ts'
import { daemonError } from '../errors.ts'

/** @throws DAEMON_UNFIT_SCRIPT */
export function checkScriptFit(swarm: ResolvedSwarm, peer: PeerId, trainer: Trainer): void {
  if (swarm.plan.f > 0) warnOfExactTables(trainer)
  const reason = misfitOf(swarm, peer, trainer)
  if (reason !== undefined) throw daemonError({ code: 'DAEMON_UNFIT_SCRIPT', reason })
}

/** The leeway of embedding tables would leave the honest range, so exact tensors get none. */
function warnOfExactTables({ layout, dimension, script, tables, warnings }: Trainer): void {
  if (script?.exact === undefined) return
  const table = layout.find(({ name, end }) => end > dimension - script.buffers && tables?.includes(name))
  if (table === undefined) return
  const text = `The embedding table ${table.name} is exact, so the swarm cannot learn a row that at most f sites use. If it has such rows, leave it out of the argument exact, and restore its constraint after each receive.`
  warnings.add(modelError({ code: 'MODEL_TRAINER_WARNING', text }), text)
}

/** Whether `exact=` could help. Otherwise a tensor loses a constraint only because the sites disagree. */
export function canBreakConstraints({ protocol, plan, settings }: ResolvedSwarm): boolean {
  if (!traitsOf(protocol).sendsModels)
    return (
      (settings.training.scriptMomentum ?? settings.training.momentum) > 0 ||
      gradientFormatOf(plan) !== undefined
    )
  return !protocol.describeUpdates?.(plan).isExact || plan.serverOptimiser?.kind === 'adam'
}

/** Checks that the script asks for the same common statistics as the founder's, or for none. @throws DAEMON_UNFIT_SCRIPT */
export function checkScriptStatistics(
  { settings }: Pick<ResolvedSwarm, 'settings'>,
  script: Pick<Trainer, 'ownStatistics' | 'isJavaScript'>,
): void {
  const { ownStatistics: own, isJavaScript } = script
  const call = clientName('common_statistics', isJavaScript)
  const refuse = (reason: string) => daemonError({ code: 'DAEMON_UNFIT_SCRIPT', reason })
  const signed = settings.scriptModel?.statistics
  if (own === undefined && signed === undefined) return
  if (settings.privacy !== undefined)
    throw refuse(
      `${call} would publish means without noise, and the swarm is private. Scale by public values`,
    )
  if (own === undefined)
    throw refuse(`the founder's script calls ${call}, and this one does not. Run the founder's script`)
  if (signed === undefined)
    throw refuse(`it calls ${call}, and the founder's does not. Run the founder's script`)
  if (signed !== digestOfColumns(own))
    throw refuse(
      `it passes other columns to ${call} than the founder's, here ${printable(own.columns.join(', '), 1024)}. Agree on the names and their order, and fill an absent column with NaN`,
    )
}

function misfitOf({ settings, protocol }: ResolvedSwarm, peer: PeerId, trainer: Trainer): string | undefined {
  if (untrainedLength(trainer.script) === trainer.dimension)
    return 'it exchanges only buffers, so each member trains alone. Unfreeze some parameters before it joins'
  if (!trainer.trainsLocal) return undefined
  if (settings.membership.evaluators?.includes(peer))
    return 'this member only evaluates, so its tensors under local= are never trained. Let it train, or found a swarm without local='
  if (protocol.servers.length > 0)
    return `the servers of ${protocol.text} never train their tensors under local=. Use the default protocol, or remove local=`
  if (protocol.data === 'shared')
    return `members of ${protocol.text} must compute equal gradients, but their tensors under local= differ. Use the default protocol, or remove local=`
  return undefined
}
