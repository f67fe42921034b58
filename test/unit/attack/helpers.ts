/** The view of an attacker, for the tests of attacks. */
import { type AttackView, type FloatVector, meanVector } from '../../../src/attack/vector-attack.ts'
import { seededRandom } from '../../../src/util/prng.ts'

/** The mean of all vectors. Every attack must harm it. */
export const plainAverage = (vectors: readonly FloatVector[]): Float32Array =>
  Float32Array.from(meanVector(vectors))

export function sightOf(honest: readonly Float32Array[], changes: Partial<AttackView> = {}): AttackView {
  return {
    honest,
    own: honest[0] ?? new Float32Array(),
    colluding: honest.slice(0, 1),
    attackers: 1,
    rank: 0,
    aggregate: plainAverage,
    random: seededRandom(1, 'attack'),
    ...changes,
  }
}

/** `count` gradients that point along (1, ..., 1)/2, with standard normal noise in each of their `d` coordinates. */
export function gradients(count: number, d: number, seed = 1): Float32Array[] {
  const random = seededRandom(seed, 'gradients')
  return Array.from({ length: count }, () => Float32Array.from({ length: d }, () => 0.5 + random.normal()))
}
