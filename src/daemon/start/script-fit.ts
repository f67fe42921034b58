/** Finds scripts that would run in a swarm without an error, but whose result would not be a model trained together. */
import type { PeerId } from '../../mesh/mesh.ts'
import type { Trainer } from '../../model/trainer/trainer.ts'
import { editionOf } from '../../settings/edition.ts'
import { daemonError } from '../errors.ts'
import type { ResolvedSwarm } from '../swarm/resolve-swarm.ts'

/** In edition 1 it only warns. @throws DAEMON_UNFIT_SCRIPT */
export function checkScriptFit(swarm: ResolvedSwarm, peer: PeerId, trainer: Trainer): void {
  const reason = misfitOf(swarm, peer, trainer)
  if (reason === undefined) return
  const error = daemonError({ code: 'DAEMON_UNFIT_SCRIPT', reason })
  if (editionOf(swarm.settings) >= 2) throw error
  trainer.warnings.add(error)
}

function misfitOf({ settings, protocol }: ResolvedSwarm, peer: PeerId, trainer: Trainer): string | undefined {
  if (trainer.script?.buffers === trainer.dimension)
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
