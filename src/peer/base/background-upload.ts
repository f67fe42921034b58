/**
 * An upload that gives way to updates (upload-priority.ts). Bytes in a socket's queue cannot be held back any more. So it
 * writes a piece only when the operating system has taken the previous one, and smaller pieces if that takes long.
 */
import type { Connection, Stream } from '@libp2p/interface'
import type { Milliseconds } from '../../messaging/mesh.ts'
import { abortable } from '../../util/signal.ts'
import { pieceBytes } from '../limits/pulls.ts'
import { sendQueueOf } from './internals.ts'
import { type Bytes, closeSignal } from './stream-io.ts'
import { systemClock } from './system.ts'
import type { UploadPriority } from './upload-priority.ts'

const smallestPieceBytes = 4_000
const pieceMs: Milliseconds = 20

export class BackgroundUpload {
  readonly #connection: Connection
  readonly #priority: UploadPriority
  readonly #closed: AbortSignal
  #pieceBytes = smallestPieceBytes

  constructor(stream: Stream, connection: Connection, priority: UploadPriority) {
    this.#connection = connection
    this.#priority = priority
    this.#closed = closeSignal(stream)
  }

  /** Yields `bytes` in pieces. The caller must send a piece before it takes the next. */
  async *split(bytes: Bytes): AsyncGenerator<Uint8Array, void> {
    for (let start = 0; start < bytes.byteLength; ) {
      await this.#waitForRoom()
      const end = Math.min(start + this.#pieceBytes, bytes.byteLength)
      yield bytes.subarray(start, end)
      start = end
    }
  }

  async #waitForRoom(): Promise<void> {
    const startedAt = systemClock.now()
    await abortable(untilFlushed(this.#connection), this.#closed)
    const fitting = this.#pieceBytes * (systemClock.now() - startedAt < pieceMs ? 2 : 1 / 2)
    const allowed = (await this.#priority.giveWay()) ? pieceBytes : smallestPieceBytes
    this.#pieceBytes = Math.min(allowed, Math.max(smallestPieceBytes, fitting))
  }
}

/** All uploads on a connection share one wait, so that aborted ones leave nothing in the socket's queue. */
const flushes = new WeakMap<Connection, Promise<unknown>>()

/** Resolves when the operating system has taken all bytes that are queued now. */
async function untilFlushed(connection: Connection): Promise<void> {
  const socket = sendQueueOf(connection)
  if (!socket?.writable || socket.writableLength === 0) return
  const flush =
    flushes.get(connection) ??
    new Promise((resolve) => socket.write(new Uint8Array(), resolve)).then(() => flushes.delete(connection))
  flushes.set(connection, flush)
  await flush
}
