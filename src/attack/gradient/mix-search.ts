/**
 * Searches for the vector that moves a rule's result furthest in a direction. A candidate is the honest mean, plus a
 * weighted sum of these moves:
 * - along the mean itself, and towards each honest vector, which make the candidate look typical;
 * - in the direction: as it is, clipped to the honest range of each coordinate, and to the edge of that range.
 *
 * The best weights change little between rounds, so each search starts from the last result.
 */
import { isCodedError } from '../../util/coded-error.ts'
import type { AttackView } from '../vector-attack.ts'
import { combine32, dot32, mean32, medianNorm, norm32, withNorm } from './float32-vectors.ts'
import type { Forecast } from './update-forecast.ts'

export interface MixProblem extends Forecast, Pick<AttackView, 'aggregate' | 'attackers' | 'random'> {
  readonly direction: Float32Array
  /** Whether the vectors are whole models. Their distance from 0 then says nothing about a typical move. */
  readonly areModels: boolean
}

/** The moves before those towards the honest vectors: clipped, edge, plain, and along the mean. */
const commonMoves = 4

/** The weights of the common moves from which a search may start. */
const starts = [
  [0.5, 0, 0, 0],
  [1, 0, 0, 0],
  [2, 0, 0, 0],
  [0, 0, 0.5, 0],
  [0.15, 0, 0, 0],
  [0, 1, 0, -0.5],
  [0, 0, 4, 0],
  [0.5, 0, 0, -1],
]

/** How many fresh starts, and how many changes of the best weights, a search tries. */
const [startsPerSearch, changesPerSearch] = [5, 14]

interface Candidate {
  readonly weights: readonly number[]
  readonly vector: Float32Array
  readonly gain: number
}

export class MixSearch {
  #best: readonly number[] | undefined
  #nextStart = 0

  find(problem: MixProblem): Float32Array {
    const { center, moves } = movesOf(problem)
    const padded = (weights: readonly number[]) => moves.map((_, i) => weights[i] ?? 0)
    const vectorAt = (weights: readonly number[]) => combine32([center, ...moves], [1, ...weights])
    const known = this.#best?.length === moves.length ? this.#best : undefined
    const first = known ?? padded([1])
    // A daemon may have seen too few vectors to try the rule.
    if (problem.expected.length <= problem.attackers) return vectorAt(first)
    try {
      let best: Candidate = tried(problem, first, vectorAt(first))
      const consider = (weights: readonly number[], vector: Float32Array) => {
        const candidate = tried(problem, weights, vector)
        const isBetter = candidate.gain > best.gain
        if (isBetter) best = candidate
        return isBetter
      }
      for (const weights of this.#starts(problem.expected.length, known === undefined).map(padded))
        consider(weights, vectorAt(weights))
      let change: readonly number[] | undefined
      for (let i = 0; i < changesPerSearch; i++) {
        change ??= randomChange(best.weights, problem.random)
        const step: readonly number[] = change
        const weights = best.weights.map((weight, j) => weight + (step[j] as number))
        const isBetter = consider(weights, combine32([best.vector, ...moves], [1, ...step]))
        // A change that helped is repeated.
        if (!isBetter) change = undefined
      }
      this.#best = best.weights
      return best.vector
    } catch (error) {
      if (isCodedError(error, 'GAR_TOO_FEW_VECTORS')) return vectorAt(first)
      throw error
    }
  }

  /** Returns the next few starts in turn. Some lie near one honest vector, which a rule may prefer to the mean. */
  #starts(members: number, isFirst: boolean): (readonly number[])[] {
    const near = Array.from({ length: members }, (_, j) => [
      ...[0.5, 0, 0, -0.3],
      ...Array.from({ length: members }, (_, other) => (other === j ? 0.7 : 0)),
    ])
    const all = [...starts, ...near]
    const count = isFirst ? Math.min(all.length, 2 * starts.length) : startsPerSearch
    return Array.from({ length: count }, () => all[this.#nextStart++ % all.length] as number[])
  }
}

function tried(problem: MixProblem, weights: readonly number[], vector: Float32Array): Candidate {
  const { aggregate, plausible, attackers, direction } = problem
  const result = aggregate([...plausible, ...new Array<Float32Array>(attackers).fill(vector)])
  const gain = dot32(direction, result instanceof Float32Array ? result : Float32Array.from(result))
  return { weights, vector, gain: Number.isNaN(gain) ? Number.NEGATIVE_INFINITY : gain }
}

/** Changes two weights, or scales the moves in the direction. */
function randomChange(weights: readonly number[], random: MixProblem['random']): number[] {
  const size = 0.25 * random.normal()
  if (random.below(5) === 0) return weights.map((weight, i) => (i < commonMoves - 1 ? size * weight : 0))
  const change = weights.map(() => 0)
  change[random.below(commonMoves)] = 0.25 * random.normal()
  change[random.below(weights.length)] = size
  return change
}

function movesOf({ expected, plausible, direction, areModels }: MixProblem) {
  const center = mean32(expected)
  const towards = expected.map((vector) => combine32([vector, center], [1, -1]))
  const typical = medianNorm(areModels ? towards : plausible)
  const plain = withNorm(direction, typical)
  const edge = edgeOf(plausible, center, plain)
  const clipped = new Float32Array(plain.length)
  for (let k = 0; k < clipped.length; k++) {
    const wanted = plain[k] as number
    clipped[k] = Math.sign(wanted) * Math.min(Math.abs(wanted), 2 * Math.abs(edge[k] as number))
  }
  // A single honest vector has no range.
  const inRange = [clipped, edge].map((move) => (norm32(move) > 0 ? withNorm(move, typical) : plain))
  const along = areModels ? new Float32Array(center.length) : center
  return { center, moves: [...inRange, plain, along, ...towards] }
}

/** Returns the move from `center` to the honest value that lies furthest in `direction`, for each coordinate. */
function edgeOf(
  honest: readonly Float32Array[],
  center: Float32Array,
  direction: Float32Array,
): Float32Array {
  const signs = direction.map(Math.sign)
  const edge = new Float32Array(center.length)
  for (const vector of honest)
    for (let k = 0; k < edge.length; k++) {
      const room = (signs[k] as number) * ((vector[k] as number) - (center[k] as number))
      const most = edge[k] as number
      // The maximum without a branch, which the processor would often mispredict.
      edge[k] = (room + most + Math.abs(room - most)) / 2
    }
  for (let k = 0; k < edge.length; k++) edge[k] = (edge[k] as number) * (signs[k] as number)
  return edge
}
