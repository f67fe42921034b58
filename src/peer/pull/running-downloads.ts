/**
 * A member that lacks a position asks one more holder after each timeout. If its own link is the bottleneck, every further
 * download would slow the first, and cause the next timeout. So further answers wait while a download is fast, and share
 * its result if they have the same content. A forger thereby delays the position by one fast download.
 */
import type { Envelope } from '../../gossip/announcement.ts'
import type { Milliseconds } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import { toHex } from '../../util/digest.ts'
import { withChildSignal } from '../../util/signal.ts'
import { systemClock } from '../base/system.ts'
import type { PayloadDownload } from './equal-payloads.ts'
import type { Payload } from './payload.ts'

interface Answer {
  readonly tag: string
  readonly content: string
}

interface Running extends Answer, Pick<PayloadDownload, 'isFast'> {
  /** Undefined if the download was given up. */
  readonly result: Promise<Payload | undefined>
  isComplete: boolean
}

/** Unlike `EqualPayloads`, this keeps no payload for its whole step, because attackers can cause a download in every round. */
export class RunningDownloads {
  readonly #running = new Set<Running>()
  readonly #checkEveryMs: Milliseconds

  constructor(checkEveryMs: Milliseconds) {
    this.#checkEveryMs = checkEveryMs
  }

  async get(
    { tag, digest, byteLength }: Envelope,
    download: PayloadDownload,
    signal: AbortSignal,
  ): Promise<Payload> {
    const answer = { tag: formatTag(tag), content: `${toHex(digest)} ${byteLength}` }
    for (let other = this.#ahead(answer); other !== undefined; other = this.#ahead(answer)) {
      const payload = await this.#untilNextCheck(other, signal)
      signal.throwIfAborted()
      if (payload !== undefined && other.content === answer.content) return payload
    }
    return this.#start(answer, download, signal)
  }

  /** The result is shared until `signal` aborts, because more answers arrive while the caller checks it. */
  #start(answer: Answer, download: PayloadDownload, signal: AbortSignal): Promise<Payload> {
    signal.throwIfAborted()
    const result = download.run(signal).then((payload) => {
      own.isComplete = true
      return payload
    })
    const forget = () => void this.#running.delete(own)
    const own: Running = {
      ...answer,
      isFast: download.isFast,
      result: result.catch(forget),
      isComplete: false,
    }
    this.#running.add(own)
    signal.addEventListener('abort', forget, { once: true })
    return result
  }

  #ahead({ tag, content }: Answer): Running | undefined {
    const isWorthWaiting = (other: Running) => (other.isComplete ? other.content === content : other.isFast())
    return this.#running.values().find((other) => other.tag === tag && isWorthWaiting(other))
  }

  #untilNextCheck({ result }: Running, parent: AbortSignal): Promise<Payload | undefined> {
    return withChildSignal(parent, (signal) =>
      Promise.race([result, systemClock.sleep(this.#checkEveryMs, { signal }).then(() => undefined)]),
    )
  }
}
