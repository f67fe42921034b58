/**
 * Port forwarding (UPnP) and discovery of nearby members (mDNS). Both send to the whole local network, so they run only
 * if the user enables them.
 */

import type { Host } from '../../peer/host/host.ts'
import { withPermissionAdvice } from '../../peer/network/local-network-permission.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { logLineOf } from '../../util/log.ts'
import type { SwarmOrigin } from '../membership/find-swarm.ts'
import { readMembership } from '../state/state-directory.ts'
import type { PeerContext } from './open-peer.ts'

/**
 * Asks the router to forward this peer's ports if `upnp` is set, and advertises the swarm on the local network if
 * `mdns` is set.
 */
export async function openLocalNetwork(
  { options, log, cleanup }: PeerContext,
  host: Host,
  swarmId: string,
): Promise<void> {
  if (options.upnp)
    try {
      const { mapPorts } = await import('../../peer/host/port-mapping.ts')
      cleanup.add(await mapPorts(host))
    } catch (error) {
      if (!isCodedError(error, 'PEER_NO_PORT_MAPPING')) throw error
      log.warn(...logLineOf(error))
    }
  if (options.mdns) {
    const { advertise } = await import('../../peer/network/local-discovery.ts')
    cleanup.add(await advertise(host.node, swarmId))
  }
}

/**
 * Finds members through mDNS, for a new peer that has a swarm id but no address to join. Returns `peer` with their
 * addresses in `options.origin`. If mDNS is off or no search is needed, returns `peer` unchanged.
 */
export async function findMembersNearby(peer: PeerContext): Promise<PeerContext> {
  const { options, data, log, openHost, signal } = peer
  const { origin: given, mdns } = options
  if (!mdns || given.kind !== 'join' || given.address !== '' || given.swarmId === undefined) return peer
  if ((await readMembership(data)) !== undefined) return peer
  log.info(
    withPermissionAdvice(
      'looking for the swarm in the local network; one of its members must run with --mdns',
    ),
  )
  const { discover } = await import('../../peer/network/local-discovery.ts')
  const origin: SwarmOrigin = {
    ...given,
    address: await discover((await openHost()).node, given.swarmId, signal),
  }
  return { ...peer, options: { ...options, origin } }
}
