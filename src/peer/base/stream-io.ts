/** Reading and writing libp2p streams: frames, backpressure and timeouts. */
import type { Connection, Libp2p, PeerId as Libp2pPeerId, Stream } from '@libp2p/interface'
import { decode, encode } from 'it-length-prefixed'
import { pipe } from 'it-pipe'
import type { Uint8ArrayList } from 'uint8arraylist'
import type { Milliseconds } from '../../messaging/mesh.ts'
import { joinInto } from '../../util/typed-array.ts'
import { maxLengthBytes } from '../limits/streams.ts'
import { IdleTimer, timeoutSignal } from './own-time.ts'

export type Bytes = Uint8Array | Uint8ArrayList

/** Sends one small frame. Throws if the stream is closed. */
export function sendFrame(stream: Stream, frame: Uint8Array): void {
  stream.send(encode.single(frame))
}

/**
 * Writes to, pauses or resumes a stream from a timer or a listener, where an error would end the process. A failure
 * aborts the stream. No check can replace this: a stream still looks open while its connection closes.
 */
export function tryOn(stream: Stream, action: () => void): void {
  try {
    action()
  } catch (cause) {
    stream.abort(new Error('the stream is closed', { cause }))
  }
}

/**
 * Sends frames as fast as the other side reads the frames. Rejects if the stream closes, or if the other side accepts
 * no data for `timeoutMs`.
 */
export function sendFrames(
  stream: Stream,
  frames: Iterable<Uint8Array>,
  timeoutMs: Milliseconds,
): Promise<void> {
  return pipe(
    frames,
    (frames) => encode(frames),
    (bytes) => writeAll(stream, bytes, timeoutMs),
  )
}

/**
 * Adds a length prefix to `frame`, and yields the result in pieces of at most `pieceBytes` bytes. Each piece is a copy,
 * made only when it is needed.
 */
export function* framePieces(frame: Uint8Array, pieceBytes: number): Generator<Uint8Array, void> {
  const bytes = encode.single(frame)
  for (let start = 0; start < bytes.byteLength; start += pieceBytes) {
    const piece = bytes.sublist(start, Math.min(start + pieceBytes, bytes.byteLength))
    // The list's own methods copy shared memory byte by byte.
    yield joinInto(Buffer.allocUnsafe(piece.byteLength), piece)
  }
}

/**
 * Splits `source` into length-prefixed frames. Throws as soon as a prefix announces more than `maxBytes`. Use
 * `isInvalidFrame` to recognise that error.
 */
export function receiveFrames(
  source: AsyncIterable<Bytes>,
  maxBytes: number,
): AsyncGenerator<Uint8ArrayList> {
  return decode(source, { maxDataLength: maxBytes, maxLengthLength: maxLengthBytes })
}

/** Whether `receiveFrames` threw `error` because of the length of a frame. */
export function isInvalidFrame(error: unknown): boolean {
  return error instanceof Error && /^Invalid(Data|Message)Length/.test(error.name)
}

/** Whether `receiveFrames` threw `error` because the stream ended within a frame. */
export function isTruncatedFrame(error: unknown): boolean {
  return error instanceof Error && error.name.startsWith('UnexpectedEOF')
}

/**
 * Declares that no more data may arrive on `stream`. If more data arrives anyway, this function calls `onMore` and
 * aborts the stream.
 *
 * Use this function after reading the last expected frame. Otherwise the stream would buffer up to 4 MiB that nobody
 * reads.
 */
export function endReading(stream: Stream, onMore: () => void = () => {}): void {
  const listener = () => {
    onMore()
    stream.abort(new Error('the other side sent more than the protocol allows'))
  }
  stream.addEventListener('message', listener, { once: true })
}

/**
 * Closes a stream gracefully, with two time limits. This side has `sendTimeoutMs` to send its remaining data. The other
 * side then has `closeTimeoutMs` to close too, or the stream is aborted.
 */
export async function closeWithin(
  stream: Stream,
  sendTimeoutMs: Milliseconds,
  closeTimeoutMs: Milliseconds,
): Promise<void> {
  await stream.close({ signal: timeoutSignal(sendTimeoutMs) })
  if (stream.status !== 'open') return
  const abort = () => stream.abort(new Error('the other side keeps its stream open'))
  const timer = new IdleTimer(closeTimeoutMs, abort)
  stream.addEventListener('close', () => timer.stop(), { once: true })
}

/**
 * Writes all of `source`, as fast as the other side reads. Rejects if the stream closes. Aborts the stream if the other
 * side accepts no data for `timeoutMs`.
 */
export async function writeAll(
  stream: Stream,
  source: Iterable<Bytes> | AsyncIterable<Bytes>,
  timeoutMs: Milliseconds,
): Promise<void> {
  const timer = new IdleTimer(timeoutMs, () => stream.abort(new Error('the other side does not read')))
  try {
    for await (const bytes of source) {
      stream.send(bytes)
      while (stream.writableNeedsDrain) await stream.onDrain()
      timer.reset()
    }
  } finally {
    timer.stop()
  }
}

/** Returns a signal that aborts when `stream` closes. */
export function closeSignal(stream: Stream): AbortSignal {
  const closed = new AbortController()
  const abort = () => closed.abort(new Error('the stream is closed'))
  if (stream.status === 'open') stream.addEventListener('close', abort, { once: true })
  else abort()
  return closed.signal
}

/** Returns the newest open connection to `peer`. Older connections may be dead after an address change. */
export function openConnection(
  node: Pick<Libp2p, 'getConnections'>,
  peer: Libp2pPeerId,
): Connection | undefined {
  return node.getConnections(peer).findLast(({ status }) => status === 'open')
}
