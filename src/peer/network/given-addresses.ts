/**
 * Reads the addresses that a person has typed or pasted, for `--join`, `--listen`, `--announce` and their options in the
 * library. Every usable address gets one spelling. Nothing here opens a socket or resolves a name.
 */
import { isIP } from 'node:net'
import { peerIdFromString } from '@libp2p/peer-id'
import { type Component, type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { PeerId } from '../../messaging/mesh.ts'
import { type CodedError, printable } from '../../util/coded-error.ts'
import { splitWords } from '../../util/split-words.ts'
import { type AddressUse, peerError } from '../errors.ts'
import { isPeerId } from '../identity.ts'
import { endpointOf, isMultiaddr, transportFor } from './addresses.ts'

export interface GivenAddresses {
  readonly addresses: readonly string[]
  /** One for each address that can never work. */
  readonly warnings: readonly CodedError[]
}

/** An address in its one spelling, or the reason why it can never work. */
type Checked = { readonly address: string; readonly reason?: string }

/**
 * @param peer the id for addresses that end without one
 * @throws PEER_BAD_ADDRESS if no address is usable, or if a word is no address at all. It may be the rest of a swarm id,
 *   without which this peer would join any swarm
 */
export function readJoinAddresses(words: readonly string[], peer?: PeerId): GivenAddresses {
  const checked = words.map((word) => check(word, (address) => toDial(address, peer)))
  const stray = checked.find(({ address }) => !/^$|^\/|:\d{1,5}$/.test(address))
  if (stray !== undefined) throw badAddress('join', stray)
  return usableAmong('join', checked)
}

/** @throws PEER_BAD_ADDRESS if a word is no multiaddr, or if no address is usable */
export function readListenAddresses(texts: readonly string[]): GivenAddresses {
  return usableAmong('listen', checkMultiaddrs('listen', texts, toListenOn))
}

/**
 * A peer that nobody can dial still trains, so a list without a usable address is no error. It stays as it is, because
 * an empty list would reveal the addresses that the operator has chosen to replace.
 *
 * @throws PEER_BAD_ADDRESS if a word is no multiaddr
 */
export function readAnnounceAddresses(texts: readonly string[]): GivenAddresses {
  const checked = checkMultiaddrs('announce', texts, toAnnounce)
  if (checked.some(isUsable)) return usableAmong('announce', checked)
  const warnings = checked.map((one) => badAddress('announce', one))
  return { addresses: checked.map(({ address }) => address), warnings }
}

/** A free TCP port that other machines can reach. */
export const everyInterface: readonly string[] = ['/ip4/0.0.0.0/tcp/0']
/** A free TCP port that only this machine can reach. */
export const loopbackOnly: readonly string[] = ['/ip4/127.0.0.1/tcp/0']

/** Returns the options with their addresses in one spelling. @throws PEER_BAD_ADDRESS */
export function withUsableAddresses<Options extends Record<'listen' | 'announce', readonly string[]>>(
  options: Options,
  warn: (warning: CodedError) => void,
): Options {
  const listen = readListenAddresses(options.listen)
  const announce = readAnnounceAddresses(options.announce)
  for (const warning of [...listen.warnings, ...announce.warnings]) warn(warning)
  return { ...options, listen: listen.addresses, announce: announce.addresses }
}

/** Returns the multiaddr for a text such as `example.org:4001` or `wss://[::1]:443`. */
export function multiaddrOfEndpoint(text: string): string | undefined {
  const [, scheme, ip6, name, port] = /^(?:(\w+):\/\/)?(?:\[(.+)\]|([\w.-]+)):(\d{1,5})\/?$/.exec(text) ?? []
  const host = ip6 ?? name
  if (host === undefined) return undefined
  const protocol = isIP(host) === 0 ? 'dns' : `ip${isIP(host)}`
  const webSocket = scheme === 'wss' ? '/tls/ws' : scheme === 'ws' ? '/ws' : ''
  return `/${protocol}/${host}/tcp/${port}${webSocket}`
}

const isUsable = ({ reason }: Checked) => reason === undefined

function badAddress(use: AddressUse, { address, reason = '' }: Checked, isLeftOut = false): CodedError {
  return peerError({ code: 'PEER_BAD_ADDRESS', address: printable(address), reason, use, isLeftOut })
}

function usableAmong(use: AddressUse, checked: readonly Checked[]): GivenAddresses {
  const addresses = [...new Set(checked.filter(isUsable).map(({ address }) => address))]
  const unusable = checked.filter((one) => !isUsable(one))
  if (addresses.length === 0 && unusable[0] !== undefined) throw badAddress(use, unusable[0])
  return { addresses, warnings: unusable.map((one) => badAddress(use, one, true)) }
}

/** Returns the address to use, or the reason why there is none. */
type Conversion = (address: Multiaddr) => Multiaddr | string

function checkMultiaddrs(use: AddressUse, texts: readonly string[], convert: Conversion): Checked[] {
  return texts.flatMap(splitWords).map((word) => {
    const checked = check(word, convert)
    if (!isMultiaddr(word)) throw badAddress(use, checked)
    return checked
  })
}

function check(word: string, convert: Conversion): Checked {
  if (word === '') return { address: word, reason: 'it is empty' }
  if (!isMultiaddr(word)) return { address: word, reason: whyNoMultiaddr(word) }
  const result = convert(withOneSpelling(multiaddr(word)))
  return typeof result === 'string' ? { address: word, reason: result } : { address: `${result}` }
}

function whyNoMultiaddr(word: string): string {
  if (/^http:\/\/(?:127\.0\.0\.1|localhost):\d+\/./.test(word))
    return 'it is a web page, such as the dashboard. Use the multiaddr that the founder prints in its line join'
  if (word.startsWith('medoid:')) return 'the invitation is incomplete'
  if (/\/(?:p2p|ipfs)\/?$/.test(word)) return 'its peer id is missing'
  const meant = multiaddrOfEndpoint(word)
  if (meant !== undefined) return `it is not a multiaddr. Write this host and port as ${printable(meant)}`
  const [, port = ''] = /\/tcp\/([^/]*)/.exec(word) ?? []
  if (port !== '' && !isMultiaddr(`/tcp/${port}`)) return 'its port is not a plain number up to 65535'
  return 'it is not a multiaddr'
}

/** The parser has already unified `/ipfs`, the digits of `/ip6` and a trailing slash. */
function withOneSpelling(address: Multiaddr): Multiaddr {
  const { host } = endpointOf(address)
  const components = address.getComponents().flatMap((component): Component[] => {
    const { code, name, value = '' } = component
    // TLS names the host anyway.
    if (name === 'sni' && value === host) return []
    return [name === 'p2p' ? { code, name, value: inBase58(value) } : component]
  })
  return multiaddr(components)
}

/** A peer id may also be written as a CID. A malformed one stays as it is. */
function inBase58(id: string): string {
  try {
    // The binary form of a multiaddr holds only the multihash, whichever base the CID has.
    const [{ value = id } = {}] = multiaddr(multiaddr(`/p2p/${id}`).bytes).getComponents()
    return peerIdFromString(value).toString()
  } catch {
    return id
  }
}

/** Parts that libp2p allows in the address of a TCP socket or a WebSocket, but medoid does not. */
const unsupportedParts: Readonly<Record<string, string>> = {
  'http-path': 'medoid does not support /http-path. Serve the WebSocket at the root path',
  sni: 'its /sni name differs from its host. Use that name as the host, after /dns',
  'p2p-circuit': "it has /p2p-circuit, but medoid chooses relays itself. Use a member's direct address",
}

function whyNoTransport(address: Multiaddr): string {
  const [reason] = address.getComponents().flatMap(({ name }) => unsupportedParts[name] ?? [])
  return (
    reason ??
    'it names neither TCP nor a WebSocket at an IP address or a DNS name, and medoid has no other transport'
  )
}

function whyNotDialable(address: Multiaddr): string | undefined {
  if (transportFor(address) === undefined) return whyNoTransport(address)
  if (endpointOf(address).port === 0)
    return 'nobody can dial port 0, which only tells --listen to choose a free port'
  const { name, value = '' } = address.getComponents().at(-1) ?? {}
  return name === 'p2p' && !isPeerId(value) ? whyNoPeerId(value) : undefined
}

const peerIdLength = 52

function whyNoPeerId(id: string): string {
  if (id.length < peerIdLength && '12D3KooW'.startsWith(id.slice(0, 8)))
    return `its peer id is cut off, with ${id.length} of ${peerIdLength} characters. Copy the whole address again`
  return `its peer id is malformed: a member's id has ${peerIdLength} characters, and begins with 12D3KooW. Copy the address again`
}

const hasPeerId = (address: Multiaddr) => address.getComponents().at(-1)?.name === 'p2p'

function toDial(address: Multiaddr, peer: PeerId | undefined): Multiaddr | string {
  const reason = whyNotDialable(address)
  if (reason !== undefined || hasPeerId(address)) return reason ?? address
  return peer === undefined ? 'it does not end in /p2p/<peer id>' : address.encapsulate(`/p2p/${peer}`)
}

function toAnnounce(address: Multiaddr): Multiaddr | string {
  const { host } = endpointOf(address)
  if (host === '0.0.0.0' || host === '::') return `${host} only tells --listen to use every interface`
  return whyNotDialable(address) ?? address
}

/** libp2p can also listen on a local socket, and on an IPv6 address with a zone. It ignores a peer id. */
function toListenOn(address: Multiaddr): Multiaddr | string {
  const components = address.getComponents()
  const bare = multiaddr(hasPeerId(address) ? components.slice(0, -1) : components)
  const isSupported =
    transportFor(bare) !== undefined || /^\/unix\/|^\/ip6zone\/.*\/tcp\/\d+$/.test(`${bare}`)
  return isSupported ? bare : whyNoTransport(address)
}
