/**
 * Attackers with the built-in attacks, for `runProtocol`. They collude, and see all public messages as soon as they
 * are sent.
 */

import { forgingLearner } from '../../../src/attack/forging.ts'
import { parseAttack } from '../../../src/attack/parse-attack.ts'
import { wiretap } from '../../../src/lab/simulator/wiretap.ts'
import { memberName } from '../../../src/lab/simulator/world.ts'
import type { Mesh } from '../../../src/messaging/mesh.ts'
import { wrapLearner } from '../../../src/model/learner.ts'
import type { AttackedVectors } from '../../../src/protocols/protocol.ts'
import { parseProtocol } from '../../../src/protocols/protocol-table.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { plainAverage } from '../attack/helpers.ts'
import type { Attacker } from './protocol-swarm.ts'

export interface AttackersOptions {
  /** How long attackers collect honest vectors before they forge theirs. @default 60 */
  readonly rushMs?: number
  /** The protocol. If it encodes or shares vectors, attackers forge them at the learner. @default learn */
  readonly protocol?: string
}

/** Members at `positions` that attack with `attack`. */
export function createAttackers(
  attack: string,
  positions: readonly number[],
  { rushMs = 60, protocol = 'learn' }: AttackersOptions = {},
): Map<number, Attacker> {
  const colluders = new Set(positions.map((position) => memberName(position)))
  const { forgesAtLearner = false, attackedVectors } = parseProtocol(protocol)
  const aggregateOf = () => plainAverage
  const attackerAt = (position: number, rank: number): Attacker => {
    let vectors: AttackedVectors | undefined
    return {
      mesh: (mesh, { network }, plan) => {
        const wrap = (mesh: Mesh) =>
          parseAttack(attack).wrapMesh(mesh, {
            colluders,
            rushMs,
            aggregateOf,
            ...(forgesAtLearner && { isAttacked: ({ kind }) => kind !== 'word' }),
            eavesdrop: (pattern, options) => wiretap(network, pattern, options),
          })
        vectors = attackedVectors?.(mesh, plan)
        return vectors?.wrapMesh(wrap) ?? wrap(mesh)
      },
      learner: (honest) => {
        // `runProtocol` creates the learners before the meshes.
        if (attackedVectors !== undefined)
          return wrapLearner(honest, {
            parameters: () => (vectors?.observe(honest) ?? honest).parameters(),
            load: (model) => (vectors?.observe(honest) ?? honest).load(model),
          })
        const forge = forgesAtLearner ? parseAttack(attack).forgeAtLearner : undefined
        if (forge === undefined) return honest
        const random = seededRandom(position, 'lying learner')
        const knowledge = { attackers: positions.length, rank, aggregate: plainAverage, random }
        return forgingLearner(honest, forge(), knowledge)
      },
    }
  }
  return new Map(positions.map((position, rank) => [position, attackerAt(position, rank)]))
}
