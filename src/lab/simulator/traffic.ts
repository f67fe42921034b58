/**
 * Counts the bytes that daemons would send for the simulated deliveries, before compression and without headers.
 *
 * A daemon announces a large payload, and members download only what they need: no payload that they refuse, none that
 * equals another one of the step (`TagDescription.isOftenEqual`), and none that is outvoted (`decidedBy`) or left out. Whether a
 * member needs a payload can depend on later messages, so each step's downloads stay open until the step is forgotten.
 */
import { defaultInlineBytes, type Step, type Tag, type TagDescription } from '../../messaging/mesh.ts'
import { getOrCreate } from '../../util/get-or-create.ts'
import type { SimPublication } from './publications.ts'

/** All payloads of one step that have the same bytes. */
interface Content {
  readonly byteLength: number
  /** For each member, the one from which it downloads the content, or one of the values below. */
  readonly servers: Int32Array
  /** The tags under which the content was published, and its senders. */
  readonly senders: Map<string, Set<number>>
}

const notReceived = -1
const isOwn = -2

interface OpenStep {
  readonly contents: Map<string, Content>
  /** The content that has outvoted all others under a tag. */
  readonly decided: Map<string, Content>
}

/** Returns the most bytes that a daemon sends under a tag; undefined if the simulated payload has the real size. */
export type DaemonBytes = (tag: Tag) => number | undefined

export class DaemonTraffic {
  readonly #members: number
  readonly #daemonBytes: DaemonBytes | undefined
  readonly #closedBytes: Float64Array
  readonly #open = new Map<Step, OpenStep>()

  constructor(members: number, daemonBytes?: DaemonBytes) {
    this.#daemonBytes = daemonBytes
    this.#members = members
    this.#closedBytes = new Float64Array(members)
  }

  /** Returns the bytes that each member has sent so far. */
  sentBytes(): Float64Array {
    const bytes = this.#closedBytes.slice()
    for (const step of this.#open.values()) addDownloads(step, bytes)
    return bytes
  }

  addPublished(publication: SimPublication, description: TagDescription | undefined): void {
    if (!isDownloaded(publication) || !description?.isOftenEqual) return

    const { origin, tag, tagText } = publication
    const content = this.#contentOf(publication)
    content.servers[origin] = isOwn
    const senders = getOrCreate(content.senders, tagText, () => new Set<number>()).add(origin)
    if (senders.size >= (description.decidedBy ?? Number.POSITIVE_INFINITY))
      this.#stepOf(tag.step).decided.set(tagText, content)
  }

  /**
   * Records that the member `via` passes a message to the member `to`.
   *
   * @param description undefined if `to` refuses the message, or has it already
   */
  addDelivery(
    via: number,
    to: number,
    publication: SimPublication,
    description: TagDescription | undefined,
  ): void {
    if (isDownloaded(publication) && description === undefined) return

    if (isDownloaded(publication) && description?.isOftenEqual) {
      const { servers } = this.#contentOf(publication)
      if (servers[to] === notReceived) servers[to] = via
    } else {
      const { tag, byteLength } = publication
      const bytes = Math.min(byteLength, this.#daemonBytes?.(tag) ?? byteLength)
      this.#closedBytes[via] = (this.#closedBytes[via] ?? 0) + bytes
    }
  }

  forgetBefore(first: Step): void {
    for (const [step, open] of this.#open) {
      if (step >= first) continue
      addDownloads(open, this.#closedBytes)
      this.#open.delete(step)
    }
  }

  #contentOf({ tag, digest, byteLength }: SimPublication): Content {
    return getOrCreate(this.#stepOf(tag.step).contents, `${digest} ${byteLength}`, () => ({
      byteLength,
      servers: new Int32Array(this.#members).fill(notReceived),
      senders: new Map(),
    }))
  }

  #stepOf(step: Step): OpenStep {
    return getOrCreate(this.#open, step, () => ({ contents: new Map(), decided: new Map() }))
  }
}

/** A smaller payload travels inside its announcement, to every recipient. */
export const isDownloaded = ({ byteLength, lossy }: SimPublication): boolean =>
  byteLength > defaultInlineBytes && !lossy

function addDownloads({ contents, decided }: OpenStep, sentBytes: Float64Array): void {
  for (const content of contents.values()) {
    const tags = [...content.senders.keys()]
    const isOutvoted = tags.length > 0 && tags.every((tag) => (decided.get(tag) ?? content) !== content)
    if (isOutvoted) continue

    for (const via of content.servers)
      if (via >= 0) sentBytes[via] = (sentBytes[via] ?? 0) + content.byteLength
  }
}
