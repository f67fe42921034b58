/**
 * Accepts WebSockets, with or without TLS. Each socket goes to libp2p as soon as TCP connects, so the limits on pending
 * handshakes also cover the TLS and HTTP handshakes.
 */
import { once } from 'node:events'
import { createServer as createHttpServer } from 'node:http'
import { type BlockList, createServer, type Server, type Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls'
import {
  type Listener,
  type ListenerEvents,
  type Logger,
  TypedEventEmitter,
  type Upgrader,
} from '@libp2p/interface'
import { getThinWaistAddresses } from '@libp2p/utils'
import type { Multiaddr } from '@multiformats/multiaddr'
import { WebSocketServer } from 'ws'
import { endpointOf, tcpAddress, usesTls } from './addresses.ts'
import { type Certificate, selfSignedCertificate } from './certificate.ts'
import { WebSocketConnection, webSocketOptions } from './websocket.ts'

export interface WebSocketListenerOptions {
  readonly upgrader: Upgrader
  /** The TLS certificate. If undefined, the listener uses a self-signed certificate. */
  readonly certificate: Certificate | undefined
  readonly blockList: BlockList
  readonly log: Logger
}

export class WebSocketListener extends TypedEventEmitter<ListenerEvents> implements Listener {
  readonly #options: WebSocketListenerOptions
  readonly #server: Server
  readonly #http = createHttpServer(({ socket }) => socket.destroy())
  readonly #connections = new Map<Duplex, WebSocketConnection>()
  #address: Multiaddr | undefined
  #secureContext: SecureContext | undefined

  constructor(options: WebSocketListenerOptions) {
    super()
    this.#options = options
    const { blockList } = options
    this.#server = createServer({ noDelay: true, keepAlive: true, blockList }, (socket) =>
      this.#accept(socket),
    )
    const webSockets = new WebSocketServer({ ...webSocketOptions, noServer: true, clientTracking: false })
    this.#http.on('upgrade', (request, socket, head) =>
      webSockets.handleUpgrade(request, socket, head, (opened) =>
        this.#connections.get(socket)?.attach(opened),
      ),
    )
    // `accept` fails when the process has no file descriptor left. The server goes on listening.
    this.#server.on('error', (error) => options.log.error('%e', error))
  }

  async listen(address: Multiaddr): Promise<void> {
    this.#address = address
    if (usesTls(address))
      this.#secureContext = createSecureContext(this.#options.certificate ?? selfSignedCertificate())
    const { host, port } = endpointOf(address)
    await once(this.#server.listen({ host, port, ipv6Only: host.includes(':') }), 'listening')
    this.safeDispatchEvent('listening')
  }

  getAddrs(): Multiaddr[] {
    const bound = this.#server.address()
    if (bound === null || typeof bound === 'string') return []
    return getThinWaistAddresses(this.#address, bound.port).map((address) =>
      address.encapsulate(this.#suffix),
    )
  }

  /** Does nothing, but libp2p requires this method. Announced WebSocket addresses need no update at run time. */
  updateAnnounceAddrs(): void {}

  async close(): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve))
    for (const socket of this.#connections.keys()) socket.destroy()
    await closed
    this.safeDispatchEvent('close')
  }

  get #suffix(): string {
    return this.#secureContext === undefined ? '/ws' : '/tls/ws'
  }

  #accept(plain: Socket): void {
    const { remoteAddress, remotePort } = plain
    if (remoteAddress === undefined || remotePort === undefined) return void plain.destroy()
    const { upgrader, log } = this.#options
    const secureContext = this.#secureContext
    const socket =
      secureContext === undefined ? plain : new TLSSocket(plain, { isServer: true, secureContext })
    if (socket instanceof TLSSocket) socket.disableRenegotiation()
    const remoteAddr = tcpAddress(remoteAddress, remotePort).encapsulate(this.#suffix)
    const connection = new WebSocketConnection({ socket, remoteAddr, direction: 'inbound', log })
    const closed = new AbortController()
    this.#connections.set(socket, connection)
    socket.on('close', () => {
      this.#connections.delete(socket)
      closed.abort()
    })
    upgrader.upgradeInbound(connection, { signal: closed.signal }).catch((error) => connection.abort(error))
    this.#http.emit('connection', socket)
  }
}
