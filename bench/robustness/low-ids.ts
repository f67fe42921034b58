/**
 * A rule gets its vectors in the order of the peer ids, and MDA breaks ties by that order. Simulated attackers come last,
 * but a real one can draw keys until it comes first. These functions imitate that, and leave every site its data.
 */
import type { Attack } from '../../src/attack/parse-attack.ts'
import type { AttackedRule } from '../../src/attack/vector-attack.ts'
import { parseRule, type ReadyRule } from '../../src/gar/pipeline.ts'
import { wrapMesh } from '../../src/messaging/wrap-mesh.ts'

/** Moves the last `count` items to the front. */
const rotated = <T>(items: readonly T[], count: number) => [...items.slice(-count), ...items.slice(0, -count)]

function takingLastFirst(text: string): ReadyRule {
  const { bound, sameForAll, proofs, minimum, aggregate } = parseRule(text)
  return {
    ...{ text: `${text} with low attacker ids`, bound, sameForAll, proofs, minimum },
    aggregate: (vectors, f) => aggregate(rotated(vectors, f), f),
  }
}

/** Returns the section `agreement` with rules that take the last f vectors first. */
export function withAttackersFirst<Agreement extends { rule: string; modelRule: string }>(
  agreement: Agreement,
) {
  return {
    ...agreement,
    rule: takingLastFirst(agreement.rule),
    modelRule: takingLastFirst(agreement.modelRule),
  }
}

/** Shows the attack a roster that begins with the attackers, and rules that take vectors in the order given. */
export function withLowIds(attack: Attack): Attack {
  return {
    ...attack,
    wrapMesh(mesh, context) {
      const count = context.colluders.size
      const aggregateOf = (phase: string): AttackedRule => {
        const rule = context.aggregateOf(phase)
        return (vectors) => rule(rotated(vectors, vectors.length - count))
      }
      const shown = { ...wrapMesh(mesh, {}), members: rotated(mesh.members, count) }
      return { ...attack.wrapMesh(shown, { ...context, aggregateOf }), members: mesh.members }
    },
  }
}
