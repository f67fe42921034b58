/**
 * Data transfer over a relayed connection (a circuit). The two ends use the circuit like a socket, and the relay copies
 * bytes between them.
 */

import { EventEmitter } from 'node:events'
import type { AbortOptions, Connection, Stream } from '@libp2p/interface'
import { AbstractMultiaddrConnection, type SendResult } from '@libp2p/utils'
import type { Multiaddr } from '@multiformats/multiaddr'
import { Uint8ArrayList } from 'uint8arraylist'
import type { Milliseconds } from '../../messaging/mesh.ts'
import { limitWindow, unsentBytes } from '../base/internals.ts'
import { tryOn } from '../base/stream-io.ts'
import { circuitWindowBytes, maxRelayBacklogBytes } from '../limits/relays.ts'

/** Maximum number of bytes that one read delivers. A socket has the same limit. */
const readBytes = 64 * 1024

/**
 * The receiving side of a relayed connection (a circuit). Like a socket, it can be paused.
 *
 * Senders are charged for the processor time that their bytes cost, and throttled if they cost too much. The bytes of a
 * circuit arrive through the relay, which must not be charged for them. So this class emits `data` later, with
 * `setImmediate`. The cost is then measured separately, and charged to the original sender.
 */
class CircuitInput extends EventEmitter<{ data: [Uint8ArrayList]; close: [] }> {
  destroyed = false
  readonly #stream: Stream
  readonly #queue = new Uint8ArrayList()
  #isPaused = false
  #next: NodeJS.Immediate | undefined

  constructor(stream: Stream) {
    super()
    this.#stream = stream
    limitWindow(stream, circuitWindowBytes)
    stream.addEventListener('message', ({ data }) => {
      this.#queue.append(data.subarray())
      this.#schedule()
    })
    for (const event of ['end', 'close'] as const) stream.addEventListener(event, () => this.#schedule())
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    this.#isPaused = false
    this.#schedule()
  }

  #schedule(): void {
    this.#next ??= setImmediate(() => this.#read())
  }

  #read(): void {
    const [stream, queue] = [this.#stream, this.#queue]
    this.#next = undefined
    if (this.destroyed) return
    const isFull = queue.byteLength > circuitWindowBytes
    if (isFull && stream.readStatus === 'readable') tryOn(stream, () => stream.pause())
    if (!isFull && stream.readStatus === 'paused') tryOn(stream, () => stream.resume())
    if (queue.byteLength > 0 && !this.#isPaused) {
      const data = queue.sublist(0, Math.min(readBytes, queue.byteLength))
      queue.consume(data.byteLength)
      this.#schedule()
      this.emit('data', data)
    } else if (stream.status !== 'open' || (stream.readableEnded && queue.byteLength === 0)) {
      this.destroyed = true
      this.emit('close')
    }
  }
}

/** This peer's end of a relayed connection. libp2p encrypts and multiplexes it like a TCP connection. */
export class CircuitEnd extends AbstractMultiaddrConnection {
  readonly input: CircuitInput
  readonly #stream: Stream

  constructor(stream: Stream, remoteAddr: Multiaddr) {
    super({ remoteAddr, direction: stream.direction, log: stream.log })
    this.#stream = stream
    this.input = new CircuitInput(stream)
    this.input.on('data', (data) => this.onData(data))
    this.input.on('close', () => {
      this.onTransportClosed()
      stream.abort(new Error('the circuit has ended'))
    })
    stream.addEventListener('drain', () => this.safeDispatchEvent('drain'))
  }

  sendData(data: Uint8ArrayList): SendResult {
    // `input` reports the end of the stream only after its last bytes.
    const isOpen = this.#stream.writeStatus === 'writable'
    return { sentBytes: data.byteLength, canSendMore: isOpen && this.#stream.send(data) }
  }

  sendClose(options?: AbortOptions): Promise<void> {
    return this.#stream.close(options)
  }

  sendReset(error: Error): void {
    this.#stream.abort(error)
  }

  sendPause(): void {
    this.input.pause()
  }

  sendResume(): void {
    this.input.resume()
  }
}

/**
 * How often a relay checks whether a slow receiver has room for more data. The relay must poll, because yamux emits
 * `drain` even for streams that are still full.
 */
const pollMs: Milliseconds = 10

/**
 * Copies one direction of a relayed connection until it ends. Pauses the source while too many bytes are queued for the
 * destination.
 *
 * @param receiver the connection of the destination stream. Its queue is checked too, because a hostile peer can defeat
 *   a stream's flow control by claiming to have unlimited room
 * @param onBytes called after bytes have been passed to `to`
 */
export function forward(
  from: Stream,
  to: Stream,
  receiver: Connection,
  onBytes: (bytes: number) => void,
): void {
  const isFull = () =>
    to.writeBufferLength > circuitWindowBytes || unsentBytes(receiver) > maxRelayBacklogBytes
  const end = () => {
    for (const stream of [from, to]) stream.abort(new Error('the circuit has ended'))
  }
  const resumeWhenFree = () => {
    if (from.status !== 'open' || from.readStatus !== 'paused') return
    if (isFull()) setTimeout(resumeWhenFree, pollMs)
    else tryOn(from, () => from.resume())
  }
  const batch = new Uint8ArrayList()
  const flush = () => {
    if (to.writeStatus !== 'writable') return end()
    const data = batch.subarray()
    batch.consume(data.byteLength)
    to.send(data)
    onBytes(data.byteLength)
    if (from.readStatus !== 'readable' || !isFull()) return
    from.pause()
    setTimeout(resumeWhenFree, pollMs)
  }
  limitWindow(from, circuitWindowBytes)
  from.addEventListener('message', ({ data }) => {
    // The frames of one read leave as one frame. Also, `resume` would undo a pause within this listener.
    if (batch.byteLength === 0) queueMicrotask(() => tryOn(to, flush))
    batch.append(data)
  })
  from.addEventListener('end', () => {
    if (from.status === 'open') queueMicrotask(() => void to.close().catch(end))
  })
  from.addEventListener('close', end)
  if (from.status !== 'open') end()
}
