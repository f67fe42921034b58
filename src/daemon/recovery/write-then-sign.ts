/**
 * Keeps a peer from equivocating by accident after a restart.
 *
 * A peer that repeated a step would compute a different vector, and sign it under the same tag as before. The other
 * members would take the two signatures as proof of an attack. So the peer *reserves* each step: it writes the step's
 * number to disk before it publishes in the step. After a restart, the peer skips all reserved steps, unless
 * it has also stored their messages (daemon/saved-rounds, stopped-round.ts).
 *
 * An offer reserves its step too. So a protocol must never publish or offer under a step that f members can choose.
 */

import type { Mesh, Step, Tag } from '../../messaging/mesh.ts'
import { wrapMesh } from '../../messaging/wrap-mesh.ts'
import type { MessageStore, NewMessage } from '../../protocols/round-saver.ts'
import { copyBytes } from '../../util/typed-array.ts'
import type { RecoveryRules } from './recovery-rules.ts'

/**
 * Returns the mesh of a member that can return. It drops the messages that `rules` forbid. For example, a peer that has
 * given up a step may publish nothing more in that step.
 *
 * @param record writes to disk the highest step in which this process may publish. If the write fails, `publish`
 *   rejects with the same error, and no more training messages are published
 */
export function publishReserved(
  mesh: Mesh,
  rules: Pick<RecoveryRules, 'mayPublish' | 'reserve' | 'published'>,
  record: (floor: Step) => Promise<void>,
  saved?: MessageStore,
): Mesh {
  let recorded = Promise.resolve()
  return writeThenSign(mesh, saved, async (tag) => {
    const { step } = tag
    if (hasConstantPayload(tag)) return true
    if (!rules.mayPublish(step)) return false
    const floor = rules.reserve(step)
    if (floor !== undefined) recorded = recorded.then(() => record(floor))
    await recorded
    // Check again, because the rules may have interrupted the step during the write.
    if (!rules.mayPublish(step)) return false
    rules.published(step)
    return true
  })
}

/**
 * Returns the mesh of a member that cannot return. It reserves the whole run: a restart fails with DAEMON_ALREADY_BEGAN.
 *
 * @param record notes on disk that training has begun. Called once. If it rejects, so does `publish`
 */
export function recordStartBeforePublishing(mesh: Mesh, record: () => Promise<void>): Mesh {
  let recorded: Promise<void> | undefined
  return writeThenSign(mesh, undefined, async ({ step }) => {
    if (step === 0) return true
    recorded ??= record()
    await recorded
    return true
  })
}

/**
 * Stores each message, reserves its step, and only then signs it.
 *
 * @param reserve resolves to whether this member may sign under a tag, once that is on disk
 */
function writeThenSign(
  mesh: Mesh,
  saved: MessageStore | undefined,
  reserve: (tag: Tag) => Promise<boolean>,
): Mesh {
  /** A closing is published in the same moment as its list is offered. No crash may separate them. */
  const offers: NewMessage[] = []
  // The next `publish` reports a failure of an offer.
  const ignore = () => {}
  const offerOnceReserved: Mesh['offer'] = (tag, payload) =>
    void reserve(tag).then((isAllowed) => isAllowed && mesh.offer(tag, payload), ignore)
  const storeWithOffers = async (...published: NewMessage[]) => {
    const offered = offers.splice(0)
    await saved?.store([...offered, ...published])
    for (const { tag, bytes } of offered) offerOnceReserved(tag, bytes)
  }
  return wrapMesh(mesh, {
    async publish(tag, bytes, options) {
      if (saved?.isResent(tag)) return
      if (saved && !hasConstantPayload(tag)) await storeWithOffers({ tag, bytes, isOffer: false })
      if (await reserve(tag)) await mesh.publish(tag, bytes, options)
    },
    offer(tag, payload) {
      // Such an answer is the latest position, whatever its tag.
      if (typeof payload === 'function') return offerOnceReserved(tag, payload)
      // The caller may reuse the payload's memory after the call.
      if (saved === undefined) return offerOnceReserved(tag, copyBytes(payload))
      if (saved.isResent(tag)) return
      offers.push({ tag, bytes: copyBytes(payload), isOffer: true })
      queueMicrotask(() => storeWithOffers().catch(ignore))
    },
  })
}

/** Whether messages with this tag always have the same content. Sending them again after a restart is safe. */
export const hasConstantPayload = ({ step, phase }: Tag): boolean => step === 0 || phase === 'done'
