/**
 * A member that lacks a position asks one more holder after each timeout. If its own link is the bottleneck, every further
 * download would slow the first, and cause the next timeout. So answers with equal content share a download while it is fast.
 */
import type { Envelope } from '../../gossip/announcement.ts'
import type { Milliseconds } from '../../mesh/mesh.ts'
import { formatTag } from '../../mesh/tag.ts'
import { toHex } from '../../util/digest.ts'
import { withChildSignal } from '../../util/signal.ts'
import { systemClock } from '../base/system.ts'
import type { PayloadDownload } from './equal-payloads.ts'
import type { Payload } from './payload.ts'

interface Running extends Pick<PayloadDownload, 'isFast'> {
  readonly content: string
  /** Undefined if the download was given up. */
  readonly result: Promise<Payload | undefined>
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
    const content = `${formatTag(tag)} ${toHex(digest)} ${byteLength}`
    for (let other = this.#fastOf(content); other !== undefined; other = this.#fastOf(content)) {
      const payload = await this.#untilNextCheck(other, signal)
      signal.throwIfAborted()
      if (payload !== undefined) return payload
    }
    return this.#start(content, download, signal)
  }

  /** The result is shared until `signal` aborts, because more answers arrive while the caller checks it. */
  #start(content: string, download: PayloadDownload, signal: AbortSignal): Promise<Payload> {
    signal.throwIfAborted()
    let isComplete = false
    const result = download.run(signal).then((payload) => {
      isComplete = true
      return payload
    })
    const forget = () => void this.#running.delete(own)
    const own: Running = {
      content,
      isFast: () => isComplete || download.isFast(),
      result: result.catch(forget),
    }
    this.#running.add(own)
    signal.addEventListener('abort', forget, { once: true })
    return result
  }

  #fastOf(content: string): Running | undefined {
    return this.#running.values().find((other) => other.content === content && other.isFast())
  }

  #untilNextCheck({ result }: Running, parent: AbortSignal): Promise<Payload | undefined> {
    return withChildSignal(parent, (signal) =>
      Promise.race([result, systemClock.sleep(this.#checkEveryMs, { signal }).then(() => undefined)]),
    )
  }
}
