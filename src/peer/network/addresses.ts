/** Takes multiaddrs apart, and decides which of them this peer may dial. */
import dns, { type LookupAddress } from 'node:dns'
import { BlockList, isIPv6, type LookupFunction } from 'node:net'
import { networkInterfaces } from 'node:os'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { PeerId } from '../../messaging/mesh.ts'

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

/** The loopback addresses. A peer that dials one reaches only its own machine. */
export const loopback = new BlockList()
loopback.addSubnet('127.0.0.0', 8)
loopback.addAddress('::1', 'ipv6')

/**
 * The IP addresses that this peer ignores in address lists: unspecified, link-local, multicast and reserved ones. For
 * example, a cloud's metadata service has a link-local address.
 */
const neverDialled = new BlockList()
neverDialled.addSubnet('0.0.0.0', 8)
neverDialled.addSubnet('169.254.0.0', 16)
neverDialled.addSubnet('224.0.0.0', 3)
neverDialled.addAddress('::', 'ipv6')
neverDialled.addAddress('fd00:ec2::254', 'ipv6') // the metadata service of AWS
neverDialled.addSubnet('64:ff9b::169.254.0.0', 112, 'ipv6') // link-local IPv4 addresses behind NAT64
neverDialled.addSubnet('fe80::', 10, 'ipv6')
neverDialled.addSubnet('ff00::', 8, 'ipv6')

/**
 * Returns the addresses in `texts` that this peer may dial, each ending in `/p2p/<peer>`.
 *
 * Only TCP and WebSockets at an IP address or a DNS name are allowed. Otherwise an attacker could make members connect
 * to local sockets. Loopback addresses are allowed only if the peer that sent `texts` runs on this machine
 * (`isSameMachine`). `lookupDialable` checks DNS names again when they are resolved.
 */
export function dialableAddresses(peer: PeerId, texts: readonly string[], isSameMachine: boolean): string[] {
  return texts.flatMap((text) => {
    try {
      const address = multiaddr(text)
      const [host] = address.getComponents()
      const id = address.getComponents().find(({ name }) => name === 'p2p')
      if (host === undefined || transportFor(address) === undefined) return []
      if (!mayDial(host.name, host.value ?? '', isSameMachine)) return []
      if (id === undefined) return [address.encapsulate(`/p2p/${peer}`).toString()]
      return id.value === peer ? [text] : []
    } catch {
      return []
    }
  })
}

/**
 * Matches the host names that this peer may dial. The last part, such as `org`, must start with a letter, because a
 * resolver could read a name like `127.1` as an IP address. The length limit ensures that the whole multiaddr fits into
 * a frame.
 */
const hostName = /^(?=.{1,170}$)(?:[\w-]+\.)*[a-z][\w-]*\.?$/i

const localhostName = /(^|\.)localhost\.?$/i

function mayDial(protocol: string, host: string, isSameMachine: boolean): boolean {
  if (protocol === 'dns' || protocol === 'dns4' || protocol === 'dns6')
    return hostName.test(host) && (isSameMachine || !localhostName.test(host))
  return (protocol === 'ip4' || protocol === 'ip6') && mayDialIp(host, isSameMachine)
}

function mayDialIp(ip: string, allowsLoopback: boolean): boolean {
  return !isInBlockList(neverDialled, ip) && (allowsLoopback || !isInBlockList(loopback, ip))
}

/**
 * Resolves a DNS name for `net.connect`, and drops the IP addresses that a member may not name directly. Without this
 * check, a member could point its own domain at loopback or at a cloud's metadata service. Fails if no address remains.
 *
 * Only `localhost` may lead to loopback. Many systems resolve the machine's own name to loopback, so peers on one
 * machine should reach each other by IP address.
 */
export const lookupDialable: LookupFunction = (name, options, answer) => {
  const isAllowed = ({ address }: LookupAddress) => mayDialIp(address, localhostName.test(name))
  dns.lookup(name, { ...options, all: true }, (error, found) => {
    if (error) return answer(error, [])
    const first = found.find(isAllowed)
    if (first === undefined) return answer(refusedName(name, found), [])
    if (options.all) answer(null, found.filter(isAllowed))
    else answer(null, first.address, first.family)
  })
}

function refusedName(name: string, [first]: readonly LookupAddress[]): Error {
  return new Error(
    `${name} resolves to ${first?.address}, a local or reserved address. If the peer really runs there, use the IP address instead of the name`,
  )
}

export function isInBlockList(list: BlockList, ip: string): boolean {
  return list.check(ip, isIPv6(ip) ? 'ipv6' : 'ipv4')
}

/** Whether a connection from or to `address` stays on this machine. */
export function isOnThisMachine(address: Multiaddr): boolean {
  // A WebSocket without TLS runs behind a reverse proxy, so even remote peers seem to connect from this machine.
  if (transportFor(address) === 'websocket' && !usesTls(address)) return false
  const ip = address.getComponents()[0]?.value ?? ''
  return isInBlockList(loopback, ip) || ownIps()?.has(ip) === true
}

export function isMultiaddr(text: string): boolean {
  try {
    multiaddr(text)
    return true
  } catch {
    return false
  }
}
