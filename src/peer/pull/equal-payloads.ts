/**
 * Avoids downloading a payload that this peer has already (`TagDescription.isOftenEqual`). Every announcement carries the
 * signed digest of its payload. So members that agree on a model have exchanged digests before anybody pulls, and only
 * the models that differ cross the network. The protocol receives the same messages as without this saving.
 */
import type { Envelope } from '../../gossip/announcement.ts'
import type { Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import { toHex } from '../../util/digest.ts'
import { abortable, withChildSignal } from '../../util/signal.ts'
import { systemClock } from '../base/system.ts'
import type { ExchangeState } from './exchange-progress.ts'
import type { Payload } from './payload.ts'

/**
 * How long a download waits for this peer's own payload: 2 s, and 1 s for each 10 MB. The wait is limited because an
 * interrupted peer publishes nothing. It must then have the models before the others leave (`limits.lingerMs`).
 */
const ownWaitMs = (bytes: number): Milliseconds => Math.min(20_000, 2_000 + bytes / 10_000)

/**
 * An overtaken peer looks at its previous exchange this often. It downloads only after two looks that find it held up,
 * because the last message may be a moment behind the announcements, or on its way to a file.
 */
const lookEveryMs: Milliseconds = 20

export interface Overtaking {
  /** See `TagDescription.overtakenBy`. */
  readonly overtakenBy?: number | undefined
  /** Returns the state of the exchange under `TagDescription.follows`. */
  readonly previous?: (() => ExchangeState) | undefined
}

export interface PayloadDownload {
  run(signal: AbortSignal): Promise<Payload>
  /** Whether the payload arrives at least as fast as payloads from other members usually do. */
  isFast(): boolean
}

interface Content {
  readonly known: PromiseWithResolvers<Payload>
  readonly downloads: Set<PayloadDownload>
}

/** The wait for this peer's own payload under one tag. */
interface OwnWait {
  readonly published: PromiseWithResolvers<undefined>
  readonly overtaken: PromiseWithResolvers<undefined>
  readonly senders: Set<PeerId>
}

interface StepContents {
  readonly byDigest: Map<string, Content>
  readonly waitsByTag: Map<string, OwnWait>
}

export class EqualPayloads {
  readonly #steps = new Map<Step, StepContents>()
  readonly #headStartMs: Milliseconds
  /** The latest step in which this peer has published anything. */
  #activeStep = Number.NEGATIVE_INFINITY

  constructor(headStartMs: Milliseconds) {
    this.#headStartMs = headStartMs
  }

  /** Records a message of this peer. `payload` is undefined unless others may publish an equal one. */
  addOwn(envelope: Envelope, payload: Payload | undefined): void {
    this.#activeStep = Math.max(this.#activeStep, envelope.tag.step)
    if (payload === undefined) return
    this.#contentOf(envelope).known.resolve(payload)
    this.#waitOf(envelope).published.resolve(undefined)
  }

  /** Returns the announced payload: one of the same step with the same digest, or else the result of `download`. */
  async get(
    envelope: Envelope,
    download: PayloadDownload,
    parent: AbortSignal,
    { overtakenBy = Number.POSITIVE_INFINITY, previous }: Overtaking = {},
  ): Promise<Payload> {
    const { known, downloads } = this.#contentOf(envelope)
    const { published, overtaken, senders } = this.#waitOf(envelope)
    if (senders.add(envelope.from).size >= overtakenBy) overtaken.resolve(undefined)
    const payload = await withChildSignal(parent, async (signal) => {
      const knownWithin = (...events: Promise<undefined>[]) =>
        abortable(Promise.race([known.promise, ...events]), signal)
      const after = (ms: Milliseconds) => systemClock.sleep(ms, { signal }).then(() => undefined)
      const isTakingPart = this.#activeStep >= envelope.tag.step - 1
      const own = isTakingPart ? published.promise : Promise.resolve(undefined)
      const limit = { ms: ownWaitMs(envelope.byteLength), since: systemClock.now() }
      const isDue = Promise.race([overtaken.promise, after(limit.ms)])
      const givenUp = previous ? isDue.then(() => untilHeldUp(previous, limit, signal)) : isDue
      let found = await knownWithin(own, givenUp)
      // An attacker can announce an honest digest and serve it slowly. So only a fast download replaces this one.
      for (let follows = downloads.size > 0; found === undefined && follows; ) {
        found = await knownWithin(after(this.#headStartMs))
        follows = downloads.values().some((other) => other.isFast())
      }
      if (found !== undefined) return found
      downloads.add(download)
      return Promise.race([known.promise, download.run(signal)]).finally(() => downloads.delete(download))
    })
    known.resolve(payload)
    // The server counts repeated downloads for each object.
    return { ...payload }
  }

  forgetBefore(step: Step): void {
    for (const old of this.#steps.keys()) if (old < step) this.#steps.delete(old)
  }

  #contentOf({ tag, digest, byteLength }: Envelope): Content {
    const create = (): Content => ({ known: Promise.withResolvers(), downloads: new Set() })
    return entryOf(this.#stepOf(tag.step).byDigest, `${toHex(digest)} ${byteLength}`, create)
  }

  #waitOf({ tag }: Envelope): OwnWait {
    const create = (): OwnWait => ({
      published: Promise.withResolvers(),
      overtaken: Promise.withResolvers(),
      senders: new Set(),
    })
    return entryOf(this.#stepOf(tag.step).waitsByTag, formatTag(tag), create)
  }

  #stepOf(step: Step): StepContents {
    return entryOf(this.#steps, step, () => ({ byDigest: new Map(), waitsByTag: new Map() }))
  }
}

/** Resolves when the exchange is held up, at the limit, or when `signal` aborts. Arriving messages restart the limit. */
async function untilHeldUp(
  stateOf: () => ExchangeState,
  limit: { readonly ms: Milliseconds; readonly since: Milliseconds },
  signal: AbortSignal,
): Promise<undefined> {
  let endsAt = limit.since + limit.ms
  let wasHeldUp = false

  while (!signal.aborted) {
    const state = stateOf()
    if (state === 'arriving') endsAt = systemClock.now() + limit.ms
    if ((state === 'held-up' && wasHeldUp) || systemClock.now() >= endsAt) return

    wasHeldUp = state === 'held-up'
    await systemClock.sleep(lookEveryMs, { signal })
  }
}

function entryOf<K, V>(map: Map<K, V>, key: K, create: () => V): V {
  const value = map.get(key) ?? create()
  map.set(key, value)
  return value
}
