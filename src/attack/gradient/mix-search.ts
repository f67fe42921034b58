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
  /** If the honest vectors are predicted: the true ones of the last search. */
  readonly revealed?: readonly Float32Array[] | undefined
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

/** The standard deviation of a change. */
const changeSize = 0.25

/** The vectors from which the candidates of one exchange are mixed. */
interface Mix {
  readonly center: Float32Array
  readonly moves: readonly Float32Array[]
  readonly direction: Float32Array
  /** The gain of a typical honest vector that points in the direction. */
  readonly unit: number
}

/** An exchange on which the search tries weights. */
interface Trial extends Mix {
  readonly honest: readonly Float32Array[]
}

interface Candidate {
  readonly weights: readonly number[]
  /** The forged vector of each trial. */
  readonly vectors: readonly Float32Array[]
  readonly gain: number
}

export class MixSearch {
  #best: readonly number[] | undefined
  #nextStart = 0
  /** The last mix, if it was made from a prediction. */
  #predicted: Mix | undefined

  find(problem: MixProblem): Float32Array {
    const { expected, plausible, revealed, attackers } = problem
    const mix = mixOf(problem)
    const trials: Trial[] = [{ ...mix, honest: plausible }]
    // A prediction alone flatters the attack. So the weights must also have worked against the true last round.
    if (this.#predicted?.moves.length === mix.moves.length && revealed?.length === expected.length)
      trials.push({ ...this.#predicted, honest: revealed })
    this.#predicted = revealed && mix
    const known = this.#best?.length === mix.moves.length ? this.#best : undefined
    try {
      // A daemon may have seen too few vectors to try the rule.
      if (expected.length > attackers) return this.#search(problem, trials, known)
    } catch (error) {
      if (!isCodedError(error, 'GAR_TOO_FEW_VECTORS')) throw error
    }
    return vectorAt(mix, known ?? [1])
  }

  #search(problem: MixProblem, trials: readonly Trial[], known: readonly number[] | undefined): Float32Array {
    const members = problem.expected.length
    const tried = (weights: readonly number[], vectors: readonly Float32Array[]): Candidate => ({
      weights,
      vectors,
      gain: trials.reduce((sum, trial, i) => sum + gainIn(trial, vectors[i] as Float32Array, problem), 0),
    })
    const startAt = (weights: readonly number[]) =>
      tried(
        Array.from({ length: commonMoves + members }, (_, i) => weights[i] ?? 0),
        trials.map((trial) => vectorAt(trial, weights)),
      )
    let best = startAt(known ?? [1])
    for (const weights of this.#starts(members, known === undefined)) {
      const candidate = startAt(weights)
      if (candidate.gain > best.gain) best = candidate
    }
    let change = randomChange(best.weights, problem.random)
    for (let i = 0; i < changesPerSearch; i++) {
      const candidate = tried(
        best.weights.map((weight, j) => weight + (change[j] as number)),
        trials.map(({ moves }, j) => vectorAt({ center: best.vectors[j] as Float32Array, moves }, change)),
      )
      // A change that helped is repeated.
      if (candidate.gain > best.gain) best = candidate
      else change = randomChange(best.weights, problem.random)
    }
    this.#best = best.weights
    return best.vectors[0] as Float32Array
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

function vectorAt(
  { center, moves }: Pick<Mix, 'center' | 'moves'>,
  weights: readonly number[],
): Float32Array {
  return combine32([center, ...moves], [1, ...weights])
}

function gainIn({ honest, direction, unit }: Trial, forged: Float32Array, problem: MixProblem): number {
  const result = problem.aggregate([...honest, ...new Array<Float32Array>(problem.attackers).fill(forged)])
  const gain = dot32(direction, result instanceof Float32Array ? result : Float32Array.from(result)) / unit
  return Number.isNaN(gain) ? Number.NEGATIVE_INFINITY : gain
}

/** Changes two weights, or scales the moves in the direction. */
function randomChange(weights: readonly number[], random: MixProblem['random']): number[] {
  const size = changeSize * random.normal()
  if (random.below(5) === 0) return weights.map((weight, i) => (i < commonMoves - 1 ? size * weight : 0))
  const change = weights.map(() => 0)
  change[random.below(commonMoves)] = changeSize * random.normal()
  change[random.below(weights.length)] = size
  return change
}

function mixOf({ expected, plausible, direction, areModels }: MixProblem): Mix {
  const center = mean32(expected)
  const towards = expected.map((vector) => combine32([vector, center], [1, -1]))
  const typical = medianNorm(areModels ? towards : plausible)
  const plain = withNorm(direction, typical)
  // The made-up errors count with both signs. Otherwise the edge would copy them, which no real attacker can.
  const mirrored = () =>
    plausible.map((vector, j) => combine32([expected[j] as Float32Array, vector], [2, -1]))
  const edge =
    plausible === expected
      ? edgeOf(expected, center, plain)
      : mean32([edgeOf(plausible, center, plain), edgeOf(mirrored(), center, plain)])
  const clipped = clippedToRange(plain, edge)
  // A single honest vector has no range.
  const inRange = [clipped, edge].map((move) => (norm32(move) > 0 ? withNorm(move, typical) : plain))
  const along = areModels ? new Float32Array(center.length) : center
  return {
    center,
    moves: [...inRange, plain, along, ...towards],
    direction,
    unit: typical * norm32(direction),
  }
}

/** Returns `move` with each coordinate cut to twice that of `edge`, because a rule passes on only a part of it. */
export function clippedToRange(move: Float32Array, edge: Float32Array): Float32Array {
  const clipped = new Float32Array(move.length)
  for (let k = 0; k < clipped.length; k++) {
    const wanted = move[k] as number
    clipped[k] = Math.sign(wanted) * Math.min(Math.abs(wanted), 2 * Math.abs(edge[k] as number))
  }
  return clipped
}

/** Returns the move from `center` to the honest value that lies furthest in `direction`, for each coordinate. */
export function edgeOf(
  honest: readonly Float32Array[],
  center: Float32Array,
  direction: Float32Array,
): Float32Array {
  const signs = new Float32Array(direction.length)
  for (let k = 0; k < signs.length; k++) signs[k] = 2 * Number((direction[k] as number) > 0) - 1
  const edge = new Float32Array(center.length)
  for (const vector of honest)
    for (let k = 0; k < edge.length; k++) {
      const room = (signs[k] as number) * ((vector[k] as number) - (center[k] as number))
      const most = edge[k] as number
      // The maximum without a branch, which the processor would often mispredict.
      edge[k] = (room + most + Math.abs(room - most)) / 2
    }
  for (let k = 0; k < edge.length; k++)
    edge[k] = direction[k] === 0 ? 0 : (edge[k] as number) * (signs[k] as number)
  return edge
}
