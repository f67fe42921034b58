/**
 * Avoids downloading a payload that this peer has already (`TagDescription.isOftenEqual`), or that cannot change the
 * protocol's result (`decidedBy`). Every announcement carries the signed digest of its payload. So members that agree on
 * a model have exchanged digests before anybody pulls, and only the models that matter cross the network.
 */
import type { Envelope } from '../../gossip/announcement.ts'
import type { Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import { toHex } from '../../util/digest.ts'
import { getOrCreate } from '../../util/get-or-create.ts'
import { abortable, withChildSignal } from '../../util/signal.ts'
import { systemClock } from '../base/system.ts'
import { AnnouncedContents, type SenderCounts } from './announced-contents.ts'
import type { DownloadEvent } from './download-events.ts'
import type { ExchangeState } from './exchange-progress.ts'
import type { Payload } from './payload.ts'

/**
 * How long a download waits for this peer's own payload, and again for the other members' digests: 2 s, and 1 s for each
 * 10 MB. The first wait is limited because an interrupted peer publishes nothing. It must then have the models before the
 * others leave (`limits.lingerMs`). The second is limited because an attacker can withhold its digest.
 */
const maxWaitMs = (bytes: number): Milliseconds => Math.min(20_000, 2_000 + bytes / 10_000)

/**
 * A waiting download looks at the exchanges this often. An overtaken peer downloads only after two looks that find its
 * exchange held up, because the last message may be a moment behind the announcements, or on its way to a file.
 */
const lookEveryMs: Milliseconds = 20

export interface WaitTerms extends SenderCounts {
  /** Returns the state of the exchange under `TagDescription.follows`. */
  readonly previous?: (() => ExchangeState) | undefined
  /** See `TagDescription.heldUpMs`. */
  readonly heldUpMs?: Milliseconds | undefined
  /** With `decidedBy`: returns the members whose digests are still worth a wait. @default none */
  readonly expected?: (() => readonly PeerId[]) | undefined
  readonly onEvent?: ((event: DownloadEvent) => void) | undefined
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

interface StepContents {
  readonly byDigest: Map<string, Content>
  readonly byTag: Map<string, AnnouncedContents<Content>>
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
  addOwn(envelope: Envelope, payload: Payload | undefined, counts: SenderCounts = {}): void {
    this.#activeStep = Math.max(this.#activeStep, envelope.tag.step)
    if (payload === undefined) return

    const content = this.#contentOf(envelope)
    content.known.resolve(payload)
    this.#announcedUnder(envelope).addOwn(envelope.from, content, counts)
  }

  /**
   * Returns the announced payload: one of the same step with the same digest, or else the result of `download`. If other
   * members outvote the payload first, theirs stands in for it.
   */
  async get(
    envelope: Envelope,
    download: PayloadDownload,
    parent: AbortSignal,
    terms: WaitTerms = {},
  ): Promise<Payload> {
    const content = this.#contentOf(envelope)
    const announced = this.#announcedUnder(envelope)
    announced.addOther(envelope.from, content, terms)

    const result = await withChildSignal(parent, (signal) => {
      const obtained = this.#obtain(envelope, download, terms, signal)
      const outvoted = announced.decided.then<Content | Payload>((one) => (one === content ? obtained : one))
      return Promise.race([obtained, outvoted])
    })
    if ('known' in result) {
      terms.onEvent?.('outvoted')
      return { ...(await abortable(result.known.promise, parent)), isStandIn: true }
    }

    content.known.resolve(result)
    // The server counts repeated downloads for each object.
    return { ...result }
  }

  forgetBefore(step: Step): void {
    for (const old of this.#steps.keys()) if (old < step) this.#steps.delete(old)
  }

  async #obtain(
    envelope: Envelope,
    download: PayloadDownload,
    terms: WaitTerms,
    signal: AbortSignal,
  ): Promise<Payload> {
    const { known, downloads } = this.#contentOf(envelope)
    const announced = this.#announcedUnder(envelope)
    const { onEvent } = terms
    const knownWithin = (...events: Promise<undefined>[]) =>
      abortable(Promise.race([known.promise, ...events]), signal)

    if (announced.own === undefined) onEvent?.('awaits-own')
    let found = await knownWithin(announced.published, this.#giveUpOwn(envelope, terms, signal))

    if (found === undefined && canBeOutvoted(announced, terms)) {
      onEvent?.('awaits-digests')
      const isOpen = () => canBeOutvoted(announced, terms)
      found = await knownWithin(waitWhile(isOpen, maxWaitMs(envelope.byteLength), signal))
    }

    // An attacker can announce an honest digest and serve it slowly. So only a fast download replaces this one.
    let follows = found === undefined && downloads.size > 0
    if (follows) onEvent?.('awaits-equal')
    while (found === undefined && follows) {
      found = await knownWithin(sleep(this.#headStartMs, signal))
      follows = downloads.values().some((other) => other.isFast())
    }

    if (found !== undefined) {
      onEvent?.('known')
      return found
    }

    downloads.add(download)
    return Promise.race([known.promise, download.run(signal)]).finally(() => downloads.delete(download))
  }

  /** Resolves when this peer's own payload is no longer worth a wait. */
  async #giveUpOwn(
    envelope: Envelope,
    { overtakenBy, previous, heldUpMs = 0, onEvent }: WaitTerms,
    signal: AbortSignal,
  ): Promise<undefined> {
    const announced = this.#announcedUnder(envelope)
    const limitMs = maxWaitMs(envelope.byteLength)

    // Without this wait, an attacker could get each of its payloads downloaded by announcing it early.
    if (overtakenBy !== undefined) await announced.overtaken
    const isTakingPart = this.#activeStep >= envelope.tag.step - 1
    if (!isTakingPart) return

    if (overtakenBy === undefined) await sleep(limitMs, signal)
    else if (previous !== undefined) await untilHeldUp(previous, { limitMs, heldUpMs }, signal)
    if (!signal.aborted && announced.own === undefined) onEvent?.('own-is-late')
  }

  #contentOf({ tag, digest, byteLength }: Envelope): Content {
    const create = (): Content => ({ known: Promise.withResolvers(), downloads: new Set() })
    return getOrCreate(this.#stepOf(tag.step).byDigest, `${toHex(digest)} ${byteLength}`, create)
  }

  #announcedUnder({ tag }: Envelope): AnnouncedContents<Content> {
    return getOrCreate(this.#stepOf(tag.step).byTag, formatTag(tag), () => new AnnouncedContents())
  }

  #stepOf(step: Step): StepContents {
    return getOrCreate(this.#steps, step, () => ({ byDigest: new Map(), byTag: new Map() }))
  }
}

/** Whether this peer's own payload has decided the result, or still can. */
function canBeOutvoted(announced: AnnouncedContents<Content>, { decidedBy, expected }: WaitTerms): boolean {
  if (decidedBy === undefined || announced.own === undefined) return false
  return announced.mostWithOwn(expected?.() ?? []) >= decidedBy
}

const sleep = (ms: Milliseconds, signal: AbortSignal): Promise<undefined> =>
  systemClock.sleep(ms, { signal }).then(() => undefined)

async function waitWhile(
  condition: () => boolean,
  limitMs: Milliseconds,
  signal: AbortSignal,
): Promise<undefined> {
  const endsAt = systemClock.now() + limitMs
  while (!signal.aborted && condition() && systemClock.now() < endsAt) await sleep(lookEveryMs, signal)
}

/**
 * Resolves when the exchange has been held up for `heldUpMs`, at the limit, or when `signal` aborts. Arriving messages
 * restart the limit.
 */
async function untilHeldUp(
  stateOf: () => ExchangeState,
  { limitMs, heldUpMs }: { readonly limitMs: Milliseconds; readonly heldUpMs: Milliseconds },
  signal: AbortSignal,
): Promise<undefined> {
  let endsAt = systemClock.now() + limitMs
  let heldUpSince: Milliseconds | undefined

  while (!signal.aborted) {
    const [state, now] = [stateOf(), systemClock.now()]
    if (state === 'arriving') endsAt = now + limitMs
    const isOverdue = state === 'held-up' && heldUpSince !== undefined && now >= heldUpSince + heldUpMs
    if (isOverdue || now >= endsAt) return

    heldUpSince = state === 'held-up' ? (heldUpSince ?? now) : undefined
    await sleep(lookEveryMs, signal)
  }
}
