/**
 * Records the number of a step on disk (reserves the step) before publishing any of its messages.
 *
 * A peer that repeated a step after a restart would sign two different messages under the same tag. This would
 * prove that it is an attacker. The reservation tells a new process for which steps the old process may have
 * published messages.
 */
import type { Mesh, Step, Tag } from '../mesh/mesh.ts'
import { wrapMesh } from '../mesh/wrap-mesh.ts'
import type { RecoveryRules } from './recovery-rules.ts'

/**
 * Wraps `mesh` so that this peer cannot publish conflicting messages after a restart. Each step's number is recorded on
 * disk before its messages are sent. Messages that `rules` forbid are dropped, such as those of an interrupted step.
 *
 * @param record writes to disk the highest step for which this process may publish. If it rejects, no more training
 *   messages are published, and `publish` rejects with the same error
 */
export function publishReserved(
  mesh: Mesh,
  rules: RecoveryRules,
  record: (floor: Step) => Promise<void>,
): Mesh {
  let recorded = Promise.resolve()
  /** Resolves to true if messages of `step` may be published. First records the step on disk, if necessary. */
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

/**
 * Whether messages with this tag always have the same content. If so, they may be published again after a
 * restart.
 */
function isConstant({ step, phase }: Tag): boolean {
  return step === 0 || phase === 'done'
}
