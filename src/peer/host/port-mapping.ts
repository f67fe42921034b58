/** Asks the router to forward this peer's ports, by UPnP. Only `--upnp` loads this module. */
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Milliseconds } from '../../messaging/mesh.ts'
import { printable, reasonOf } from '../../util/coded-error.ts'
import { componentsOf } from '../base/internals.ts'
import { peerError } from '../errors.ts'
import { reachOf } from '../network/address-scope.ts'
import { endpointOf, withEndpoint } from '../network/addresses.ts'
import { addMapping, deleteMapping, findRouter, leaseMs } from '../network/upnp.ts'
import type { Host } from './host.ts'

/** The time limit for finding the router, and for each request to it. */
const timeoutMs: Milliseconds = 5_000

/**
 * Asks the router, by UPnP, to forward this peer's ports, and adds the resulting external addresses to
 * `host.forwarded`. The mappings last an hour, and are renewed until the returned function is called.
 *
 * A mapping can therefore remain for an hour after the daemon has exited. Routers that have only version 1 of UPnP IGD
 * are not supported.
 *
 * @throws PEER_NO_PORT_MAPPING
 */
export async function mapPorts(host: Host): Promise<() => Promise<void>> {
  const own = componentsOf(host.node)
    .transportManager.getAddrs()
    .filter(
      (address) => `${address}`.startsWith('/ip4/') && reachOf([`${address}`])[0]?.range !== 'this machine',
    )
  const error = (reason: string) => peerError({ code: 'PEER_NO_PORT_MAPPING', reason: printable(reason) })
  if (own.length === 0) throw error('this member listens on no IPv4 address of a network')
  const results = await Promise.allSettled(own.map((address) => keepMapped(host, address)))
  const releases = results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
  const reasons = results.flatMap((result) => (result.status === 'rejected' ? [reasonOf(result.reason)] : []))
  if (releases.length === 0) throw error([...new Set(reasons)].join('; '))
  return async () => {
    await Promise.allSettled(releases.map((release) => release()))
  }
}

/** Asks the router to forward the port of `address`, and renews the request until the returned function is called. */
async function keepMapped({ forwarded }: Host, address: Multiaddr): Promise<() => Promise<void>> {
  const own = endpointOf(address)
  // A router that has restarted may have another URL, so each renewal searches again.
  const map = async (wantedPort: number) => {
    const router = await findRouter(own.host, AbortSignal.timeout(timeoutMs))
    if (router === undefined) throw new Error('no router with UPnP IGD 2 answered')
    const { host, port } = await addMapping(router, own, wantedPort, AbortSignal.timeout(timeoutMs))
    return { router, port, address: withEndpoint(address, host, port).toString() }
  }
  let mapping = await map(own.port)
  forwarded.add(mapping.address)
  const renew = async () => {
    const renewed = await map(mapping.port).catch(() => mapping)
    forwarded.delete(mapping.address)
    forwarded.add(renewed.address)
    mapping = renewed
  }
  const timer = setInterval(renew, leaseMs / 4).unref()
  return () => {
    clearInterval(timer)
    return deleteMapping(mapping.router, mapping.port, AbortSignal.timeout(timeoutMs))
  }
}
