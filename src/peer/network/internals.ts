/**
 * Gives medoid's network code access to private fields of libp2p. The versions of libp2p and yamux are pinned, and the
 * tests of this folder fail if one of these fields moves.
 */
import type {
  ComponentLogger,
  Connection,
  Libp2p,
  MultiaddrConnection,
  Stream,
  Upgrader,
} from '@libp2p/interface'
import type { AddressManager, TransportManager } from '@libp2p/interface-internal'

/** The components that libp2p passes to its services. */
export interface Components {
  readonly upgrader: Upgrader
  readonly transportManager: TransportManager
  readonly addressManager: AddressManager
  readonly logger: ComponentLogger
}

export function componentsOf(node: Libp2p): Components {
  return Reflect.get(node, 'components')
}

interface Yamux {
  ping(): Promise<number>
}

const yamuxOf = (connection: Connection): Yamux => Reflect.get(connection, 'muxer')

/** Returns the raw transport that carries `connection`: a TCP socket, a WebSocket or a relay circuit. */
export function transportOf(connection: Connection): MultiaddrConnection {
  return Reflect.get(connection, 'maConn')
}

/** Sends a yamux ping, which needs no stream. Resolves when the answer arrives; there is no timeout. */
export async function ping(connection: Connection): Promise<void> {
  await yamuxOf(connection).ping()
}

/** Limits how many bytes the other side may still send after this peer has paused `stream`. */
export function limitWindow(stream: Stream, maxBytes: number): void {
  Reflect.set(stream, 'maxStreamWindowSize', maxBytes)
}

/**
 * Passes each piece of data that arrives on `connection` to `accept` before libp2p sees it, until `accept` returns
 * `done`. If `accept` returns `refused`, the data are dropped.
 */
export function inspectFirstBytes(
  connection: MultiaddrConnection,
  accept: (piece: Uint8Array) => 'more' | 'done' | 'refused',
): void {
  const onData: (data: Uint8Array | Iterable<Uint8Array>) => void = Reflect.get(connection, 'onData')
  const inspect: typeof onData = (data) => {
    for (const piece of data instanceof Uint8Array ? [data] : data) {
      const verdict = accept(piece)
      if (verdict === 'refused') return
      if (verdict === 'done') Reflect.set(connection, 'onData', onData)
    }
    onData.call(connection, data)
  }
  Reflect.set(connection, 'onData', inspect)
}
