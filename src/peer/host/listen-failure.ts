/** Explains why this peer cannot listen on an address. */
import type { Libp2p } from '@libp2p/interface'
import { type CodedError, reasonOf } from '../../util/coded-error.ts'
import { componentsOf } from '../base/internals.ts'
import { peerError } from '../errors.ts'

interface Explanation {
  readonly reason: string
  readonly remedy?: string
}

const unknownName: Explanation = {
  reason: 'the name cannot be resolved',
  remedy: 'Pass an IP address to --listen, and the name to --announce',
}

/** By the error codes of the operating system. */
const explanations: Readonly<Record<string, Explanation>> = {
  EADDRINUSE: {
    reason: 'the port is already in use',
    remedy: 'Choose another port with --listen, or stop the program that uses it',
  },
  EADDRNOTAVAIL: {
    reason: 'this machine does not have that address',
    remedy: "Pass one of its own addresses or 0.0.0.0 to --listen, and a router's address to --announce",
  },
  EACCES: {
    reason: 'this user may not open that port',
    remedy: 'Choose a port from 1024 on with --listen',
  },
  EAFNOSUPPORT: {
    reason: 'this machine lacks that version of IP',
    remedy: 'Choose another address with --listen',
  },
  ENOTFOUND: unknownName,
  EAI_AGAIN: unknownName,
}

/** Returns PEER_CANNOT_LISTEN for the first address that has failed. */
export function listenFailure(listen: readonly string[], cause: unknown): CodedError {
  const message = reasonOf(cause)
  // libp2p keeps the errors only as text: an indented line for each address, and then its stack trace.
  const [, addresses = listen.join(', '), line = message.split('\n', 1)[0] ?? ''] =
    /^ {2}(\/\S*): (?:\w*Error: )?(.*)$/m.exec(message) ?? []
  const [code = ''] = /\bE[A-Z_]{4,}\b/.exec(line) ?? []
  const explanation = explanations[code] ?? { reason: line }
  return peerError({ code: 'PEER_CANNOT_LISTEN', addresses, ...explanation }, { cause })
}

/** libp2p starts in silence if all IPv6 addresses fail and all IPv4 addresses work. Returns a warning in that case. */
export function missingIpv6Warning(node: Libp2p, listen: readonly string[]): CodedError | undefined {
  const isIpv6 = (address: unknown) => `${address}`.startsWith('/ip6/')
  const wanted = listen.filter(isIpv6)
  if (wanted.length === 0 || componentsOf(node).transportManager.getAddrs().some(isIpv6)) return undefined
  return peerError({
    code: 'PEER_CANNOT_LISTEN',
    addresses: wanted.join(', '),
    reason: 'the port is in use, or this machine lacks that address',
    remedy: 'This member listens only on IPv4',
  })
}
