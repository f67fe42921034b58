/** The messages that a member has signed in its latest rounds, and an update to which it has only committed. */

import type { Step, Tag } from '../../messaging/mesh.ts'
import { formatTag } from '../../messaging/tag.ts'
import type { NewMessage } from '../../protocols/round-saver.ts'
import { copyBytes } from '../../util/typed-array.ts'
import { readPayload, type StoredMessage, type StoredRound, writePayload } from './round-file.ts'

export class SentMessages {
  /** The first step of which no message is forgotten. */
  #since: Step
  readonly #messages = new Map<string, NewMessage | StoredMessage>()

  constructor({ since, messages }: Pick<StoredRound, 'since' | 'messages'> = { since: 1, messages: [] }) {
    this.#since = since
    for (const message of messages) this.#messages.set(formatTag(message.tag), message)
  }

  get since(): Step {
    return this.#since
  }

  get newestStep(): Step {
    return Math.max(0, ...this.#messages.values().map(({ tag }) => tag.step))
  }

  get hasUnwritten(): boolean {
    return this.#messages.values().some((message) => 'bytes' in message)
  }

  has(tag: Tag): boolean {
    return this.#messages.has(formatTag(tag))
  }

  add(message: NewMessage): void {
    const { tag } = message
    if (tag.step >= this.#since && !this.has(tag)) this.#messages.set(formatTag(tag), message)
  }

  /** Returns the forgotten messages that were written. */
  forgetBefore(step: Step): StoredMessage[] {
    this.#since = Math.max(this.#since, step)
    const old = [...this.#messages.values()].filter(({ tag }) => tag.step < step)
    for (const { tag } of old) this.#messages.delete(formatTag(tag))
    return old.filter((message) => 'payload' in message)
  }

  /** Forgets the messages before `step`, and copies the others, so that their files and their callers' memory can go. */
  async keepInMemory(step: Step, data: string): Promise<void> {
    this.forgetBefore(step)
    for (const [key, message] of this.#messages) {
      const { tag, isOffer } = message
      const bytes = 'bytes' in message ? copyBytes(message.bytes) : await readPayload(data, message)
      if (bytes === undefined) this.forgetBefore(tag.step + 1)
      else this.#messages.set(key, { tag, isOffer, bytes })
    }
  }

  /** Writes the new payloads to the state directory `data`. Returns all messages, for the round's file. */
  async write(data: string): Promise<StoredMessage[]> {
    const written: StoredMessage[] = []
    for (const [key, message] of this.#messages) {
      const { tag, isOffer } = message
      const payload = 'bytes' in message ? await writePayload(data, tag, message.bytes) : message.payload
      this.#messages.set(key, { tag, isOffer, payload })
      written.push({ tag, isOffer, payload })
    }
    return written
  }
}
