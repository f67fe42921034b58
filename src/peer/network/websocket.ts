/**
 * A libp2p connection over a WebSocket. TLS serves only to get the connection through firewalls, so certificates are
 * not verified. Noise runs inside TLS: it authenticates the peer, and keeps the traffic secret even from a firewall
 * that intercepts TLS.
 */
import { once } from 'node:events'
import { Agent } from 'node:https'
import { isIPv6, type Socket } from 'node:net'
import type { AbortOptions, Connection, DialTransportOptions, Logger } from '@libp2p/interface'
import { AbstractMultiaddrConnection, type SendResult } from '@libp2p/utils'
import type { Multiaddr } from '@multiformats/multiaddr'
import type { Uint8ArrayList } from 'uint8arraylist'
import { WebSocket } from 'ws'
import { maxWebSocketMessageBytes, webSocketOverheadBytes } from '../limits/network.ts'
import { endpointOf, isInBlockList, lookupDialable, loopback, usesTls } from './addresses.ts'
import { abortOnError } from './control-messages.ts'
import { findProxyProblem } from './proxy.ts'

/**
 * WebSocket options for both client and server. Compression is off, because the traffic is encrypted and would not
 * shrink.
 */
export const webSocketOptions = { maxPayload: maxWebSocketMessageBytes, perMessageDeflate: false } as const

export interface WebSocketConnectionOptions {
  readonly socket: Socket
  readonly remoteAddr: Multiaddr
  readonly direction: Connection['direction']
  readonly log: Logger
}

/**
 * A libp2p connection over a WebSocket. An incoming connection is created as soon as TCP connects, so that it counts
 * towards the limits on pending connections during its TLS and HTTP handshakes.
 */
export class WebSocketConnection extends AbstractMultiaddrConnection {
  /** The underlying socket. The field must keep this name, because `socketOf` looks it up by reflection. */
  readonly socket: Socket
  #webSocket: WebSocket | undefined

  constructor({ socket, ...options }: WebSocketConnectionOptions) {
    super({ ...options, maxMessageSize: maxWebSocketMessageBytes })
    this.socket = socket
    socket.on('error', (error) => this.abort(error))
    socket.on('close', () => this.onTransportClosed())
  }

  /** Starts to use `webSocket`, which runs on this connection's socket. */
  attach(webSocket: WebSocket): void {
    this.#webSocket = webSocket
    // The connection guard sees only messages. So this class limits the other bytes: pings, and empty frames.
    let overhead = 0
    this.socket.on('data', ({ byteLength }: Buffer) => {
      overhead += byteLength
      if (overhead > maxWebSocketMessageBytes + webSocketOverheadBytes)
        this.abort(new Error('too many WebSocket frames without data'))
    })
    webSocket.on('message', (data: Buffer) => {
      overhead = Math.max(-maxWebSocketMessageBytes, overhead - 2 * data.byteLength)
      this.onData(data)
    })
    webSocket.on('error', (error) => this.abort(error))
    this.socket.on('drain', () => this.safeDispatchEvent('drain'))
    this.safeDispatchEvent('drain')
  }

  sendData(data: Uint8ArrayList): SendResult {
    if (this.#webSocket === undefined) return { sentBytes: 0, canSendMore: false }
    this.#webSocket.send(data.subarray())
    return { sentBytes: data.byteLength, canSendMore: !this.socket.writableNeedDrain }
  }

  async sendClose(options?: AbortOptions): Promise<void> {
    if (this.socket.destroyed) return
    this.#webSocket?.close()
    this.socket.destroySoon()
    await once(this.socket, 'close', { signal: options?.signal })
  }

  sendReset(): void {
    this.socket.destroy()
  }

  sendPause(): void {
    this.#webSocket?.pause()
  }

  sendResume(): void {
    this.#webSocket?.resume()
  }
}

/** The socket to an HTTPS proxy is closed if the proxy does not answer within this time. */
const proxyTimeoutMs = 15_000

/** Dials a WebSocket. With TLS, it goes through the proxy that `HTTPS_PROXY` and `NO_PROXY` select. */
export async function dialWebSocket(
  remoteAddr: Multiaddr,
  options: DialTransportOptions,
  log: Logger,
): Promise<Connection> {
  const { signal, upgrader } = options
  signal.throwIfAborted()
  const { host, port } = endpointOf(remoteAddr)
  const url = `${usesTls(remoteAddr) ? 'wss' : 'ws'}://${isIPv6(host) ? `[${host}]` : host}:${port}/`
  const mayUseProxy = usesTls(remoteAddr) && !isInBlockList(loopback, host)
  const problem = mayUseProxy ? findProxyProblem() : undefined
  if (problem?.isIgnored === false) throw problem.error
  const agent = mayUseProxy ? new Agent({ proxyEnv: process.env, timeout: proxyTimeoutMs }) : undefined
  const webSocket = new WebSocket(url, {
    ...webSocketOptions,
    agent,
    lookup: lookupDialable,
    rejectUnauthorized: false,
  })
  const terminate = () => webSocket.terminate()
  signal.addEventListener('abort', terminate)
  return new Promise<Connection>((resolve, reject) => {
    webSocket.on('error', reject)
    webSocket.once('upgrade', ({ socket }) =>
      webSocket.once('open', () => {
        const connection = new WebSocketConnection({ socket, remoteAddr, direction: 'outbound', log })
        connection.attach(webSocket)
        resolve(abortOnError(connection, () => upgrader.upgradeOutbound(connection, options)))
      }),
    )
  }).finally(() => signal.removeEventListener('abort', terminate))
}
