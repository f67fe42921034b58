/** Helpers that extract the peer id, relay, host or transport from a multiaddr. */
import { isIPv6 } from 'node:net'
import { networkInterfaces } from 'node:os'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { PeerId } from '../../mesh/mesh.ts'

export type TransportName = 'tcp' | 'websocket'

/** The protocols of an address, such as `ip4/tcp/tls/ws/p2p`. */
const shapeOf = (address: Multiaddr) =>
  address
    .getComponents()
    .map(({ name }) => name)
    .join('/')

/** The transport that dials `address`. Undefined for relayed addresses, and for those that medoid never dials. */
export function transportFor(address: Multiaddr): TransportName | undefined {
  const match = /^(?:ip[46]|dns[46]?)\/tcp(\/tls\/ws|\/wss?)?(?:\/p2p)?$/.exec(shapeOf(address))
  if (match === null) return undefined
  return match[1] === undefined ? 'tcp' : 'websocket'
}

export function usesTls(address: Multiaddr): boolean {
  return /\/(?:tls|wss)/.test(shapeOf(address))
}

/** The host (IP address or DNS name) and port of a direct TCP or WebSocket address. */
export function endpointOf(address: Multiaddr): { readonly host: string; readonly port: number } {
  const [host, port] = address.getComponents()
  return { host: host?.value ?? '', port: Number(port?.value) }
}

/**
 * The IP addresses of this machine. Undefined if they cannot be read, for example because the process has run out of
 * file descriptors.
 */
export function ownIps(): ReadonlySet<string> | undefined {
  try {
    return new Set(
      Object.values(networkInterfaces()).flatMap((own = []) => own.map(({ address }) => address)),
    )
  } catch {
    return undefined
  }
}

export function tcpAddress(ip: string, port: number): Multiaddr {
  return multiaddr(`/${isIPv6(ip) ? 'ip6' : 'ip4'}/${ip.replace(/%.*/, '')}/tcp/${port}`)
}

/** Returns `address` with another IP address and port. The transport and the peer id stay. */
export function withEndpoint(address: Multiaddr, ip: string, port: number): Multiaddr {
  return multiaddr([...tcpAddress(ip, port).getComponents(), ...address.getComponents().slice(2)])
}

/**
 * Returns the multiaddr for reaching `peer` through `relay`. The multiaddr contains no IP address, so that no code can
 * mistake the relay's IP address for that of `peer`.
 */
export function circuitAddress(relay: PeerId, peer: PeerId): Multiaddr {
  return multiaddr(`/p2p/${relay}/p2p-circuit/p2p/${peer}`)
}

/** The member that relays a connection. Undefined for a direct connection. */
export function relayOf({ remoteAddr }: { readonly remoteAddr: Multiaddr }): PeerId | undefined {
  const [relay, circuit] = remoteAddr.getComponents()
  return circuit?.name === 'p2p-circuit' ? relay?.value : undefined
}
