/**
 * Trimmed midpoint: in each coordinate, drop the f smallest and the f largest values, and take the middle between the
 * smallest and the largest of the rest (Dolev, Lynch, Pinter, Stark, Weihl, "Reaching approximate agreement in the
 * presence of faults", JACM 1986).
 *
 * Each exchange halves the range of the honest values, whatever n is (docs/reference/PROOFS.md 11). On gradients, the rule is
 * noisier than trimmed mean, because it averages only two values.
 */
import { atLeast, formatBound, minimumN } from '../gar/bound.ts'
import { checkInput } from '../gar/inputs.ts'
import type { ReadyRule } from '../gar/pipeline.ts'

const bound = atLeast(2, 1)
const text = 'midpoint'

/**
 * In each coordinate, drops the f smallest and the f largest values, and returns (min + max) / 2 of the rest. Takes
 * O(n d f) time for n vectors of length d. Throws the same errors as other rules, such as GAR_TOO_FEW_VECTORS.
 */
export const trimmedMidpoint: ReadyRule = {
  text,
  bound: formatBound(bound),
  sameForAll: 'always',
  proofs: { contraction: 'trimmed-midpoint' },
  isCoordinateWise: true,
  isInHonestRange: true,
  minimum: (f) => minimumN(bound, f),
  aggregate(vectors, f) {
    checkInput(vectors, f, text, bound)
    const d = vectors[0]?.length ?? 0
    const buffer = new Float64Array(f + 1)
    return Float32Array.from({ length: d }, (_, k) => {
      const low = orderStatistic(vectors, k, 1, buffer)
      const high = -orderStatistic(vectors, k, -1, buffer)
      return (low + high) / 2
    })
  },
}

/**
 * Returns the (f+1)-th smallest value in coordinate `k`. If `sign` is -1, returns the (f+1)-th largest, negated.
 *
 * @param least a scratch buffer of length f+1
 */
function orderStatistic(
  vectors: readonly Float32Array[],
  k: number,
  sign: 1 | -1,
  least: Float64Array,
): number {
  least.fill(Number.POSITIVE_INFINITY)
  for (const vector of vectors) {
    const value = sign * (vector[k] as number)
    let place = least.length - 1
    if (value >= (least[place] as number)) continue
    for (; place > 0 && value < (least[place - 1] as number); place--)
      least[place] = least[place - 1] as number
    least[place] = value
  }
  return least.at(-1) as number
}
