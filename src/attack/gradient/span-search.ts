/**
 * Searches for the vector that moves a rule's result furthest in a direction, for a rule that sees only norms and
 * distances. Such a rule gives the same answer in any orthonormal basis. So the search runs in the span of the honest
 * vectors and the direction, where a trial costs the same for every size of model.
 */
import type { ReadyRule } from '../../gar/pipeline.ts'
import type { Random } from '../../util/prng.ts'
import { combine32, dot32, medianNorm, norm32, withNorm } from './float32-vectors.ts'

/** The honest vectors and a direction, in an orthonormal basis of their span. */
export class Span {
  readonly honest: readonly Float32Array[]
  readonly direction: Float32Array
  /** The honest vectors and the direction, each with the median norm. A candidate is a weighted sum of these. */
  readonly moves: readonly Float32Array[]
  readonly #wholeMoves: readonly Float32Array[]

  constructor(honest: readonly Float32Array[], direction: Float32Array) {
    const whole = [...honest, direction]
    const typical = medianNorm(honest)
    const small = coordinatesOf(whole)
    this.honest = small.slice(0, -1)
    this.direction = small.at(-1) as Float32Array
    this.moves = small.map((vector) => withNorm(vector, typical))
    this.#wholeMoves = whole.map((vector) => withNorm(vector, typical))
  }

  /** Returns the candidate with these weights, in the model's coordinates. */
  vectorAt(weights: readonly number[]): Float32Array {
    return combine32(this.#wholeMoves, weights)
  }
}

/** Returns k vectors of k coordinates with the inner products of the k given ones: their Cholesky factor. */
function coordinatesOf(vectors: readonly Float32Array[]): Float32Array[] {
  const rows: Float32Array[] = []
  for (const [i, vector] of vectors.entries()) {
    const row = new Float32Array(vectors.length)
    for (const [j, earlier] of rows.entries()) {
      const pivot = earlier[j] as number
      if (pivot > 0) row[j] = (dot32(vector, vectors[j] as Float32Array) - dot32(row, earlier)) / pivot
    }
    const squaredNorm = dot32(vector, vector)
    const rest = squaredNorm - dot32(row, row)
    // A smaller rest is a rounding error: the vector lies in the span of the earlier ones.
    if (rest > 1e-6 * squaredNorm) row[i] = Math.sqrt(rest)
    rows.push(row)
  }
  return rows
}

/** The search tries random weights first, and then random changes of the best ones, by these shares of their norm. */
const changeSizes = [0.3, 0.1, 0.03]
const trialsPerStage = 16

/** Returns a rule's inputs, in their order, if all attackers send `forged`. */
export type Arrange = (honest: readonly Float32Array[], forged: Float32Array) => Float32Array[]

export class SpanSearch {
  readonly #rule: ReadyRule
  readonly #scales: readonly number[]
  /** The best weights change little between rounds. */
  #last: readonly number[] = []

  /** @param scales the factors by which random weights are multiplied in turn */
  constructor(rule: ReadyRule, scales: readonly number[]) {
    this.#rule = rule
    this.#scales = scales
  }

  /** Assumes that the swarm's f is the number of attackers, which must be below the number of honest vectors. */
  find(span: Span, arrange: Arrange, random: Random): Float32Array {
    const { honest, direction, moves } = span
    let best = { weights: moves.map((_, i) => Number(i === honest.length)), gain: Number.NEGATIVE_INFINITY }
    const consider = (weights: readonly number[]) => {
      const inputs = arrange(honest, combine32(moves, weights))
      const gain = dot32(direction, this.#rule.aggregate(inputs, inputs.length - honest.length))
      if (gain > best.gain) best = { weights: [...weights], gain }
    }
    consider(best.weights)
    if (this.#last.length === moves.length) consider(this.#last)
    for (let trial = 0; trial < trialsPerStage; trial++) {
      const scale = this.#scales[trial % this.#scales.length] as number
      consider(randomWeights(honest.length, random).map((weight) => scale * weight))
    }
    for (const size of changeSizes)
      for (let trial = 0; trial < trialsPerStage; trial++) {
        const deviation = size * norm32(Float32Array.from(best.weights))
        consider(best.weights.map((weight) => weight + deviation * random.normal()))
      }
    this.#last = best.weights
    return span.vectorAt(best.weights)
  }
}

/** Mixes the direction with most of the honest vectors. The rule may then drop one of the others. */
function randomWeights(members: number, random: Random): number[] {
  const ofMembers = Array.from({ length: members }, () => (random.below(10) < 7 ? random.uniform() : 0))
  return [...ofMembers, 2 * random.uniform()]
}
