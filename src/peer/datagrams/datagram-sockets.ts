/**
 * UDP sockets for datagrams. They use the address and port number of the TCP listener, so an operator has to open only
 * one port number in the firewall.
 *
 * Several sockets share the port, and the operating system sorts the datagrams by their source address:
 * - Each member has its own socket. So a flood from somebody else cannot crowd out the member's datagrams.
 * - A shared socket receives all other datagrams.
 * - A member may send from another address than it announced, for example through a router that changes the port. After
 *   its first valid datagram from there, the member gets a second socket for that address.
 *
 * A peer uses UDP only if the protocol sends lossy messages. It uses the address of TCP, and also its port number
 * unless `--listen` has port 0. It answers nothing, so nobody can use it to send traffic to others. A flood closes the
 * shared socket and the flooder's own for a second, but not those of other members.
 */
import { createSocket, type RemoteInfo, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { isIPv6 } from 'node:net'
import { isDeepStrictEqual } from 'node:util'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { UdpPorts } from '../../gossip/datagram.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { LeakyBucket } from '../base/leaky-bucket.ts'
import { systemClock } from '../base/system.ts'
import type { SocketMeter } from '../base/traffic.ts'
import { listenFailure } from '../host/listen-failure.ts'
import {
  datagramBufferBytes,
  datagramPauseMs,
  maxDatagramBacklogBytes,
  minDatagramCostBytes,
  uselessDatagramAllowance,
} from '../limits/datagrams.ts'

export type Family = keyof UdpPorts

export interface UdpEndpoint {
  readonly family: Family
  /** An IP address, not a host name. */
  readonly address: string
  readonly port: number
}

type EndpointAddress = Omit<UdpEndpoint, 'port'>

export interface DatagramSocketsOptions {
  /** The multiaddrs that the host listens on. */
  readonly listen: readonly string[]
  readonly meter: SocketMeter
  /** Called with every datagram that arrives. Returns the sender if the datagram contained a new, valid message. */
  readonly onDatagram: (bytes: Uint8Array) => PeerId | undefined
  /** Called when the operating system could not send a datagram. */
  readonly onUnsent: () => void
}

/** Opens the UDP sockets that receive from any sender. Rejects with PEER_CANNOT_LISTEN. */
export async function openDatagramSockets(options: DatagramSocketsOptions): Promise<DatagramSockets> {
  const endpoints = await Promise.all(endpointsToBind(options.listen).map(withFreePort))
  return new DatagramSockets(endpoints, options)
}

export class DatagramSockets {
  readonly ports: UdpPorts
  readonly #local: ReadonlyMap<Family, UdpEndpoint>
  readonly #options: DatagramSocketsOptions
  readonly #shared: readonly ThrottledSocket[]
  readonly #members = new Map<PeerId, ThrottledSocket>()
  /**
   * An extra UDP socket for each member that sends from an unannounced address, as happens behind a NAT. The socket
   * receives only from that address, so floods from elsewhere cannot delay the member's datagrams.
   */
  readonly #secondSockets = new Map<PeerId, ThrottledSocket>()
  #isClosed = false

  constructor(endpoints: readonly UdpEndpoint[], options: DatagramSocketsOptions) {
    this.#local = new Map(endpoints.map((local) => [local.family, local]))
    this.#options = options
    this.ports = { ip4: this.#local.get('ip4')?.port ?? 0, ip6: this.#local.get('ip6')?.port ?? 0 }
    this.#shared = endpoints.map((local) => {
      const socket = new ThrottledSocket(options, (peer, { address, port }) =>
        this.#connect(this.#secondSockets, peer, { family: local.family, address, port }),
      )
      socket.setRoute({ local })
      return socket
    })
  }

  /** Connects the socket for `peer` to `remote`. If `remote` is undefined, closes the socket. */
  setEndpoint(peer: PeerId, remote: UdpEndpoint | undefined): void {
    this.#connect(this.#members, peer, remote)
  }

  #connect(sockets: Map<PeerId, ThrottledSocket>, peer: PeerId, remote: UdpEndpoint | undefined): void {
    if (this.#isClosed) return
    // A forged datagram can come from port 0, to which no socket can connect.
    const local = remote && remote.port !== 0 ? this.#local.get(remote.family) : undefined
    const socket = sockets.get(peer) ?? new ThrottledSocket(this.#options)
    sockets.set(peer, socket)
    socket.setRoute(local && remote && { local, remote })
  }

  /** Whether the socket for `peer` is open. */
  reaches(peer: PeerId): boolean {
    return this.#members.get(peer)?.connected !== undefined
  }

  /** Whether sending to `peer` must wait, because the socket is paused or has too many unsent bytes. */
  isBusy(peer: PeerId): boolean {
    const socket = this.#members.get(peer)
    return socket?.isPaused === true || (socket?.connected?.getSendQueueSize() ?? 0) > maxDatagramBacklogBytes
  }

  send(peer: PeerId, bytes: Uint8Array): void {
    const { meter, onUnsent } = this.#options
    const socket = this.#members.get(peer)?.connected
    if (socket === undefined) onUnsent()
    else socket.send(bytes, (error) => (error === null ? meter.datagramOut(bytes.byteLength) : onUnsent()))
  }

  close(): void {
    this.#isClosed = true
    for (const socket of [...this.#shared, ...this.#members.values(), ...this.#secondSockets.values()])
      socket.setRoute(undefined)
  }
}

interface Route {
  readonly local: UdpEndpoint
  /** The only sender that the socket receives from. Undefined if the socket receives from anybody. */
  readonly remote?: UdpEndpoint
}

/**
 * A UDP socket that resists floods. It counts useless datagrams, which are invalid, repeated or out of date. If they
 * exceed a rate limit, the socket closes, and reopens a second later.
 */
class ThrottledSocket {
  /** The socket, while it is open and connected to a member. */
  connected: Socket | undefined
  isPaused = false
  readonly #onValid: (peer: PeerId, source: RemoteInfo) => void
  readonly #options: DatagramSocketsOptions
  readonly #useless = new LeakyBucket()
  #route: Route | undefined
  #socket: Socket | undefined

  /** @param onValid called with the sender and the source address of each new, valid datagram */
  constructor(options: DatagramSocketsOptions, onValid = (_peer: PeerId, _source: RemoteInfo) => {}) {
    this.#options = options
    this.#onValid = onValid
  }

  /** Opens the socket for `route`. If `route` is undefined, closes the socket. */
  setRoute(route: Route | undefined): void {
    if (isDeepStrictEqual(route, this.#route)) return
    this.#route = route
    this.#close()
    this.#open()
  }

  #open(): void {
    if (this.#route === undefined || this.isPaused) return
    const { local, remote } = this.#route
    const socket = newSocket(local.family, { reuseAddr: true })
    this.#socket = socket
    socket.on('message', (bytes, source) => this.#receive(bytes, source))
    socket.on('error', ({ syscall }: NodeJS.ErrnoException) => {
      // Other errors concern one datagram, and the socket continues to work.
      if (socket === this.#socket && (syscall === 'bind' || syscall === 'connect')) this.#pause()
    })
    socket.once('connect', () => {
      if (socket === this.#socket) this.connected = socket
    })
    socket.bind({ address: local.address, port: local.port, exclusive: true }, () => {
      if (remote !== undefined) socket.connect(remote.port, remote.address)
      try {
        socket.setRecvBufferSize(datagramBufferBytes)
      } catch {
        // Linux reduces a size that is too large. Other systems refuse it and keep their default size.
      }
    })
  }

  #receive(bytes: Uint8Array, source: RemoteInfo): void {
    this.#options.meter.datagramIn(bytes.byteLength)
    const sender = this.#options.onDatagram(bytes)
    const cost = Math.max(minDatagramCostBytes, bytes.byteLength)
    if (sender !== undefined) this.#onValid(sender, source)
    else if (!this.#useless.take(cost, uselessDatagramAllowance, systemClock.now())) this.#pause()
  }

  #pause(): void {
    this.#close()
    this.isPaused = true
    setTimeout(() => {
      this.isPaused = false
      this.#open()
    }, datagramPauseMs).unref()
  }

  #close(): void {
    this.#socket?.close()
    this.#socket = undefined
    this.connected = undefined
  }
}

/**
 * Checks that no other program uses the port of `endpoint`. Returns the endpoint, with a free port in place of port 0.
 * Rejects with PEER_CANNOT_LISTEN.
 */
async function withFreePort(endpoint: UdpEndpoint): Promise<UdpEndpoint> {
  const { family, address, port } = endpoint
  // A socket with `reuseAddr` could share the port with another daemon, and report no error.
  const probe = newSocket(family, { reuseAddr: false })
  try {
    const listening = once(probe, 'listening')
    probe.bind({ address, port, exclusive: true })
    await listening
    return { ...endpoint, port: probe.address().port }
  } catch (cause) {
    throw listenFailure([`/${family}/${address}/udp/${port}`], cause)
  } finally {
    probe.close()
  }
}

function newSocket(family: Family, { reuseAddr }: { readonly reuseAddr: boolean }): Socket {
  return createSocket({
    type: family === 'ip4' ? 'udp4' : 'udp6',
    reuseAddr,
    // IPv4 has its own sockets, as it has its own TCP listeners.
    ipv6Only: family === 'ip6',
    // All addresses are IP addresses. Without a look-up, a socket binds and connects at once.
    lookup: (hostname, _, callback) => callback(null, hostname, family === 'ip4' ? 4 : 6),
  })
}

/**
 * Returns where to bind UDP sockets, given the multiaddrs in `listen`: at most one endpoint for IPv4 and one for IPv6.
 * Several addresses of one IP version become the wildcard address, `0.0.0.0` or `::`.
 */
export function endpointsToBind(listen: readonly string[]): readonly UdpEndpoint[] {
  const endpoints = listen.flatMap((text) => {
    const address = multiaddr(text)
    const ipAddress = ipAddressIn(address)
    return ipAddress === undefined ? [] : [{ ...ipAddress, port: Number(componentOf(address, 'tcp') ?? 0) }]
  })
  return [...new Set(endpoints.map(({ family }) => family))].map((family) => {
    const ofFamily = endpoints.filter((endpoint) => endpoint.family === family)
    const [first = '', ...others] = new Set(ofFamily.map(({ address }) => address))
    const any = family === 'ip4' ? '0.0.0.0' : '::'
    return { family, address: others.length === 0 ? first : any, port: ofFamily[0]?.port ?? 0 }
  })
}

/**
 * Returns the IP address and UDP port at which a connected member receives datagrams. Returns undefined if either side
 * has no UDP port for that IP version.
 *
 * @param ip the member's IP address on the TCP connection
 * @param ports the member's UDP ports
 * @param own this peer's UDP ports
 */
export function endpointAt(ip: string, ports: UdpPorts, own: UdpPorts): UdpEndpoint | undefined {
  // A socket that listens on both IP versions reports an IPv4 address as ::ffff:192.0.2.5.
  const address = ip.replace(/^::ffff:(?=\d+\.)/i, '')
  const family = isIPv6(address) ? 'ip6' : 'ip4'
  return ports[family] === 0 || own[family] === 0 ? undefined : { family, address, port: ports[family] }
}

function ipAddressIn(address: Multiaddr): EndpointAddress | undefined {
  const ip4 = componentOf(address, 'ip4')
  if (ip4 !== undefined) return { family: 'ip4', address: ip4 }
  const ip6 = componentOf(address, 'ip6')
  const zone = componentOf(address, 'ip6zone')
  if (ip6 === undefined) return undefined
  return { family: 'ip6', address: zone === undefined ? ip6 : `${ip6}%${zone}` }
}

function componentOf(address: Multiaddr, name: string): string | undefined {
  return address.getComponents().find((component) => component.name === name)?.value
}
