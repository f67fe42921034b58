/**
 * Keeps a peer from equivocating by accident after a restart.
 *
 * A peer that repeated a step would compute a different vector, and sign it under the same tag as before. The other
 * members would take the two signatures as proof of an attack. So the peer *reserves* each step: it writes the step's
 * number to disk before it publishes in the step. After a restart, the peer skips all reserved steps, unless
 * it has stored their messages (publish-stored.ts).
 */
import type { Mesh, Step, Tag } from '../../messaging/mesh.ts'
import { wrapMesh } from '../../messaging/wrap-mesh.ts'
import type { RecoveryRules } from './recovery-rules.ts'

/**
 * Wraps `mesh` so that the number of a step is on disk before any message of the step is sent.
 *
 * The wrapper also drops messages that `rules` forbid. For example, a peer that has given up a step may publish nothing
 * more in that step.
 *
 * An offer reserves its step too. So a protocol must never publish or offer under a step that f members can choose.
 *
 * @param record writes to disk the highest step in which this process may publish. If the write fails, `publish`
 *   rejects with the same error, and no more training messages are published
 */
export function publishReserved(
  mesh: Mesh,
  rules: RecoveryRules,
  record: (floor: Step) => Promise<void>,
): Mesh {
  let recorded = Promise.resolve()
  /**
   * Resolves to whether this peer may publish in `step`. Before it resolves to true, it saves the step number to disk.
   */
  const isAllowed = async (step: Step): Promise<boolean> => {
    if (!rules.mayPublish(step)) return false
    const floor = rules.reserve(step)
    if (floor !== undefined) recorded = recorded.then(() => record(floor))
    await recorded
    // Check again, because the rules may have interrupted the step during the write.
    if (!rules.mayPublish(step)) return false
    rules.published(step)
    return true
  }
  return wrapMesh(mesh, {
    async publish(tag, payload, options) {
      if (isConstant(tag) || (await isAllowed(tag.step))) await mesh.publish(tag, payload, options)
    },
    offer(tag, payload) {
      // Copy the payload now, because the caller may reuse its memory after the call.
      const offered = typeof payload === 'function' ? payload : payload.slice()
      isAllowed(tag.step).then(
        (allowed) => allowed && mesh.offer(tag, offered),
        // Ignore the error here. `publish` and the owner of `record` report it.
        () => {},
      )
    },
  })
}

/** Whether messages with this tag always have the same content. Sending them again after a restart is safe. */
export function isConstant({ step, phase }: Tag): boolean {
  return step === 0 || phase === 'done'
}
