/** Which payload each member has announced under one tag. Payloads with the same digest are the same `Content`. */
import type { PeerId } from '../../messaging/mesh.ts'

export class AnnouncedContents<Content> {
  readonly #bySender = new Map<PeerId, Content>()
  readonly #counts = new Map<Content, number>()
  readonly #published = Promise.withResolvers<undefined>()
  readonly #overtaken = Promise.withResolvers<undefined>()
  readonly #decided = Promise.withResolvers<Content>()
  #own: Content | undefined
  #otherSenders = 0

  /** Resolves once this peer has published. */
  get published(): Promise<undefined> {
    return this.#published.promise
  }

  /** Resolves once `overtakenBy` other members have announced. */
  get overtaken(): Promise<undefined> {
    return this.#overtaken.promise
  }

  /** Resolves to the content that `decidedBy` members have announced. */
  get decided(): Promise<Content> {
    return this.#decided.promise
  }

  get own(): Content | undefined {
    return this.#own
  }

  addOwn(self: PeerId, content: Content, { decidedBy }: SenderCounts): void {
    this.#own = content
    this.#add(self, content, decidedBy)
    this.#published.resolve(undefined)
  }

  addOther(sender: PeerId, content: Content, { overtakenBy, decidedBy }: SenderCounts): void {
    if (this.#add(sender, content, decidedBy)) this.#otherSenders += 1
    if (overtakenBy !== undefined && this.#otherSenders >= overtakenBy) this.#overtaken.resolve(undefined)
  }

  /** Returns how many members have this peer's content, if those of `expected` that have not announced yet join them. */
  mostWithOwn(expected: readonly PeerId[]): number {
    const equal = this.#own === undefined ? 0 : (this.#counts.get(this.#own) ?? 0)
    return equal + expected.filter((peer) => !this.#bySender.has(peer)).length
  }

  /** Returns whether the sender is new. */
  #add(sender: PeerId, content: Content, decidedBy: number | undefined): boolean {
    if (this.#bySender.has(sender)) return false

    const count = (this.#counts.get(content) ?? 0) + 1
    this.#bySender.set(sender, content)
    this.#counts.set(content, count)
    if (decidedBy !== undefined && count >= decidedBy) this.#decided.resolve(content)
    return true
  }
}

/** See `TagDescription`. */
export interface SenderCounts {
  readonly overtakenBy?: number | undefined
  readonly decidedBy?: number | undefined
}
