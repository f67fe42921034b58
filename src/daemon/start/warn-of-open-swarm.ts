/** Warns the founder and the joiners of a swarm whose places strangers can take. */
import { peerError } from '../../peer/errors.ts'
import { reachOf } from '../../peer/network/address-scope.ts'
import { parseAddresses } from '../../peer/network/invitation.ts'
import { printable } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import type { CompleteOptions } from './options.ts'

/** A joiner's addresses count too, because it sends strangers on to the founder. */
export function warnOfOpenSwarm(
  { settings, roles, document, membership }: KnownSwarm,
  { listen, announce, origin }: Pick<CompleteOptions, 'listen' | 'announce' | 'origin'>,
  log: Log,
): void {
  const reserved = new Set([document.founder, ...roles.named.keys()]).size
  const hasFreePlace = membership === undefined && reserved < roles.servers.length + roles.trainers
  if (settings.membership.policy === 'listed' || !hasFreePlace) return
  const dialled = origin.kind === 'join' ? parseAddresses(origin.address).map(String) : []
  const exposed = reachOf([...dialled, ...announce, ...listen], {}).find(
    ({ range }) => range !== 'this machine',
  )
  if (exposed)
    log.warn(...logLineOf(peerError({ code: 'PEER_OPEN_SWARM', address: printable(exposed.address) })))
}
