/**
 * Stores the simulator's messages until their step is discarded. Each message exists as one object, which all its
 * receivers share. Publishing the same payload under the same tag again gives the sender the same object.
 *
 * A real peer signs a message to prove who sent it, and hashes it to compare it with other messages. The simulator
 * needs neither. Only the sender's mesh can create the object, and two messages are equal only if they are the same
 * object.
 */
import type { MessageClaim } from '../../messaging/inbox.ts'
import type { Delivery, PeerId, Step, Tag } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import type { StoredBytes } from '../../util/stored-data.ts'
import { deriveSeed } from './message-random.ts'
import type { PayloadFiles } from './payload-files.ts'
import { digestPayload, type TraceEntry, traceEntry } from './trace.ts'

export interface SimPublication extends MessageClaim, Delivery {
  readonly tagText: string
  readonly origin: number
  readonly key: number
  readonly digest: string
  readonly traceEntry: TraceEntry
  /**
   * Whether an adversary can overhear the publication. True if it is sent to all members, or if its kind of message is
   * public.
   */
  readonly isOpen: boolean
  readonly lossy: boolean
  /** Members that have the publication or will certainly get it. */
  readonly reached: MemberSet
  /** Present if reading `payload` may load it from this file. */
  readonly file?: StoredBytes | undefined
}

export interface PublicationContent {
  readonly from: PeerId
  readonly origin: number
  readonly tag: Tag
  /** The published bytes. They must not change afterwards. */
  readonly payload: Uint8Array
  readonly isOpen: boolean
  readonly lossy?: boolean
}

export class Publications {
  readonly #seed: number
  readonly #members: number
  readonly #bySender = new Map<Step, Map<string, SimPublication[]>>()
  readonly #files: PayloadFiles | undefined

  constructor(seed: number, members: number, files?: PayloadFiles) {
    this.#files = files
    this.#seed = seed
    this.#members = members
  }

  /**
   * Stores a publication. If the member has published the same payload under this tag before, returns the existing
   * record.
   */
  record({ from, origin, tag, payload, isOpen, lossy = false }: PublicationContent): SimPublication {
    const ofStep = this.#bySender.get(tag.step) ?? new Map<string, SimPublication[]>()
    this.#bySender.set(tag.step, ofStep)
    const tagText = formatTag(tag)
    const name = `${from} ${tagText}`
    const before = ofStep.get(name) ?? []
    ofStep.set(name, before)
    const same = before.find((publication) => areEqual(publication.payload, payload))
    if (same !== undefined) return same
    const identity = String(before.length)
    const key = deriveSeed(this.#seed, name, identity)
    const reach = new MemberSet(this.#members)
    reach.add(origin)
    const { byteLength } = payload
    // Receivers share this copy of the tag, because the origin can still change its own tag object.
    const kept = {
      from,
      origin,
      tag: Object.freeze({ ...tag }),
      tagText,
      payload,
      byteLength,
    }
    const digest = digestPayload(payload)
    const inTrace = traceEntry(`${name} ${identity} ${byteLength} ${digest}`)
    const inFile = this.#files?.add(payload, tag.step)
    const made: SimPublication = {
      ...kept,
      isOpen,
      lossy,
      identity,
      key,
      digest,
      traceEntry: inTrace,
      reached: reach,
      ...(inFile && { file: inFile.file }),
    }
    if (inFile) Object.defineProperty(made, 'payload', { get: inFile.load })
    before.push(made)
    return made
  }

  *[Symbol.iterator](): Generator<SimPublication, void, undefined> {
    for (const ofStep of this.#bySender.values())
      for (const publications of ofStep.values()) yield* publications
  }

  forgetBefore(step: Step): void {
    for (const old of this.#bySender.keys()) if (old < step) this.#bySender.delete(old)
  }
}

function areEqual(a: Uint8Array, b: Uint8Array): boolean {
  return a === b || Buffer.compare(a, b) === 0
}

/**
 * A set of member indices, stored as a bitmap. The simulator uses it to track which members a message has reached. Most
 * messages reach all members at once, so `addAll` is made cheap: it only sets a count, and needs no bitmap.
 */
export class MemberSet {
  readonly #members: number
  /**
   * Bit i is 1 if member i is in the set. An empty or a full set may have no bitmap; `#size` then tells which it is.
   */
  #bits: Uint32Array | undefined
  #size = 0

  constructor(members: number) {
    this.#members = members
  }

  get isComplete(): boolean {
    return this.#size === this.#members
  }

  has(member: number): boolean {
    if (this.isComplete) return true
    return (((this.#bits?.[member >>> 5] ?? 0) >>> (member & 31)) & 1) === 1
  }

  addAll(): void {
    this.#size = this.#members
    this.#bits = undefined
  }

  add(member: number): void {
    if (this.has(member)) return
    const bits = this.#bits ?? new Uint32Array((this.#members + 31) >>> 5)
    bits[member >>> 5] = (bits[member >>> 5] ?? 0) | (1 << (member & 31))
    this.#bits = bits
    this.#size += 1
  }

  delete(member: number): void {
    if (!this.has(member)) return
    const bits = this.#bits ?? new Uint32Array((this.#members + 31) >>> 5).fill(0xffffffff)
    bits[member >>> 5] = (bits[member >>> 5] ?? 0) & ~(1 << (member & 31))
    this.#bits = bits
    this.#size -= 1
  }

  /** Yields the indices of the members that are not in the set. */
  *missing(): Generator<number, void, undefined> {
    if (this.isComplete) return
    for (let first = 0; first < this.#members; first += 32) {
      if (this.#bits?.[first >>> 5] === 0xffffffff) continue
      const end = Math.min(first + 32, this.#members)
      for (let member = first; member < end; member++) if (!this.has(member)) yield member
    }
  }
}
