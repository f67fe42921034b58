/** Gives an attack on timing the encoded messages of a round with commitments. */
import type { Mesh, PeerId } from '../../../messaging/mesh.ts'
import type { CommitmentControl } from '../../../messaging/update-control.ts'
import { wrapMesh } from '../../../messaging/wrap-mesh.ts'
import { updateTags } from '../updates/positions.ts'
import { closingFor, closingListTags, closingTags, commitTags, encodeList } from './commitment-messages.ts'

/** Returns the control, and the mesh whose outgoing messages it can redirect. */
export function controlCommitments(
  network: Mesh,
  trainers: readonly PeerId[],
): { readonly mesh: Mesh; readonly control: CommitmentControl } {
  let sender = network
  return {
    mesh: wrapMesh(network, {
      publish: (tag, payload, options) => sender.publish(tag, payload, options),
      offer: (tag, payload) => sender.offer(tag, payload),
    }),
    control: {
      network,
      trainers,
      tags: { commitment: commitTags, closing: closingTags, list: closingListTags, update: updateTags },
      encodeClosing(commitments) {
        const list = encodeList(trainers, commitments)
        return { list, closing: closingFor(trainers, list) }
      },
      sendThrough(mesh) {
        sender = mesh
      },
    },
  }
}
