/**
 * Saves traffic when members exchange their models several times in a row.
 *
 * A member whose model has not changed since the previous exchange sends an empty payload. Receivers then use this
 * member's previous model again. They get exactly the same models as without the saving, so all proofs still hold. An
 * attacker gains nothing, because it could also send its previous model again.
 */
import { deliveryOf } from '../../messaging/delivery.ts'
import type { Delivery, Mesh, PeerId, Step, Tag, TagPattern } from '../../messaging/mesh.ts'
import { matchesTag } from '../../messaging/tag.ts'
import { wrapMesh } from '../../messaging/wrap-mesh.ts'
import { sha256, toHex } from '../../util/digest.ts'
import type { BytesOrFile } from '../../util/stored-data.ts'
import { updateWindow } from './updates/positions.ts'
import { digestPass } from './updates/update-passes.ts'

/**
 * Returns a mesh that sends an empty payload in place of an unchanged model, and restores the full model on receipt.
 */
export function omitRepeatedModels(mesh: Mesh): Mesh {
  /** Identifies the last model sent to each recipient, to detect a repeat. The value is "<step>/<round>/<digest>". */
  const sent = new Map<PeerId, string>()
  return wrapMesh(mesh, {
    async publish(tag, payload, options) {
      if (!isModel(tag)) return mesh.publish(tag, payload, options)
      const digest = mesh.scratch
        ? await mesh.scratch.run(digestPass, { bytes: payload })
        : toHex(sha256(payload))
      const keyIn = (round: number) => `${tag.step}/${round}/${digest}`
      const recipients = options?.to ?? mesh.members.map(({ peer }) => peer)
      const isRepeated = recipients.every((peer) => sent.get(peer) === keyIn(tag.round - 1))
      for (const peer of recipients) sent.set(peer, keyIn(tag.round))
      return mesh.publish(tag, isRepeated ? new Uint8Array() : payload, options)
    },
    listen(pattern, options) {
      if (!isModel(pattern)) return mesh.listen(pattern, options)
      const { round: _, ...allRounds } = pattern
      return restoreModels(mesh.listen(allRounds, options), pattern)
    },
  })
}

/**
 * Returns a mesh that always publishes the full model.
 *
 * The protocol publishes an empty payload to mean "the same model as before". An attack needs the full model to forge
 * it. So this mesh replaces an empty payload with the previous model.
 */
export function publishFullModels(mesh: Mesh): Mesh {
  let model: Uint8Array = new Uint8Array()
  return wrapMesh(mesh, {
    publish(tag, payload, options) {
      if (!isModel(tag)) return mesh.publish(tag, payload, options)
      if (payload.length > 0) model = payload
      return mesh.publish(tag, model, options)
    },
  })
}

/**
 * Yields the deliveries that match `pattern`, and replaces each empty payload with its sender's previous model.
 *
 * If an empty payload arrives before that model, the delivery is held back until the model has arrived.
 */
async function* restoreModels(deliveries: AsyncIterable<Delivery>, pattern: TagPattern) {
  /**
   * The received payloads, by step, sender and round. An empty payload means "the same model as in the previous round",
   * so the earlier models must be kept.
   */
  const steps = new Map<Step, Map<PeerId, BytesOrFile[]>>()
  for await (const delivery of deliveries) {
    const { from, tag } = delivery
    const payload = delivery.stored ?? delivery.payload
    // The mesh accepts messages up to one window ahead, and keeps them for one window.
    for (const old of steps.keys()) if (old < tag.step - 2 * updateWindow) steps.delete(old)
    const senders = steps.get(tag.step) ?? new Map<PeerId, BytesOrFile[]>()
    const rounds = senders.get(from) ?? []
    steps.set(tag.step, senders.set(from, rounds))
    rounds[tag.round] = payload
    const model = payload.byteLength > 0 ? payload : rounds[tag.round - 1]
    if (model === undefined || model.byteLength === 0) continue
    for (let round = tag.round; round === tag.round || rounds[round]?.byteLength === 0; round++) {
      rounds[round] = model
      const restored: Tag = { ...tag, round }
      if (matchesTag(pattern, restored)) yield deliveryOf(from, restored, model)
    }
  }
}

function isModel({ phase, kind }: TagPattern): boolean {
  return phase === 'model' && kind === 'value'
}
