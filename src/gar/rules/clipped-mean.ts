/**
 * The rule that stands in for `lenient` during an outage. Among 2f+1 inputs, `lenient` distrusts almost half. With
 * non-IID data, honest updates often oppose each other, so it then discards what whole sites have learned. This rule
 * discards nothing, and only limits how far one input can pull.
 *
 * - Formula: sum q_j min(1, R / |x_j|) x_j. R is the (f+1)-th largest norm. q_j is the share of input j by size, after
 *   the sizes have been capped so that no input has more than a third.
 * - Cost: O(n d), in two passes: the norms, and the result.
 * - Bound: n >= 2f+1. The result's norm is then at most that of an honest input (src/agreement/PROOFS.md 15).
 */
import type { Rule } from '../gar.ts'
import { belowLargest, cappedShares, completeSizes } from './lenient.ts'

export const clippedMean: Rule = function* ({ n, f, sizes }) {
  // A cap for f of 2f+1 inputs would make all shares equal.
  const shares = cappedShares(completeSizes(sizes, n), 1)
  const squares = yield { kind: 'squared-distances-to', point: { kind: 'zero' } }
  const norms = squares.map(Math.sqrt)
  const radius = belowLargest(norms, f)
  const weights = norms.map((norm, j) => (shares[j] as number) * (norm > radius ? radius / norm : 1))
  return { kind: 'weighted', weights }
}
