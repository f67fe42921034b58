/**
 * Lets an attacker with a large model under LEARN apply its own forged gradient. It then computes the honest members'
 * model. With its honest gradient it would have to download that model in every round, and delay them meanwhile.
 */
import { isFirstGradient } from '../../agreement/gradients/format.ts'
import type { Attack } from '../../attack/parse-attack.ts'
import type { Mesh, Step } from '../../messaging/mesh.ts'
import { wrapMesh } from '../../messaging/wrap-mesh.ts'
import type { ScratchSpace } from '../../util/stored-data.ts'

/** Only an attacker under LEARN keeps vectors in files. A script may read the honest models before it has its own. */
export function sharesHonestView(attack: Attack, scratch: ScratchSpace | undefined): boolean {
  return scratch !== undefined && attack.isRushing === true && attack.script === undefined
}

/** Replaces the gradient that the attacker sends to itself by the first one that it sends to others. */
export function withHonestView(mesh: Mesh): Mesh {
  const lacking = new Set<Step>()
  return wrapMesh(mesh, {
    async publish(tag, payload, options) {
      const { to } = options ?? {}
      if (to === undefined || !isFirstGradient(tag)) return mesh.publish(tag, payload, options)
      if (to.length === 1 && to[0] === mesh.self) return void lacking.add(tag.step)

      const recipients = lacking.delete(tag.step) ? [mesh.self, ...to] : to
      return mesh.publish(tag, payload, { ...options, to: recipients })
    },
  })
}
