/** Turns the pieces that arrive with polls into files. Each other site has at most one open request. */
import type { PeerId } from '../../messaging/mesh.ts'
import { formatBytes } from '../../util/format.ts'
import { type FilePiece, minFilePieceBytes, type PieceRequest } from './transfer-messages.ts'

/** A site that is there polls many times within this time. */
export const pieceTimeoutMs = 60_000

interface OpenRequest {
  readonly request: PieceRequest
  readonly settle: (content: FilePiece['content']) => void
}

export class PieceRequests {
  readonly #open = new Map<PeerId, OpenRequest>()

  /** A request goes with every message until it is answered, because messages can be lost. */
  requestTo(peer: PeerId): PieceRequest | undefined {
    return this.#open.get(peer)?.request
  }

  receive(peer: PeerId, piece: FilePiece | undefined): void {
    const { request, settle } = this.#open.get(peer) ?? {}
    if (piece === undefined || request === undefined) return
    if (piece.run === request.run && piece.file === request.file && piece.offset === request.offset)
      settle?.(piece.content)
  }

  /** Yields the file from `first.offset` on. Throws before it takes more than `maxBytes`. */
  async *download(
    peer: PeerId,
    first: PieceRequest,
    maxBytes: number,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array, void, void> {
    let { offset } = first
    let next = this.#ask(peer, first, signal)
    try {
      for (;;) {
        const content = await next
        signal.throwIfAborted()
        if (content === undefined) throw new Error(`it has not sent the ${first.file}`)
        const bytes = Buffer.from(content.base64, 'base64')
        offset += bytes.length
        if (Math.max(offset, content.fileBytes) > maxBytes)
          throw new Error(`its ${first.file} file exceeds ${formatBytes(maxBytes)}`)
        if (offset >= content.fileBytes) return yield bytes
        if (bytes.length < minFilePieceBytes)
          throw new Error(`it sends the ${first.file} in too small pieces`)
        // The founder's answer to this very poll can then carry the next request.
        next = this.#ask(peer, { ...first, offset }, signal)
        yield bytes
      }
    } finally {
      this.#open.get(peer)?.settle(undefined)
    }
  }

  /** Resolves with undefined if the peer lacks the file or stays silent, or if `signal` aborts. */
  #ask(peer: PeerId, request: PieceRequest, signal: AbortSignal): Promise<FilePiece['content']> {
    const { promise, resolve } = Promise.withResolvers<FilePiece['content']>()
    const settle = (content: FilePiece['content']) => {
      clearTimeout(timer)
      signal.removeEventListener('abort', giveUp)
      this.#open.delete(peer)
      resolve(content)
    }
    const giveUp = () => settle(undefined)
    const timer = setTimeout(giveUp, signal.aborted ? 0 : pieceTimeoutMs)
    signal.addEventListener('abort', giveUp)
    this.#open.set(peer, { request, settle })
    return promise
  }
}
