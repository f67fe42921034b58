/**
 * Publications: signed announcements together with their payloads.
 *
 * This peer keeps its own publications, and also those that other members sent to everyone. So a member can pull a
 * payload from this peer even if the original sender is slow or gone.
 */

import { type Envelope, encodeAnnouncement, type Sign, signEnvelope } from '../../gossip/announcement.ts'
import { type ChunkHashes, hashLargePayload, payloadDigest, sameBytes } from '../../gossip/chunks.ts'
import type { DescribeTag, PeerId, Step, Tag } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import { type BytesOrFile, loadBytes } from '../../util/stored-data.ts'
import { copyBytes, isFrozen } from '../../util/typed-array.ts'
import type { Payload, StepMemory } from '../pull/payload.ts'

export interface Publication {
  readonly envelope: Envelope
  /** The signed part of the announcement. */
  readonly signed: Uint8Array
  /** The members that may pull the payload. */
  readonly readers: 'all' | Set<PeerId>
  /** Undefined while this peer is still pulling the payload. */
  payload: Payload | undefined
}

export function mayRead({ readers }: Publication, peer: PeerId): boolean {
  return readers === 'all' || readers.has(peer)
}

export function allowReading({ readers }: Publication, peer: PeerId): void {
  if (readers !== 'all') readers.add(peer)
}

/**
 * Encodes the announcement of a publication. The announcement contains the payload if this peer has the payload and the
 * payload has at most `inlineLimit` bytes.
 */
export function announcementOf({ signed, payload }: Publication, inlineLimit: number): Uint8Array {
  const isSmall = payload !== undefined && payload.bytes.byteLength <= inlineLimit
  // An announcement may wait in a queue until the memory of its payload holds another payload.
  return encodeAnnouncement(
    signed,
    isSmall && !payload.isForgotten?.() ? loadBytes(payload.bytes) : undefined,
  )
}

/**
 * Keeps the announced messages of recent steps, so that other members can pull their payloads. The payloads are shared
 * with the inbox and the outbox, not copied.
 */
export class PublicationStore {
  readonly #steps = new Map<Step, Map<string, Publication[]>>()
  readonly #window: number

  constructor(window: number) {
    this.#window = window
  }

  add(publication: Publication): void {
    const { from, tag } = publication.envelope
    const ofStep = this.#steps.get(tag.step) ?? new Map<string, Publication[]>()
    this.#steps.set(tag.step, ofStep)
    const key = keyOf(from, tag)
    ofStep.set(key, [...(ofStep.get(key) ?? []), publication])
  }

  /**
   * Finds a publication by its sender, tag and payload digest. Sender and tag are not enough: an attacker can send
   * conflicting payloads, and `Mesh.offer` can give each member a different one.
   */
  find(from: PeerId, tag: Tag, digest: Uint8Array): Publication | undefined {
    const publications = this.#steps.get(tag.step)?.get(keyOf(from, tag)) ?? []
    return publications.find(({ envelope }) => sameBytes(envelope.digest, digest))
  }

  /**
   * Stores an answer, and lets the member `asker` pull it.
   *
   * The member loses access to older answers of the same kind. For example, the model of step 8 replaces the model of
   * step 7. Otherwise a member could fill this peer's disk or memory by asking in every step.
   *
   * Several members can share a stored answer, which is deleted once none of them needs it.
   */
  replaceAnswer(answer: Publication, asker: PeerId): void {
    if (answer.readers === 'all') return
    const { from, tag, digest } = answer.envelope
    for (const [step, ofStep] of this.#steps) {
      const key = keyOf(from, { ...tag, step })
      const earlier = ofStep.get(key) ?? []
      for (const { readers } of earlier) if (readers !== 'all') readers.delete(asker)
      ofStep.set(
        key,
        earlier.filter(({ readers }) => readers === 'all' || readers.size > 0),
      )
    }
    const known = this.find(from, tag, digest)
    allowReading(known ?? answer, asker)
    if (known === undefined) this.add(answer)
  }

  /** The publications that all members may read, grouped by step. The steps are not sorted. */
  *forAll(): Generator<Publication, void> {
    for (const ofStep of this.#steps.values())
      for (const publications of ofStep.values())
        for (const publication of publications) if (publication.readers === 'all') yield publication
  }

  /** Forgets the publications that are more than `window` steps older than `step`. */
  advance(step: Step): void {
    for (const old of this.#steps.keys()) if (old < step - this.#window) this.#steps.delete(old)
  }
}

function keyOf(from: PeerId, tag: Tag): string {
  return `${from} ${formatTag(tag)}`
}

export interface PublisherOptions {
  readonly self: PeerId
  readonly rosterDigest: Uint8Array
  readonly sign: Sign
  readonly describe: DescribeTag
  readonly publications: PublicationStore
  /** The memory in which this peer's large payloads may lie. */
  readonly memory: StepMemory
}

/** Prepares this peer's payloads for sending: hashes them and signs their announcements. Caches the results. */
export class Publisher {
  readonly #options: PublisherOptions
  /** Caches the publication of each payload object, so that a message that is sent again is not signed again. */
  readonly #published = new WeakMap<BytesOrFile, Promise<Publication>>()
  /** Caches the hashes of each payload, because members may request the same large payload under many tags. */
  readonly #hashes = new WeakMap<BytesOrFile, Promise<ChunkHashes>>()

  constructor(options: PublisherOptions) {
    this.#options = options
  }

  /**
   * Hashes `payload`, signs its announcement, and stores both so that members can pull the payload. Sends nothing.
   *
   * A second call with the same `payload` object returns the first result. So the content of `payload` must never
   * change.
   */
  publish(tag: Tag, payload: BytesOrFile): Promise<Publication> {
    const known = this.#published.get(payload)
    if (known !== undefined) return known
    const published = this.#publish(tag, payload)
    this.#published.set(payload, published)
    return published
  }

  /**
   * Like `publish`, but for the answer to a request (`Mesh.ask`).
   *
   * If the answer is a byte array, the method copies it, because the caller may overwrite the array later. There is no
   * copy if the array is frozen (`declareFrozen`) or already published under `tag`.
   */
  async publishAnswer(tag: Tag, answer: BytesOrFile): Promise<Publication> {
    const known = await this.#published.get(answer)
    // The same payload can be published under one tag and offered under another tag. In this case the offer needs its
    // own publication.
    if (known !== undefined && formatTag(known.envelope.tag) === formatTag(tag)) return known
    if (answer instanceof Uint8Array && !isFrozen(answer)) return this.#publish(tag, copyBytes(answer))
    return known === undefined ? this.publish(tag, answer) : this.#publish(tag, answer)
  }

  /** Hashes each payload once, so its content must never change. */
  hash(payload: BytesOrFile): Promise<ChunkHashes> {
    const known = this.#hashes.get(payload)
    if (known !== undefined) return known
    const hashing = hashLargePayload(payload)
    this.#hashes.set(payload, hashing)
    // Otherwise this peer could sign the digest of another payload.
    if (payload instanceof Uint8Array) this.#options.memory.keepDuring(payload, hashing)
    return hashing
  }

  async #publish(tag: Tag, bytes: BytesOrFile): Promise<Publication> {
    const { self, rosterDigest, sign, describe, publications, memory } = this.#options
    const hashes = await this.hash(bytes)
    const digest = payloadDigest(hashes, bytes.byteLength)
    // A slow pull must not keep the file of a forgotten publication on disk.
    const isForgotten = () =>
      bytes instanceof Uint8Array
        ? memory.isReleased(bytes)
        : publications.find(self, tag, digest) === undefined
    const payload = { bytes, hashes, isForgotten }
    const known = publications.find(self, tag, digest)
    if (known !== undefined) {
      // After a restart, members relay this peer's old announcement to it, even if none of them has the payload.
      known.payload ??= payload
      return known
    }
    const envelope = { rosterDigest, from: self, tag, digest, byteLength: bytes.byteLength }
    const publication: Publication = {
      envelope,
      signed: signEnvelope(envelope, sign),
      readers: describe(tag)?.audience === 'all' ? 'all' : new Set<PeerId>(),
      payload,
    }
    publications.add(publication)
    return publication
  }
}
