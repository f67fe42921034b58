/**
 * An invitation is a single string with the id of a swarm and the addresses of several members. It is no secret, because
 * it gives neither a place in a swarm with listed members nor its settings.
 *
 *     medoid:<swarm id>,/ip4/192.0.2.1/tcp/4001/p2p/12D3KooW...,/dns4/example.org/tcp/443/tls/ws/p2p/12D3KooW...
 */
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { type CodedError, printable } from '../../util/coded-error.ts'
import { splitWords } from '../../util/split-words.ts'
import { peerError } from '../errors.ts'
import { maxInvitedAddresses } from '../limits/network.ts'
import { reachOf, widestFirst } from './address-scope.ts'
import { transportFor } from './addresses.ts'
import { readJoinAddresses } from './given-addresses.ts'

export interface Invitation {
  /** Multiaddrs, separated by commas. */
  readonly address: string
  readonly swarmId?: string
}

const swarmPrefix = /^medoid:([0-9a-f]{64})$/

/**
 * Reads invitations and multiaddrs, as a person has pasted them. Of invitations to different swarms, the first counts.
 *
 * @param warn is called for each part that is left out
 * @throws PEER_BAD_ADDRESS
 */
export function parseInvitation(text: string, warn: (warning: CodedError) => void = () => {}): Invitation {
  const words = splitWords(text)
  const [swarmId, ...otherIds] = new Set(words.flatMap((word) => swarmPrefix.exec(word)?.[1] ?? []))
  const given = words.filter((word) => !swarmPrefix.test(word))
  const { addresses, warnings } = readJoinAddresses(given.length > 0 ? given : words)
  const leaveOut = (address: string, reason: string) =>
    warn(peerError({ code: 'PEER_BAD_ADDRESS', address, reason, isLeftOut: true }))
  for (const warning of warnings) warn(warning)
  for (const id of otherIds) leaveOut(`medoid:${id}`, `this member joins only one swarm, ${swarmId}`)
  for (const address of addresses.slice(maxInvitedAddresses))
    leaveOut(address, `only ${maxInvitedAddresses} addresses are tried`)
  return {
    address: addresses.slice(0, maxInvitedAddresses).join(),
    ...(swarmId !== undefined && { swarmId }),
  }
}

/**
 * Returns the text with which others can join: `medoid:<swarm id>,<addresses>`. Undefined if no member has an address.
 *
 * A joiner tries the addresses until a member admits it. Until the first roster is signed, only the founder can.
 *
 * @param members one list of addresses for each member
 */
export function formatInvitation(
  swarmId: string,
  members: readonly (readonly string[])[],
): string | undefined {
  const addresses = formatAddresses(members)
  return addresses === '' ? undefined : `medoid:${swarmId},${addresses}`
}

/**
 * Joins the members' addresses with commas, public addresses before private ones. Addresses of different members are
 * interleaved, so that a truncated list still covers several members. Loopback addresses are included only if there are
 * no others.
 */
export function formatAddresses(members: readonly (readonly string[])[]): string {
  const ranked = members.flatMap((addresses) => widestFirst(addresses).map((text, rank) => ({ text, rank })))
  const all = widestFirst(ranked.sort((a, b) => a.rank - b.rank).map(({ text }) => text))
  const remote = all.filter((text) => reachOf([text], {})[0]?.range !== 'this machine')
  return (remote.length > 0 ? remote : all).slice(0, maxInvitedAddresses).join(',')
}

/** Parses multiaddrs that are separated by commas. Throws PEER_BAD_ADDRESS. */
export function parseAddresses(text: string): Multiaddr[] {
  return text.split(',', maxInvitedAddresses).map(parseAddress)
}

/** Parses a multiaddr that ends in a peer id. Throws PEER_BAD_ADDRESS. */
export function parseAddress(text: string): Multiaddr {
  const error = (reason: string, cause?: unknown) =>
    peerError({ code: 'PEER_BAD_ADDRESS', address: printable(text), reason }, { cause })
  let address: Multiaddr
  try {
    address = multiaddr(text)
  } catch (cause) {
    throw error('it is not a multiaddr', cause)
  }
  if (address.getComponents().at(-1)?.name !== 'p2p') throw error('it does not end in /p2p/<peer id>')
  if (transportFor(address) === undefined) throw error('it names neither TCP nor a WebSocket')
  return address
}
