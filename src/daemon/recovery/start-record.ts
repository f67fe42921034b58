/**
 * Records on disk that training has started, before the first training message is published.
 *
 * A restarted peer that finds this record must not begin again at step 1. It would sign a second, different message
 * under the same tag, which other members take as proof of an attack. Instead it rejoins the run, or fails with
 * DAEMON_ALREADY_BEGAN if the protocol does not let members return.
 */
import type { Mesh } from '../../messaging/mesh.ts'
import { wrapMesh } from '../../messaging/wrap-mesh.ts'

/**
 * Returns a mesh that holds back training messages (step 1 or later) until the start of training is noted on disk.
 *
 * @param record writes the note. Called once, at the first training message. If it rejects, so does `publish`
 */
export function recordStartBeforePublishing(mesh: Mesh, record: () => Promise<void>): Mesh {
  let recorded: Promise<void> | undefined
  let isRecorded = false
  const pendingOffers: (() => void)[] = []
  const recordOnce = () => {
    recorded ??= record().then(() => {
      isRecorded = true
      for (const offer of pendingOffers) offer()
    })
    return recorded
  }
  return wrapMesh(mesh, {
    async publish(tag, payload, options) {
      // Messages of step 0 have the same content after a restart, so they may be repeated.
      if (tag.step > 0) await recordOnce()
      return mesh.publish(tag, payload, options)
    },
    offer(tag, payload) {
      if (tag.step === 0 || isRecorded) return mesh.offer(tag, payload)
      // Copy the payload now, because the caller may reuse its memory after the call.
      const offered = typeof payload === 'function' ? payload : payload.slice()
      pendingOffers.push(() => mesh.offer(tag, offered))
      // Ignore the error here. `publish` and the owner of `record` report it.
      recordOnce().catch(() => {})
    },
  })
}
