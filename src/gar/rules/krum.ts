/** Krum and Multi-Krum: rules that select inputs by the distances to their nearest neighbours. */

import { allBounds, type Bound } from '../bound.ts'
import type { Count } from '../count.ts'
import type { Rule, StageContext } from '../gar.ts'
import { smallestIndices } from './indices.ts'

export interface KrumOptions {
  /**
   * Krum scores each vector by its distances to this many nearest neighbours. The paper uses n-f-2. The libraries byzfl
   * and Garfield use n-f-1.
   */
  readonly neighbors: Count
  readonly distance: 'squared' | 'euclidean'
}

/**
 * Krum: selects the input that lies closest to its nearest neighbours.
 *
 * - Formula: score each input by summing the distances to its nearest neighbours. Return a copy of the input with the
 *   smallest score. Ties go to the earlier input.
 * - Cost: O(n^2 d).
 * - Bound: n >= 2f+3 for n-f-2 neighbours (see `neighbors` in count.ts for other numbers).
 * - Source: Blanchard, El Mhamdi, Guerraoui, Stainer, "Machine Learning with Adversaries", NeurIPS 2017.
 */
export function krum(options: KrumOptions): Rule {
  return function* (context) {
    const scores = scoreInputs(yield { kind: 'squared-distances' }, context, options)
    const [winner] = smallestIndices(scores, 1)
    return { kind: 'copy', position: winner as number, scores }
  }
}

export function krumBound({ neighbors }: KrumOptions): Bound {
  return neighbors.bound
}

/** Returns the Krum score of each input. `squared[i * n + j]` is the squared distance between inputs i and j. */
export function scoreInputs(
  squared: Float64Array,
  { n, f }: Pick<StageContext, 'n' | 'f'>,
  { neighbors, distance }: KrumOptions,
): Float64Array {
  return krumScores(distance === 'squared' ? squared : squared.map(Math.sqrt), n, neighbors.of(n, f))
}

/**
 * Returns the Krum score of each vector: the sum of the distances to its `count` nearest neighbours.
 * `distances[i * n + j]` is the distance between vectors i and j.
 */
export function krumScores(distances: Float64Array, n: number, count: number): Float64Array {
  return Float64Array.from({ length: n }, (_, i) => {
    // Skip the first value of the sorted row: the distance 0 of vector i to itself or to an equal vector.
    const nearest = distances.slice(i * n, (i + 1) * n).sort()
    return nearest.subarray(1, 1 + count).reduce((sum, term) => sum + term, 0)
  })
}

export interface MultiKrumOptions extends KrumOptions {
  /**
   * How many vectors to average. With 1, the rule is Krum. The paper's experiment and the library byzfl use n-f.
   */
  readonly m: Count
}

/**
 * Multi-Krum: averages the m inputs with the best Krum scores, whereas Krum returns only the best input.
 *
 * - Formula: score each input by summing the distances to its nearest neighbours. Return the mean of the m inputs with
 *   the smallest scores. Ties go to the earlier input.
 * - Cost: O(n^2 d).
 * - Bound: 1 <= m <= n-f, and as many inputs as Krum needs (n >= 2f+3 for n-f-2 neighbours).
 * - Source: Blanchard et al., NeurIPS 2017. First proof of its robustness: arXiv 2602.03899.
 */
export function multikrum(options: MultiKrumOptions): Rule {
  return function* (context) {
    const { n, f } = context
    const scores = scoreInputs(yield { kind: 'squared-distances' }, context, options)
    return { kind: 'mean', positions: smallestIndices(scores, options.m.of(n, f)), scores }
  }
}

export function multikrumBound(options: MultiKrumOptions): Bound {
  return allBounds(krumBound(options), options.m.bound)
}
