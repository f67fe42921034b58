/** The WebSocket transport for libp2p. Its code loads when this peer first listens on or dials such an address. */
import { type ComponentLogger, type Transport, transportSymbol } from '@libp2p/interface'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { transportFor } from './addresses.ts'
import type { WebSocketListenerOptions } from './websocket-listener.ts'

const webSocketsAmong = (addresses: Multiaddr[]) =>
  addresses.filter((address) => transportFor(address) === 'websocket')

/**
 * Returns a factory for libp2p's WebSocket transport.
 *
 * @param listen the addresses on which this peer listens. Without a WebSocket address, the transport can only dial
 */
export async function webSockets(
  listen: readonly string[],
  options: Pick<WebSocketListenerOptions, 'certificate' | 'blockList'>,
) {
  const listens = webSocketsAmong(listen.map((address) => multiaddr(address))).length > 0
  const listening = listens ? await import('./websocket-listener.ts') : undefined
  return ({ logger }: { readonly logger: ComponentLogger }): Transport => {
    const log = logger.forComponent('medoid:websocket')
    return {
      [transportSymbol]: true,
      [Symbol.toStringTag]: 'medoid/websocket',
      listenFilter: webSocketsAmong,
      dialFilter: webSocketsAmong,
      dial: async (address, options) => (await import('./websocket.ts')).dialWebSocket(address, options, log),
      createListener({ upgrader }) {
        if (listening === undefined) throw new Error('the host was created without a WebSocket address')
        return new listening.WebSocketListener({ ...options, upgrader, log })
      },
    }
  }
}
