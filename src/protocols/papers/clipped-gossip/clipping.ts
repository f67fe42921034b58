/**
 * Clipping limits how far a peer moves its model towards each neighbour's model. The three rules ClippedGossip, CS+ and
 * GTS differ only in the factors c_j:
 *
 *     theta_i = theta_i' + sum_j W_ij c_j (theta_j' - theta_i'),     c_j in [0, 1]
 *
 * Here theta_i' is the model of peer i before the exchange, theta_j' the model of neighbour j, and W_ij the weight of
 * this neighbour. The factors depend on the distances between these models, and on the largest weight that attackers
 * can have.
 */

import type { AgreementRule } from '../../../agreement/rule.ts'
import { garError } from '../../../gar/errors.ts'
import { ownRule } from '../../../gar/own-rule.ts'
import { rowAsPoint } from '../../../gar/rules/nearest-mean.ts'

/**
 * For each neighbour: its share in this peer's average, and the distance between their models. The peer itself is
 * listed too.
 */
export interface NeighbourDistances {
  /** The weight of each model when this peer averages them. */
  readonly weights: Float64Array
  readonly distances: Float64Array
  /** The largest total weight that attackers can have among this peer's neighbours. */
  readonly attackerWeight: number
}

/**
 * Returns how strongly each neighbour's model may pull this peer's model, as a factor from 0 to 1. With 1, the model
 * has its full share in the peer's average. With 0, the model is ignored.
 */
export type ClipFactors = (neighbourhood: NeighbourDistances) => Float64Array

/** The rounding error that is allowed when sums of weights are compared. */
const tolerance = 1e-9

/** The clipping factors of ClippedGossip (He, Karimireddy, Jaggi, 2022). See `clippedGossipRadius`. */
export const clippedGossipFactors: ClipFactors = (neighbourhood) =>
  clipToRadius(clippedGossipRadius(neighbourhood), neighbourhood)

/** The clipping factors of CS+ (Gaucher, Dieuleveut, Hendrikx, ICML 2025). */
export const csPlusFactors: ClipFactors = (neighbourhood) =>
  clipToRadius(csPlusRadius(neighbourhood), neighbourhood)

/**
 * The clipping factors of the protocol `gts` (Gaucher, Dieuleveut, Hendrikx, ICML 2025).
 *
 * Each neighbour has a weight, which is its share in this peer's average. Attackers are assumed to hold at most
 * `attackerWeight` in total. GTS ignores the farthest neighbours until it has ignored at least that much weight. The
 * other neighbours get the factor 1.
 */
export const gtsFactors: ClipFactors = (neighbourhood) => {
  const { distances, attackerWeight } = neighbourhood
  const factors = new Float64Array(distances.length)
  const keptWeight = totalWeight(neighbourhood) - attackerWeight
  for (const { position, cumulativeWeight } of nearestFirst(neighbourhood))
    if (cumulativeWeight <= keptWeight + tolerance) factors[position] = 1
  return factors
}

/**
 * Returns ClippedGossip's clipping radius. The difference between this peer's model and a neighbour's is cut to this
 * length.
 *
 *     radius = sqrt((sum over honest members of weight * distance^2) / attackerWeight)
 *
 * A weight is a member's share in this peer's average. `attackerWeight` is the largest share that attackers can hold
 * together. If that share is 0, the radius is Infinity.
 *
 * A peer cannot tell who is honest, so the function treats the members with the most distant models as the attackers.
 */
export function clippedGossipRadius(neighbourhood: NeighbourDistances): number {
  const { weights, distances, attackerWeight } = neighbourhood
  if (attackerWeight <= tolerance) return Number.POSITIVE_INFINITY
  const limit = totalWeight(neighbourhood) - attackerWeight
  let sum = 0
  for (const { position, cumulativeWeight } of nearestFirst(neighbourhood)) {
    if (cumulativeWeight >= limit - tolerance) break
    sum += (weights[position] as number) * (distances[position] as number) ** 2
  }
  return Math.sqrt(sum / attackerWeight)
}

/**
 * Returns the clipping radius of the rule CS+. The difference between this peer's model and a neighbour's is cut to
 * this length.
 *
 * With equal weights and b attackers, the function ignores the 2b most distant models, and returns the largest
 * remaining distance. So the radius never exceeds the largest distance to an honest neighbour.
 *
 * With unequal weights, the ignored models must together weigh at least twice `attackerWeight`.
 */
export function csPlusRadius(neighbourhood: NeighbourDistances): number {
  const limit = totalWeight(neighbourhood) - 2 * neighbourhood.attackerWeight
  let radius = 0
  for (const { position, cumulativeWeight } of nearestFirst(neighbourhood)) {
    if (cumulativeWeight > limit + tolerance) break
    radius = neighbourhood.distances[position] as number
  }
  return radius
}

function clipToRadius(radius: number, { distances }: NeighbourDistances): Float64Array {
  return distances.map((distance) => (distance <= radius ? 1 : radius / distance))
}

interface RankedMember {
  readonly position: number
  readonly cumulativeWeight: number
}

function nearestFirst({ weights, distances }: NeighbourDistances): RankedMember[] {
  let cumulativeWeight = 0
  return [...distances.keys()]
    .sort((a, b) => (distances[a] as number) - (distances[b] as number))
    .map((position) => {
      cumulativeWeight += weights[position] as number
      return { position, cumulativeWeight }
    })
}

function totalWeight({ weights }: NeighbourDistances): number {
  return weights.reduce((sum, weight) => sum + weight, 0)
}

/**
 * Returns a rule that moves a peer's model towards its neighbours' models. The rule takes O(m d) time for m models with
 * d parameters.
 *
 * @param clipFactors limits how far each neighbour can pull the peer's model
 * @param weights each model's share in the average before clipping, in the order of the rule's inputs
 */
export function createClippingRule(
  name: string,
  clipFactors: ClipFactors,
  { weights, attackerWeight }: Omit<NeighbourDistances, 'distances'>,
): AgreementRule {
  return ownRule({
    name,
    needs: { slope: 0, offset: 1 },
    *run({ n, own }) {
      if (own === undefined) throw garError({ code: 'GAR_NOT_GIVEN', rule: name, what: 'own' })
      const squared = yield { kind: 'squared-distances-to', point: rowAsPoint(own, n) }
      const factors = clipFactors({ weights, distances: squared.map(Math.sqrt), attackerWeight })
      const combined = weights.map((weight, j) => (j === own ? 0 : weight * (factors[j] as number)))
      combined[own] = 1 - combined.reduce((sum, weight) => sum + weight, 0)
      return { kind: 'weighted', weights: combined }
    },
  })
}
