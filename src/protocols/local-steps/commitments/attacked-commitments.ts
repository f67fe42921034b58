/**
 * Lets attacks run unchanged in a swarm with commitments. An attack sees and replaces the update at the moment when an
 * honest member would commit to it. Whatever the attack then publishes as an update gets its commitment first.
 *
 * An attacker has nothing to hide, so it reveals at once.
 */
import type { Mesh, PeerId, Step, Tag } from '../../../messaging/mesh.ts'
import { Quorums } from '../../../messaging/quorums.ts'
import { matchesTag } from '../../../messaging/tag.ts'
import { wrapMesh } from '../../../messaging/wrap-mesh.ts'
import { sha256, toHex } from '../../../util/digest.ts'
import { updateTags } from '../updates/positions.ts'
import { Closings } from './closings.ts'
import { closingTags, commitmentTo, commitTags, sendersIn } from './commitment-messages.ts'

/** Returns the mesh for the attacker's protocol code, which hands its update to `attacking` in place of the commitment. */
export function revealingEarly(attacking: Mesh): Mesh {
  return wrapMesh(attacking, {
    async publish(tag, payload, options) {
      if (options?.commitsTo) await attacking.publish({ ...tag, kind: updateTags.kind }, options.commitsTo)
      else if (!matchesTag(updateTags, tag)) await attacking.publish(tag, payload, options)
    },
  })
}

interface Committing {
  readonly trainers: readonly PeerId[]
  readonly f: number
  /** Called for a round whose closings leave out the update that the attacker has sent. */
  readonly onLate: (step: Step) => void
}

/** Returns the mesh on which an attack sends. A script may publish a commitment itself, and then gets no other. */
export function committingFirst(mesh: Mesh, committing: Committing): Mesh {
  /** The latest step for which each member has got a commitment from a script. */
  const scripted = new Map<PeerId, Step>()
  let watch = { step: 0 as Step, end: new AbortController() }
  const recipientsOf = (to?: readonly PeerId[]) => to ?? mesh.members.map(({ peer }) => peer)
  const watchRound = ({ step }: Tag) => {
    if (step <= watch.step) return
    watch.end.abort()
    watch = { step, end: new AbortController() }
    reportIfLate(mesh, step, committing, watch.end.signal).catch(() => {})
  }
  return wrapMesh(mesh, {
    async publish(tag, payload, options) {
      if (matchesTag(commitTags, tag))
        for (const peer of recipientsOf(options?.to)) scripted.set(peer, tag.step)
      if (matchesTag(updateTags, tag)) {
        const to = recipientsOf(options?.to).filter((peer) => scripted.get(peer) !== tag.step)
        const commitment = commitmentTo(toHex(sha256(payload)), mesh.self, tag.step)
        if (to.length > 0) await mesh.publish({ ...tag, ...commitTags }, commitment, { ...options, to })
        if (recipientsOf(options?.to).some((peer) => peer !== mesh.self)) watchRound(tag)
      }
      await mesh.publish(tag, payload, options)
    },
  })
}

async function reportIfLate(mesh: Mesh, step: Step, committing: Committing, signal: AbortSignal) {
  const closings = new Closings(new Quorums(committing.trainers, committing))
  for await (const closing of mesh.listen({ ...closingTags, step }, { signal })) {
    if (!closings.add(closing)) continue
    // It does not matter here which of several commitments a closing lists.
    closings.count(new Map(sendersIn(committing.trainers, closing.payload).map((peer) => [peer, 'any'])))
    if (closings.commitmentOf(mesh.self) !== undefined) return
    if (closings.isTooLate(mesh.self)) return committing.onLate(step)
  }
}
