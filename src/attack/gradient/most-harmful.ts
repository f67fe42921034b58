import { isCodedError } from '../../util/coded-error.ts'
import { dot32 } from './float32-vectors.ts'
import type { MixProblem } from './mix-search.ts'

/** Returns the candidate that moves the rule's result furthest in the direction, or the first if the rule cannot be tried. */
export function mostHarmful(candidates: readonly Float32Array[], problem: MixProblem): Float32Array {
  const { expected, plausible, attackers, direction } = problem
  const gainOf = (forged: Float32Array) => {
    const result = problem.aggregate([...plausible, ...new Array<Float32Array>(attackers).fill(forged)])
    return dot32(direction, result instanceof Float32Array ? result : Float32Array.from(result))
  }
  try {
    const gains = expected.length > attackers ? candidates.map(gainOf) : [0]
    return candidates[Math.max(0, gains.indexOf(Math.max(...gains)))] as Float32Array
  } catch (error) {
    // A daemon may have seen too few vectors to try the rule.
    if (!isCodedError(error, 'GAR_TOO_FEW_VECTORS')) throw error
    return candidates[0] as Float32Array
  }
}
