/**
 * Reliable broadcast: every member sends one payload to all, and all honest members deliver (accept) the same
 * payload from each sender. The sender of a payload is called its origin.
 * Source: Bracha, "Asynchronous Byzantine agreement protocols", Information and Computation 1987.
 *
 * Assumes: n >= 3f+1 members, of which at most f are Byzantine. No assumption about timing.
 * Guarantees, for each origin:
 *   validity: every honest member delivers the payload of an honest origin.
 *   agreement: no two honest members deliver different payloads.
 *   totality: if one honest member delivers a payload, all honest members do.
 * How, for each origin, where D is the digest of its payload:
 *   1. the origin sends its payload to all
 *   2. a member that receives the payload sends ECHO(D) to all
 *   3. a member that receives floor((n+f)/2)+1 ECHO(D), or f+1 READY(D), sends READY(D) to all
 *   4. a member that receives 2f+1 READY(D) delivers the payload; a member without the payload first requests it from
 *      others
 * Why these numbers suffice:
 *   - Any two sets of floor((n+f)/2)+1 members have an honest member in common, and an honest member sends only one
 *     ECHO. So at most one digest gets enough ECHO votes.
 *   - Among f+1 READY votes, at least one is honest. So attackers alone cannot make an honest member send READY.
 *   - Among 2f+1 READY votes, at least f+1 are honest and reach everybody. So if one honest member delivers, all honest
 *     members send READY, and all of them deliver.
 *   - The first honest READY needs at least 2f+1 ECHO votes, of which at least f+1 are honest. An honest member echoes
 *     only a payload that it has. So at least f+1 honest members can serve the payload.
 *
 * The mesh delivers only the first message of each member under a tag (messaging/mesh.ts), so nobody votes twice.
 */
import type { Codec } from '../messaging/codec.ts'
import type { Delivery, Mesh, Milliseconds, PeerId, Tag } from '../messaging/mesh.ts'
import { formatTag } from '../messaging/tag.ts'
import { Channel, mapAsync, merge, untilAborted } from '../util/channel.ts'
import { fromHex, sha256, toHex } from '../util/digest.ts'
import { abortable, withChildSignal } from '../util/signal.ts'

export interface DeliveredValue<T> {
  readonly origin: PeerId
  readonly value: T
}

export interface ReliableBroadcastOptions<T> {
  readonly codec: Codec<T>
  readonly f: number
  /** Called with each member's value once its broadcast is complete. Not called for an invalid payload. */
  readonly onDelivered: (delivered: DeliveredValue<T>) => void
  /**
   * Ends this member's participation. Abort only after slower members have finished too, because they still need this
   * member's votes.
   */
  readonly signal: AbortSignal
}

type BroadcastEvent = { readonly delivery: Delivery } | { readonly origin: PeerId; readonly copy: Uint8Array }

/**
 * Broadcasts `own` under `tag`, and takes part in the broadcasts of all members. Resolves once the payloads of all
 * members are delivered; rejects when `signal` aborts.
 */
export async function reliableBroadcast<T>(
  mesh: Mesh,
  tag: Tag,
  own: T,
  { codec, f, onDelivered, signal: parent }: ReliableBroadcastOptions<T>,
): Promise<void> {
  const { step, phase, round } = tag
  const thresholds = thresholdsFor(mesh.members.length, f)
  const open = new Map(mesh.members.map(({ peer }) => [peer, new BroadcastInstance(thresholds)]))
  const fetched = new Channel<BroadcastEvent>()
  const sendVote = (kind: BroadcastVote, origin: PeerId, digest: string) =>
    mesh.publish({ step, phase, kind, round, origin }, fromHex(digest))

  const deliver = (origin: PeerId, payload: Uint8Array) => {
    open.delete(origin)
    offerCopy(mesh, { ...tag, origin }, payload)
    const decoded = codec.decode(payload)
    if ('value' in decoded) onDelivered({ origin, value: decoded.value })
  }

  const receivePayload = async (origin: PeerId, instance: BroadcastInstance, payload: Uint8Array) => {
    const decoded = codec.decode(payload)
    if ('fault' in decoded) return mesh.blame({ peer: origin, kind: decoded.fault, tag })
    const digest = digestOf(tag, origin, payload)
    instance.receive({ digest, payload })
    offerCopy(mesh, { ...tag, origin }, payload)
    await sendVote('echo', origin, digest)
  }

  const receive = async ({ from, tag: received, payload }: Delivery, signal: AbortSignal) => {
    const origin = received.kind === tag.kind ? from : received.origin
    const instance = origin === undefined ? undefined : open.get(origin)
    if (origin === undefined || instance === undefined) return

    if (received.kind === tag.kind) await receivePayload(origin, instance, payload)

    if (received.kind === 'echo' || received.kind === 'ready') {
      const digest = toHex(payload)
      instance.count(received.kind, digest, from)
      if (instance.claimReady(digest)) await sendVote('ready', origin, digest)
    }

    if (instance.payload !== undefined) return deliver(origin, instance.payload)
    const missing = instance.claimMissing()
    if (missing === undefined) return
    const isWanted = (copy: Uint8Array) => digestOf(tag, origin, copy) === missing.digest
    fetchCopy(mesh, { ...tag, origin }, { ...missing, isWanted, signal }).then(
      (copy) => fetched.push({ origin, copy }),
      () => {}, // aborted
    )
  }

  await withChildSignal(parent, async (signal) => {
    await mesh.publish(tag, codec.encode(own))
    const deliveries = mapAsync(mesh.listen({ step, phase, round }, { signal }), (delivery) => ({ delivery }))
    const events = merge<BroadcastEvent>([deliveries, untilAborted(fetched, signal, () => {})], signal)
    for await (const event of events) {
      if ('delivery' in event) await receive(event.delivery, signal)
      else if (open.has(event.origin)) deliver(event.origin, event.copy)
      if (open.size === 0) return
    }
  })
}

/** Returns the digest that members vote on. It also covers tag and origin, so a vote fits only one broadcast. */
export function digestOf(tag: Tag, origin: PeerId, payload: Uint8Array): string {
  return toHex(sha256(`${formatTag({ ...tag, origin })}\n`, payload))
}

export type BroadcastVote = 'echo' | 'ready'

export interface Thresholds {
  /** A member sends READY once it has this many ECHO votes for one digest. */
  readonly echoes: number
  /** A member sends READY once it has this many READY votes for one digest, even without enough ECHO votes. */
  readonly amplify: number
  /** A member delivers the payload once it has this many READY votes for one digest. */
  readonly decide: number
}

export function thresholdsFor(n: number, f: number): Thresholds {
  return { echoes: Math.floor((n + f) / 2) + 1, amplify: f + 1, decide: 2 * f + 1 }
}

export interface HashedPayload {
  readonly digest: string
  readonly payload: Uint8Array
}

export interface MissingPayload {
  readonly digest: string
  /** Members that echoed the digest, and so claim to have the payload. */
  readonly holders: ReadonlySet<PeerId>
  /**
   * Whether to request the payload at once. True if its original sender has already sent this member a different
   * payload, so waiting for the right one is pointless.
   */
  readonly isUrgent: boolean
}

/** Tracks the payload and the votes that this member has received for one sender's broadcast. Sends no messages. */
export class BroadcastInstance {
  readonly #thresholds: Thresholds
  readonly #votes: Readonly<Record<BroadcastVote, Map<string, Set<PeerId>>>> = {
    echo: new Map(),
    ready: new Map(),
  }
  #received: HashedPayload | undefined
  #hasSentReady = false
  #isRequested = false
  /** The digest of the payload to deliver; undefined until a digest has 2f+1 READY votes. */
  #decided: string | undefined

  constructor(thresholds: Thresholds) {
    this.#thresholds = thresholds
  }

  receive(payload: HashedPayload): void {
    this.#received = payload
  }

  count(vote: BroadcastVote, digest: string, from: PeerId): void {
    const votes = this.#votes[vote]
    votes.set(digest, (votes.get(digest) ?? new Set()).add(from))
    if (this.#countOf('ready', digest) >= this.#thresholds.decide) this.#decided = digest
  }

  /** Whether this member must now send READY for `digest`. True at most once: a member sends only one READY. */
  claimReady(digest: string): boolean {
    const { echoes, amplify } = this.#thresholds
    const isDue = this.#countOf('echo', digest) >= echoes || this.#countOf('ready', digest) >= amplify
    if (this.#hasSentReady || !isDue) return false
    this.#hasSentReady = true
    return true
  }

  get payload(): Uint8Array | undefined {
    return this.#received !== undefined && this.#received.digest === this.#decided
      ? this.#received.payload
      : undefined
  }

  /**
   * If 2f+1 READY votes have decided on a payload that this member lacks, returns the payload's digest and the members
   * that claim to have it. Later calls return undefined, so that the payload is requested only once.
   */
  claimMissing(): MissingPayload | undefined {
    const digest = this.#decided
    if (digest === undefined || this.#isRequested || this.payload !== undefined) return undefined
    this.#isRequested = true
    const holders = this.#votes.echo.get(digest) ?? new Set<PeerId>()
    return { digest, holders, isUrgent: this.#received !== undefined }
  }

  #countOf(vote: BroadcastVote, digest: string): number {
    return this.#votes[vote].get(digest)?.size ?? 0
  }
}

const nextHolderAfterMs: Milliseconds = 500

/**
 * Lets other members fetch the payload that the member `tag.origin` broadcast, in case they missed it. Replaces an
 * earlier offer under this tag.
 */
export function offerCopy(mesh: Mesh, tag: Tag, payload: Uint8Array): void {
  // The mesh copies offered bytes, but not the results of a function. Payloads never change, so a copy would waste
  // memory.
  mesh.offer(copyTag(tag), () => payload)
}

export interface CopyRequest {
  /** Members that claim to have the payload. They are asked first. */
  readonly holders: ReadonlySet<PeerId>
  readonly isWanted: (payload: Uint8Array) => boolean
  /** Whether to send the first request at once. False if the payload may still arrive from its original sender. */
  readonly isUrgent: boolean
  readonly signal: AbortSignal
}

/**
 * Fetches a missing payload from other members. Asks one more member every 500 ms, starting with the `holders`.
 *
 * An answer that `isWanted` rejects is ignored, and the answering member is not blamed. That member may be honest,
 * because an attacker can broadcast different payloads to different members.
 */
export async function fetchCopy(
  mesh: Mesh,
  tag: Tag,
  { holders, isWanted, isUrgent, signal: parent }: CopyRequest,
): Promise<Uint8Array> {
  const others = mesh.members.map(({ peer }) => peer).filter((peer) => peer !== mesh.self)
  const order = others.toSorted((a, b) => Number(holders.has(b)) - Number(holders.has(a)))
  return withChildSignal(parent, async (signal) => {
    const { promise: found, resolve } = Promise.withResolvers<Uint8Array>()
    let isFound = false
    const accept = (payload: Uint8Array) => {
      if (!isWanted(payload)) return
      isFound = true
      resolve(payload)
    }
    if (!isUrgent) await mesh.clock.sleep(nextHolderAfterMs, { signal })
    for (const peer of order) {
      if (isFound || signal.aborted) break
      mesh.ask(peer, copyTag(tag), { signal }).then(accept, () => {}) // another member has it
      await Promise.race([found, mesh.clock.sleep(nextHolderAfterMs, { signal })])
    }
    return abortable(found, signal)
  })
}

function copyTag({ step, phase, round, origin }: Tag): Tag {
  return { step, phase, kind: 'copy', round, ...(origin === undefined ? {} : { origin }) }
}
