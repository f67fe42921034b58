/** Decides whether other machines can reach a peer. A swarm that lists no members stays on one machine by default. */
import { peerError } from '../../peer/errors.ts'
import { reachOf } from '../../peer/network/address-scope.ts'
import { everyInterface, loopbackOnly } from '../../peer/network/given-addresses.ts'
import { parseAddresses } from '../../peer/network/invitation.ts'
import { printable } from '../../util/coded-error.ts'
import type { KnownSwarm } from '../membership/find-swarm.ts'
import type { StoredMembership } from '../state/state-directory.ts'
import type { CompleteOptions } from './options.ts'

export type InterfaceOptions = Pick<
  CompleteOptions,
  'origin' | 'listen' | 'announce' | 'upnp' | 'mdns' | 'admitAnyone'
>

type Places = Pick<KnownSwarm, 'settings' | 'roles' | 'membership'>

const beyondThisMachine = (addresses: readonly string[]): string | undefined =>
  reachOf(addresses, {}).find(({ range }) => range !== 'this machine')?.address

/** Returns the option, in the words of the command line, by which the user lets other machines reach this peer. */
function networkOption({ listen = [], announce, upnp, mdns }: InterfaceOptions): string | undefined {
  const [listened, announced] = [beyondThisMachine(listen), beyondThisMachine(announce)]
  if (listened !== undefined) return `--listen ${printable(listened)}`
  if (announced !== undefined) return `--announce ${printable(announced)}`
  if (upnp) return '--upnp'
  return mdns ? '--mdns' : undefined
}

/** Returns the addresses on which a peer listens. Without `listen`, it opens the network only if its swarm is there. */
export function listenAddresses(
  options: InterfaceOptions,
  self: string,
  membership: Pick<StoredMembership, 'addresses'> | undefined,
): readonly string[] {
  return options.listen ?? (spansMachines(options, self, membership) ? everyInterface : loopbackOnly)
}

function spansMachines(
  options: InterfaceOptions,
  self: string,
  membership: Pick<StoredMembership, 'addresses'> | undefined,
): boolean {
  const { origin, admitAnyone } = options
  if (admitAnyone || networkOption(options) !== undefined) return true

  const dialled = origin.kind === 'join' && origin.address !== '' ? parseAddresses(origin.address) : []
  if (beyondThisMachine(dialled.map(String)) !== undefined) return true

  if (membership === undefined)
    return origin.kind === 'found' && origin.swarm.settings.membership.policy === 'listed'

  // A member listens where it did at its admission. The roster has no address of one that came late.
  const own = membership.addresses[self] ?? []
  return beyondThisMachine(own.length > 0 ? own : Object.values(membership.addresses).flat()) !== undefined
}

/** Whether this peer founds a swarm whose places go to the first peers that ask, and has not agreed to strangers. */
export function admitsOnlyLocalPeers(
  { settings, roles, membership }: Places,
  { origin, admitAnyone }: Pick<InterfaceOptions, 'origin' | 'admitAnyone'>,
): boolean {
  const hasFreePlace = membership === undefined && roles.servers.length + roles.trainers > 1
  return origin.kind === 'found' && settings.membership.policy === 'open' && hasFreePlace && !admitAnyone
}

/** @throws PEER_OPEN_SWARM if strangers on other machines could join, and the founder has not asked for that */
export function refuseOpenNetwork(swarm: Places, options: InterfaceOptions): void {
  const option = admitsOnlyLocalPeers(swarm, options) ? networkOption(options) : undefined
  if (option !== undefined) throw peerError({ code: 'PEER_OPEN_SWARM', option })
}

export const onlyLocalPeers =
  'this swarm lists no members, so only daemons on this machine can join. For other machines, list their ids with medoid init --admit, or pass --admit-anyone'
