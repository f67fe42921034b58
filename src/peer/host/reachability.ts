/** Tells which members accept connections, and which ones depend on a relay. */
import type { Connection } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import type { PeerId } from '../../messaging/mesh.ts'
import { reachOf } from '../network/address-scope.ts'
import { endpointOf, relayOf } from '../network/addresses.ts'
import { isPunched } from '../network/hole-punch.ts'
import { neighboursOf } from '../network/relay-choice.ts'
import type { Host } from './host.ts'

/**
 * This peer's connection to a member:
 * - `relayed`: through another member;
 * - `dialled-in`: the member has dialled this peer, and probably accepts no connections itself;
 * - `direct`: any other connection;
 * - `none`.
 */
export type Attachment = 'relayed' | 'dialled-in' | 'direct' | 'none'

export class Reachability {
  readonly #host: Host
  readonly #members: ReadonlySet<PeerId>
  #reachable: readonly PeerId[] | undefined

  constructor(host: Host, members: readonly PeerId[], signal: AbortSignal) {
    this.#host = host
    this.#members = new Set(members)
    const forget = () => {
      this.#reachable = undefined
    }
    for (const event of ['connection:open', 'connection:close', 'peer:identify'] as const)
      host.node.addEventListener(event, forget, { signal })
  }

  /** The directly connected members that accept connections. */
  get reachable(): readonly PeerId[] {
    this.#reachable ??= neighboursOf(
      this.#host.node,
      (peer) => this.#members.has(peer),
      (connection) => this.#mayAccept(connection),
    ).reachable
    return this.#reachable
  }

  attachmentOf(peer: PeerId): Attachment {
    const connection = this.#host.links.connection(peer)
    if (connection === undefined) return 'none'
    if (relayOf(connection) !== undefined) return 'relayed'
    return isPunched(connection) || this.reachable.includes(peer) ? 'direct' : 'dialled-in'
  }

  /** A member behind NAT names only private addresses, and its connection comes from none of them. */
  #mayAccept({ remotePeer, remoteAddr }: Connection): boolean {
    const { links } = this.#host
    const peer: PeerId = remotePeer.toString()
    const isOpen = ({ address, range }: ReturnType<typeof reachOf>[number]) =>
      range === 'internet' || endpointOf(multiaddr(address)).host === endpointOf(remoteAddr).host
    return !links.hasNamedAddresses(peer) || reachOf(links.addressesOf(peer), {}).some(isOpen)
  }
}
