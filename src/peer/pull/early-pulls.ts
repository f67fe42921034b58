/**
 * Requests updates before they are announced, which saves a round trip. The sender holds such a request until it publishes
 * the update, and then sends the payload right behind the announcement.
 *
 * Nobody reads the stream until that announcement has passed all checks. The fetcher then uses it in place of a new one.
 * Whatever goes wrong here, an ordinary pull follows.
 */
import type { Connection, Stream } from '@libp2p/interface'
import { encodeRequest } from '../../gossip/pull-frames.ts'
import type { Milliseconds, PeerId, Tag } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import { lineOf } from '../base/line.ts'
import { sendFrame, tryOn } from '../base/stream-io.ts'
import type { MemberStreams } from '../host/member-streams.ts'
import { maxEarlyBytes } from '../limits/pulls.ts'

interface EarlyPull {
  readonly tag: string
  readonly connection: Connection | undefined
  /** Absent until the request is sent. */
  stream?: Stream
}

const unneeded = new Error('the early pull is not needed')

export class EarlyPulls {
  readonly #streams: MemberStreams
  readonly #timeoutMs: Milliseconds
  /** At most one for each member. */
  readonly #pulls = new Map<PeerId, EarlyPull>()
  /** A download that is still running counts towards its sender's `maxEarlyRequests`. */
  readonly #taken = new Map<PeerId, Stream>()

  constructor(streams: MemberStreams, timeoutMs: Milliseconds) {
    this.#streams = streams
    this.#timeoutMs = timeoutMs
  }

  /** Asks `origins` for their messages under `tag`. When `signal` aborts, ends the requests that nobody has taken. */
  request(origins: readonly PeerId[], tag: Tag, signal: AbortSignal): void {
    if (signal.aborted) return
    const isBusy = (origin: PeerId) => this.#pulls.has(origin) || this.#taken.get(origin)?.status === 'open'
    for (const origin of origins) if (!isBusy(origin)) void this.#send(origin, tag)
    const end = () => {
      for (const origin of origins) this.take(origin, tag)?.abort(unneeded)
    }
    signal.addEventListener('abort', end, { once: true })
  }

  /** Hands over the stream on which `origin` answers. The caller must close it. */
  take(origin: PeerId, tag: Tag): Stream | undefined {
    const pull = this.#pulls.get(origin)
    if (pull?.tag !== formatTag(tag)) return undefined
    this.#pulls.delete(origin)
    const { stream, connection } = pull
    if (stream !== undefined) this.#taken.set(origin, stream)
    // An older connection may be dead.
    if (stream?.status === 'open' && connection === this.#streams.connection(origin)) return stream
    stream?.abort(unneeded)
    return undefined
  }

  async #send(origin: PeerId, tag: Tag): Promise<void> {
    const pull: EarlyPull = { tag: formatTag(tag), connection: this.#streams.connection(origin) }
    this.#pulls.set(origin, pull)
    const stream = await this.#streams.open(origin, 'early-pull', this.#timeoutMs)
    if (stream === undefined) return
    if (this.#pulls.get(origin) !== pull) return stream.abort(unneeded)
    pull.stream = stream
    stream.maxReadBufferLength = maxEarlyBytes
    tryOn(stream, () => {
      lineOf(stream).expectDownload(stream)
      sendFrame(stream, encodeRequest({ kind: 'ask', origin, tag }))
    })
  }
}
