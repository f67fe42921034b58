/** Lets a restarted member of local steps take a round again without contradicting itself. */

import { isConstant } from '../../daemon/recovery/publish-reserved.ts'
import type { Mesh, Tag } from '../../messaging/mesh.ts'
import { wrapMesh } from '../../messaging/wrap-mesh.ts'
import { updateTags } from '../../protocols/tags.ts'
import { copyBytes } from '../../util/typed-array.ts'
import type { NewMessage } from './sent-messages.ts'

export interface MessageStore {
  /** Resolves once `messages` may be signed. */
  store(messages: readonly NewMessage[]): Promise<void>
  /** Whether this process has sent a message of an earlier one under `tag`. */
  isResent(tag: Tag): boolean
}

/** Wraps `mesh` so that each message is stored before it is signed. Under a tag that was resent, it sends nothing. */
export function publishStored(mesh: Mesh, { store, isResent }: MessageStore): Mesh {
  /** A closing is published in the same moment as its list is offered. No crash may separate them. */
  const offers: NewMessage[] = []
  const storeWithOffers = async (...published: NewMessage[]) => {
    const offered = offers.splice(0)
    await store([...offered, ...published])
    for (const { tag, bytes } of offered) mesh.offer(tag, bytes)
  }
  return wrapMesh(mesh, {
    async publish(tag, bytes, options) {
      if (isResent(tag)) return
      const messages = [{ tag, bytes, isOffer: false }]
      if (options?.commitsTo)
        messages.push({ tag: { ...updateTags, step: tag.step }, bytes: options.commitsTo, isOffer: false })
      if (!isConstant(tag)) await storeWithOffers(...messages)
      await mesh.publish(tag, bytes, options)
    },
    offer(tag, payload) {
      // Such an answer is the latest position, whatever its tag.
      if (typeof payload === 'function') return mesh.offer(tag, payload)
      if (isResent(tag)) return
      offers.push({ tag, bytes: copyBytes(payload), isOffer: true })
      // The next `publish` reports a failure.
      queueMicrotask(() => storeWithOffers().catch(() => {}))
    },
  })
}
