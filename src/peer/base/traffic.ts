/** Measures this peer's traffic: the bytes on its sockets, and the time that transfers take. */
import type { Socket } from 'node:net'
import type { MultiaddrConnection } from '@libp2p/interface'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { socketOf } from './internals.ts'

export interface ByteCounts {
  readonly bytesIn: number
  readonly bytesOut: number
}

/** Counts the bytes on all sockets of one host, including handshakes, framing and datagrams. */
export class SocketMeter {
  readonly #openSockets = new Set<Socket>()
  /** The bytes received through datagrams and now-closed sockets. Open sockets keep their own counts. */
  #bytesIn = 0
  /**
   * The bytes sent as datagrams, plus the bytes sent over sockets that have closed. Open sockets keep their own counts.
   */
  #bytesOut = 0
  /** Maps each open socket to its remote peer, so that bytes can be counted per peer. Set after the handshake. */
  readonly #peers = new Map<Socket, PeerId>()
  /** For each member, the bytes transferred over sockets that have since closed. */
  readonly #closedOfMembers = new Map<PeerId, ByteCounts>()

  /** Starts to count the bytes of a connection. */
  watch(connection: MultiaddrConnection): void {
    const socket = socketOf(connection)
    if (socket === undefined || this.#openSockets.has(socket)) return
    this.#openSockets.add(socket)
    socket.once('close', () => {
      this.#openSockets.delete(socket)
      this.#bytesIn += socket.bytesRead
      this.#bytesOut += socket.bytesWritten
    })
  }

  /**
   * Attributes a connection's bytes to `peer` in `bytesByPeer`. A stranger's bytes are listed there only until the
   * connection closes.
   */
  attribute(connection: MultiaddrConnection, peer: PeerId, isMember: () => boolean): void {
    const socket = socketOf(connection)
    if (socket === undefined || socket.destroyed) return
    this.#peers.set(socket, peer)
    socket.once('close', () => {
      this.#peers.delete(socket)
      if (isMember()) addBytes(this.#closedOfMembers, peer, socket)
    })
  }

  /** Returns the number of bytes sent to and received from each peer, excluding datagrams. */
  bytesByPeer(): ReadonlyMap<PeerId, ByteCounts> {
    const bytes = new Map(this.#closedOfMembers)
    for (const [socket, peer] of this.#peers) addBytes(bytes, peer, socket)
    return bytes
  }

  datagramIn(byteLength: number): void {
    this.#bytesIn += byteLength
  }

  datagramOut(byteLength: number): void {
    this.#bytesOut += byteLength
  }

  bytes(): ByteCounts {
    let bytesIn = this.#bytesIn
    let bytesOut = this.#bytesOut
    for (const socket of this.#openSockets) {
      bytesIn += socket.bytesRead
      bytesOut += socket.bytesWritten
    }
    return { bytesIn, bytesOut }
  }
}

function addBytes(bytes: Map<PeerId, ByteCounts>, peer: PeerId, { bytesRead, bytesWritten }: Socket): void {
  const { bytesIn = 0, bytesOut = 0 } = bytes.get(peer) ?? {}
  bytes.set(peer, { bytesIn: bytesIn + bytesRead, bytesOut: bytesOut + bytesWritten })
}

/** Measures the time during which at least one transfer was running. */
export class TransferTimer {
  #running = 0
  #since: Milliseconds = 0
  #total: Milliseconds = 0

  async time<T>(transfer: Promise<T>): Promise<T> {
    if (this.#running++ === 0) this.#since = performance.now()
    try {
      return await transfer
    } finally {
      if (--this.#running === 0) this.#total += performance.now() - this.#since
    }
  }

  get totalMs(): Milliseconds {
    return this.#total + (this.#running === 0 ? 0 : performance.now() - this.#since)
  }
}
