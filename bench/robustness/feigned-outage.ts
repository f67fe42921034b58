/** Attackers that pretend to one site that they are offline, so that it changes its rule, and attack the others. */
import { interceptMessages } from '../../src/attack/intercept.ts'
import type { Attack } from '../../src/attack/parse-attack.ts'
import type { Mesh } from '../../src/messaging/mesh.ts'

/** The first site gets invalid vectors. Sending it nothing would have no effect, because members forward messages. */
export function absentForFirstSite(attack: Attack): Attack {
  const spoiling = (mesh: Mesh) =>
    interceptMessages(mesh, async ({ payload, recipients, send }) => {
      const first = mesh.members[0]?.peer
      await send(payload, { to: recipients.filter((peer) => peer !== first) })
      // These bytes are NaN as float32.
      await send(new Uint8Array(payload.length).fill(0xff), {
        to: recipients.filter((peer) => peer === first),
      })
    })
  return { ...attack, wrapMesh: (mesh, context) => attack.wrapMesh(spoiling(mesh), context) }
}
