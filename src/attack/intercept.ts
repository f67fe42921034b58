/**
 * Changes the messages that a protocol sends. An attacker runs the honest protocol code over a wrapped mesh; a handler
 * decides what the other members receive. The same wrapper works in the simulator and in a daemon.
 *
 * An attacker can do what the holder of one key can do: send different messages to different members, send nothing,
 * send late or again, or send garbage. It cannot send in another member's name, nor stop messages between honest
 * members. Its protocol code receives its own honest message, and so continues as if nothing had changed. The exception
 * is a daemon with a large model (daemon/learner/honest-view.ts).
 */

import type { Mesh, PeerId, Tag } from '../messaging/mesh.ts'
import { wrapMesh } from '../messaging/wrap-mesh.ts'
import { loadBytes } from '../util/stored-data.ts'
import { copyBytes } from '../util/typed-array.ts'

/**
 * An attacker's outgoing message, caught before any other member receives it. The attacker runs the normal protocol
 * code, so the message is still the honest one.
 */
export interface InterceptedMessage {
  readonly tag: Tag
  readonly payload: Uint8Array
  /** The members that would receive the honest message, without the attacker itself. */
  readonly recipients: readonly PeerId[]
  /**
   * How the message is sent: published to everyone (`all`), published only to selected members (`some`), or sent on
   * request (`asked`).
   */
  readonly means: 'all' | 'some' | 'asked'
  /**
   * Sends `payload` in place of the honest payload. `to` and `tag` default to those of the honest message.
   *
   * The payload is normally published. But if the honest message was an offer and the tag is unchanged, the payload is
   * offered instead.
   */
  send(payload: Uint8Array, options?: { readonly to?: readonly PeerId[]; readonly tag?: Tag }): Promise<void>
}

export type MessageHandler = (message: InterceptedMessage) => Promise<void>

/**
 * Returns a mesh that passes some outgoing messages to `handler` instead of sending them, and sends the rest unchanged.
 *
 * @param isAttacked returns true for the tags whose messages go to `handler`. By default, these are the tags of vectors
 */
export function interceptMessages(mesh: Mesh, handler: MessageHandler, isAttacked = isVector): Mesh {
  return wrapMesh(mesh, {
    async publish(tag, payload, options) {
      if (!isAttacked(tag)) return mesh.publish(tag, payload, options)
      const { to } = options ?? {}
      if (to === undefined || to.includes(mesh.self)) await mesh.publish(tag, payload, { to: [mesh.self] })
      const recipients = otherMembers(mesh).filter((peer) => to?.includes(peer) ?? true)
      await handler({
        tag,
        payload,
        recipients,
        means: to === undefined ? 'all' : 'some',
        send: (forged, { to = recipients, tag: under = tag } = {}) =>
          mesh.publish(under, forged, { ...options, to }),
      })
    },
    offer(tag, payload) {
      if (!isAttacked(tag)) return mesh.offer(tag, payload)
      const honest = (asker: PeerId) => (typeof payload === 'function' ? payload(asker) : payload)
      const recipients = otherMembers(mesh).filter((peer) => honest(peer) !== undefined)
      const answers = new Map<PeerId, Uint8Array>()
      // Members may have asked before their answer was ready. So each change needs a new offer, which also answers
      // these members.
      const offerAnswers = () =>
        mesh.offer(tag, (asker) => (asker === mesh.self ? honest(asker) : answers.get(asker)))
      offerAnswers()
      const [first] = recipients
      const own = first === undefined ? undefined : honest(first)
      if (own === undefined) return
      const handled = handler({
        tag,
        payload: loadBytes(own),
        recipients,
        means: 'asked',
        async send(forged, { to = recipients, tag: under = tag } = {}) {
          if (under !== tag) return mesh.publish(under, forged, { to })
          for (const peer of to) answers.set(peer, forged)
          offerAnswers()
        },
      })
      // If the handler fails, the members that ask get no answer.
      handled.catch(() => {})
    },
  })
}

/**
 * Like `interceptMessages`, but the protocol code does not wait for `handler`.
 *
 * If `handler` rejects, the error is ignored and the message is not sent. Two errors are expected:
 * - the mesh has closed in the meantime;
 * - the handler tried out forged vectors on the attacked rule, and the rule refused these vectors.
 */
export function interceptMessagesLater(mesh: Mesh, handler: MessageHandler, isAttacked = isVector): Mesh {
  const start: MessageHandler = async (message) => {
    handler(message).catch(() => {})
  }
  return interceptMessages(mesh, start, isAttacked)
}

function isVector({ kind }: Tag): boolean {
  return kind === 'value'
}

function otherMembers(mesh: Mesh): PeerId[] {
  return mesh.members.map(({ peer }) => peer).filter((peer) => peer !== mesh.self)
}

/** Returns a copy of the vector in `payload`. */
export function decodeVector(payload: Uint8Array): Float32Array {
  return new Float32Array(copyBytes(payload).buffer)
}

/** Returns the bytes of `vector` without copying them. */
export function encodeVector(vector: Float32Array): Uint8Array {
  return new Uint8Array(vector.buffer, vector.byteOffset, vector.byteLength)
}
