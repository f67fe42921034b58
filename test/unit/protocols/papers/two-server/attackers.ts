/** Attacks of single workers and servers, for `SwarmOptions.wrap`. */
import type { Mesh } from '../../../../../src/messaging/mesh.ts'
import { wrapMesh } from '../../../../../src/messaging/wrap-mesh.ts'
import { type Words, wordsOf } from '../../../../../src/protocols/papers/two-server/ring/ring.ts'
import { bytesOf } from '../../../../../src/util/typed-array.ts'
import type { SwarmOptions } from './swarm.ts'

type Wrap = NonNullable<SwarmOptions['wrap']>

/** The member at `attacker` changes the ring vectors that it sends under `phase/kind`. */
export function changing(attacker: number, name: string, change: (words: Words) => void): Wrap {
  return (mesh, position) => (position === attacker ? changed(mesh, name, change) : mesh)
}

/** The member at `attacker` never sends `phase/kind`. */
export function withholding(attacker: number, name: string): Wrap {
  return (mesh, position) => {
    if (position !== attacker) return mesh
    return withPublish(mesh, async (tag, payload, options) => {
      if (`${tag.phase}/${tag.kind}` !== name) await mesh.publish(tag, payload, options)
    })
  }
}

function changed(mesh: Mesh, name: string, change: (words: Words) => void): Mesh {
  return withPublish(mesh, (tag, payload, options) => {
    if (`${tag.phase}/${tag.kind}` !== name) return mesh.publish(tag, payload, options)
    const words = wordsOf(new BigUint64Array(payload.slice().buffer))
    change(words)
    return mesh.publish(tag, bytesOf(words), options)
  })
}

/** Replaces `publish` and keeps the roles and the recorded random numbers. */
function withPublish(mesh: Mesh, publish: Mesh['publish']): Mesh {
  return { ...wrapMesh(mesh, { publish }), members: mesh.members, random: mesh.random }
}

/** Adds `value` to element `k` in place. */
export function add(words: Words, k: number, value: bigint): void {
  const elements = new BigUint64Array(words.buffer, words.byteOffset, words.length / 2)
  elements[k] = (elements[k] ?? 0n) + value
}
