/** Determines whether this machine's addresses are public, private or loopback, without contacting other peers. */
import { BlockList } from 'node:net'
import { networkInterfaces } from 'node:os'
import type { Libp2p } from '@libp2p/interface'
import { CODE_P2P, type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { componentsOf } from '../base/internals.ts'
import { maxAddresses } from '../limits/network.ts'
import { isInBlockList, loopback } from './addresses.ts'

/** Where an address can be reached from: anywhere, the same private network, or this machine only. */
export type AddressScope = 'internet' | 'private network' | 'this machine'

export interface ReachableAddress {
  /** The multiaddr, without the peer id. */
  readonly address: string
  readonly range: AddressScope
  /** The network interface with this address, such as `eth0`. Absent for a DNS name or a router's address. */
  readonly interface?: string
}

/** Networks whose addresses are not routed on the internet (RFC 1918, 3927, 4193, 4291 and 6598). */
const privateNetworks = new BlockList()
privateNetworks.addSubnet('10.0.0.0', 8)
privateNetworks.addSubnet('172.16.0.0', 12)
privateNetworks.addSubnet('192.168.0.0', 16)
privateNetworks.addSubnet('100.64.0.0', 10)
privateNetworks.addSubnet('169.254.0.0', 16)
privateNetworks.addSubnet('fc00::', 7, 'ipv6')
privateNetworks.addSubnet('fe80::', 10, 'ipv6')

/**
 * Returns the addresses that this peer advertises. If there are more than `maxAddresses`, public addresses are
 * preferred. libp2p's own list is not used, because it omits public IP addresses until AutoNAT has confirmed them.
 */
export function ownAddresses(node: Libp2p, forwarded: Iterable<string>): Multiaddr[] {
  const all = [...componentsOf(node).transportManager.getAddrs().map(String), ...forwarded]
  const kept = new Set(widestFirst(all).slice(0, maxAddresses))
  return all.filter((text) => kept.has(text)).map((text) => multiaddr(`${text}/p2p/${node.peerId}`))
}

/** Sorts multiaddrs: first public addresses, then private ones, then those reachable only from this machine. */
export function widestFirst(addresses: readonly string[]): string[] {
  const ranges: readonly AddressScope[] = ['internet', 'private network', 'this machine']
  return ranges.flatMap((range) => addresses.filter((text) => reachOf([text], {})[0]?.range === range))
}

/** Classifies each multiaddr as public, private or loopback, and finds its network interface. */
export function reachOf(
  addresses: readonly string[],
  interfaces: ReturnType<typeof networkInterfaces> = networkInterfaces(),
): ReachableAddress[] {
  return addresses.map((text) => {
    const [first] = multiaddr(text).getComponents()
    const host = first?.value ?? ''
    const [name] =
      Object.entries(interfaces).find(([, own]) => own?.some(({ address }) => address === host)) ?? []
    return {
      address: multiaddr(text).decapsulateCode(CODE_P2P).toString(),
      range: rangeOf(first?.name ?? '', host),
      ...(name !== undefined && { interface: name }),
    }
  })
}

function rangeOf(protocol: string, host: string): AddressScope {
  // A name that the user announces is taken for a public one.
  if (protocol !== 'ip4' && protocol !== 'ip6') return 'internet'
  if (isInBlockList(loopback, host)) return 'this machine'
  return isInBlockList(privateNetworks, host) ? 'private network' : 'internet'
}
