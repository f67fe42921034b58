/**
 * Transfers the files that a member needs before it can train, such as the first model.
 *
 * A member may need these files at any time during the run. The mesh forgets a message after a few steps, so the files
 * have a protocol of their own.
 *
 * Files are not signed, so the caller must check them. It compares a file with a digest that it already trusts, or with
 * the copies that other members serve.
 *
 *     -> {"name":"first-model","offset":0}
 *     <- frames with the bytes from `offset` on, and then an empty frame
 */
import type { Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import { abortable } from '../../util/signal.ts'
import { BackgroundUpload } from '../base/background-upload.ts'
import { LeakyBucket } from '../base/leaky-bucket.ts'
import { lineOf } from '../base/line.ts'
import { IdleTimer } from '../base/own-time.ts'
import { openConnection, receiveFrames, sendFrames } from '../base/stream-io.ts'
import { systemClock } from '../base/system.ts'
import type { Host } from '../host/host.ts'
import { fileAllowance } from '../limits/cpu-time.ts'
import { callTimeoutMs, fileFrameBytes, firstPauseMs, lastPauseMs } from '../limits/requests.ts'
import { answerOf, serveRequests, withRequest } from '../membership/json-call.ts'
import { digestSchema } from '../membership/swarm-document.ts'

/** The blocks in which first models are compared (file-blocks.ts). A request has one character for each. */
export const maxFileBlocks = 1024

export const fileProtocol = {
  name: 'file',
  request: z.strictObject({
    name: z.enum(['first-model', 'data-facts', 'latest-model', 'final-weights']),
    offset: z.int().min(0),
    blocks: z.string().max(maxFileBlocks).optional(),
    digest: digestSchema.optional(),
  }),
  maxBytes: 128 + maxFileBlocks,
} as const
export type FileName = z.infer<typeof fileProtocol.request>['name']

/** Returns the content of a file from `offset` on, in pieces. Throws if this member does not have the file. */
export type ReadFile = (
  name: FileName,
  offset: number,
  blocks: string | undefined,
  request: { readonly peer: PeerId; readonly digest: string | undefined },
) => Iterable<Uint8Array> | AsyncIterable<Uint8Array>

/** A range of a file that is being downloaded. */
export interface FilePart {
  /** The memory for the whole file. */
  readonly bytes: Uint8Array
  /** The offset of the next byte that is missing. */
  length: number
  /** The offset at which the part ends. The caller may lower it during the download. */
  end: number
}

/** Takes a file piece by piece. */
export interface FileSink {
  /** The number of bytes so far. Setting it to 0 discards them. */
  length: number
  append(piece: Uint8Array): void
}

export interface FileRequest {
  readonly name: FileName
  readonly maxBytes: number
  /** The only range to download, of a file that has exactly `maxBytes` bytes. @default the whole file */
  readonly part?: FilePart
  /** A 1 for each block to download. */
  readonly blocks?: string
  /** The offset at which the download into `sink` stops. @default the end of the file */
  readonly end?: number | undefined
  /** Gets the file instead of the result, and may hold its beginning already. */
  readonly sink?: FileSink | undefined
  /** Names one version of `latest-model`, whose transfer can then continue. A member that no longer has it sends no bytes. */
  readonly digest?: string | undefined
  /** Whether `latest-model` no longer changes, so that its transfer can continue without a digest. @default false */
  readonly isFinal?: boolean
  /** Called with the size of each piece that arrives. */
  readonly onBytes?: (bytes: number) => void
  readonly signal: AbortSignal
}

/** Asks a member for a file again and again, until the whole file has arrived. Rejects only when the signal aborts. */
export type FetchFile = (peer: PeerId, request: FileRequest) => Promise<Uint8Array>

/** Serves files to members until the host closes. Each member gets one file at a time. */
export async function serveFiles(host: Host, read: ReadFile): Promise<void> {
  const serving = new Map<PeerId, Stream>()
  const requests = new Map<PeerId, LeakyBucket>()
  await serveRequests(
    host,
    fileProtocol,
    async ({ name, offset, blocks, digest }, peer, stream, connection) => {
      host.uploads.add(stream, connection)
      serving.get(peer)?.abort(new Error('the member asks for another file'))
      serving.set(peer, stream)
      const usage = requests.get(peer) ?? new LeakyBucket()
      requests.set(peer, usage)
      const upload = new BackgroundUpload(stream, connection, host.uploads.priority)
      let isNeeded: boolean | undefined
      for await (const piece of read(name, offset, blocks, { peer, digest })) {
        isNeeded ??= usage.take(1, fileAllowance, systemClock.now())
        for (const frame of framesOf(piece)) {
          host.work.reward(peer, isNeeded ? frame.length : -frame.length)
          // The receiver sees progress only in whole frames, also while this upload gives way.
          for await (const part of upload.split(frame)) await sendFrames(stream, [part], callTimeoutMs)
        }
      }
      await sendFrames(stream, [new Uint8Array()], callTimeoutMs)
    },
  )
}

function* framesOf(piece: Uint8Array): Generator<Uint8Array, void> {
  for (let start = 0; start < piece.length; start += fileFrameBytes)
    yield piece.slice(start, start + fileFrameBytes)
}

/** Takes no memory until the first piece arrives. */
class MemorySink implements FileSink {
  length = 0
  readonly #maxBytes: number
  #memory: Uint8Array | undefined

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes
  }

  get bytes(): Uint8Array {
    return this.#memory?.subarray(0, this.length) ?? new Uint8Array()
  }

  append(piece: Uint8Array): void {
    this.#memory ??= new Uint8Array(this.#maxBytes)
    this.#memory.set(piece, this.length)
    this.length += piece.length
  }
}

export function fileFetcher({ node, work }: Host): FetchFile {
  return async (peer, request) => {
    const { name, part, blocks, digest, signal } = request
    const onBytes = (bytes: number) => {
      work.reward(peer, bytes)
      request.onBytes?.(bytes)
    }
    const memory = new MemorySink(request.maxBytes)
    const download = request.sink ?? memory
    for (let pauseMs = firstPauseMs; ; pauseMs = Math.min(2 * pauseMs, lastPauseMs)) {
      // The other files never change, so their transfer continues where it broke off.
      if (name === 'latest-model' && digest === undefined && !request.isFinal) download.length = 0
      const connection = openConnection(node, peerIdFromString(peer))
      const read = (stream: Stream) => {
        lineOf(stream).addDownload(stream)
        return abortable(
          part ? receivePart(stream, part, onBytes) : receive(stream, download, request, onBytes),
          signal,
        )
      }
      const offset = (part ?? download).length
      const isComplete = answerOf(
        await withRequest(connection, 'file', { name, offset, blocks, digest }, read),
      )
      signal.throwIfAborted()
      if (isComplete) return (part ?? memory).bytes
      await systemClock.sleep(pauseMs, { signal })
      signal.throwIfAborted()
    }
  }
}

/** Appends the frames of `stream` to `download`. Returns whether the file is complete. */
async function receive(
  stream: Stream,
  download: FileSink,
  { maxBytes, end = Number.POSITIVE_INFINITY, signal }: FileRequest,
  onBytes: (bytes: number) => void,
): Promise<boolean> {
  const timer = new IdleTimer(callTimeoutMs, () => stream.abort(new Error('the file does not arrive')))
  try {
    for await (const frame of receiveFrames(stream, fileFrameBytes)) {
      timer.reset()
      // After an abort, another request may be filling the sink.
      if (signal.aborted || download.length + frame.byteLength > maxBytes) break
      if (frame.byteLength === 0) return true
      download.append(frame.subarray(0, Math.min(frame.byteLength, end - download.length)))
      onBytes(frame.byteLength)
      if (download.length === end) return true
    }
    return false
  } finally {
    timer.stop()
  }
}

/** Like `receive`, for a part. Any answer completes an empty part. */
async function receivePart(
  stream: Stream,
  part: FilePart,
  onBytes: (bytes: number) => void,
): Promise<boolean> {
  const timer = new IdleTimer(callTimeoutMs, () => stream.abort(new Error('the file does not arrive')))
  try {
    for await (const frame of receiveFrames(stream, fileFrameBytes)) {
      timer.reset()
      const piece = frame.subarray(0, Math.min(frame.byteLength, part.end - part.length))
      part.bytes.set(piece, part.length)
      part.length += piece.length
      onBytes(piece.length)
      if (part.length === part.end) return true
      if (frame.byteLength === 0) break
    }
    return false
  } finally {
    timer.stop()
  }
}
