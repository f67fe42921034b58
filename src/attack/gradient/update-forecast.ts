/**
 * Predicts the honest updates of a round from earlier rounds, for an attacker that must commit before it sees them.
 *
 * A member's prediction is a weighted sum of its last updates, the model's last moves, and the attacker's own update in
 * this round and the last. Least squares fits the weights to the rounds whose updates have been revealed. The updates
 * and moves are first rescaled by the change in the norm of the attacker's own update, which follows the learning rate.
 */
import type { Random } from '../../util/prng.ts'
import { combine32, norm32 } from './float32-vectors.ts'

/** How many earlier updates of a member a prediction uses. */
const depth = 3

/** The weight of a round in the fit falls by this factor in each later round. */
const forgetting = 0.85

/** The fit reads about this many coordinates of each vector. */
const fittedCoordinates = 8192

/** Pulls the weights towards `firstWeights`, as a share of each feature's squared norm. */
const ridge = 0.01

/** The weights before any fit: of the member's updates, newest first, and then of the four common features. */
const firstWeights = [0.5, 0.3, 0.2, 0, 0, 0, 0]

export interface ForecastInput {
  readonly round: number
  /** The honest updates of the round before. */
  readonly revealed: readonly Float32Array[]
  readonly model: Float32Array
  /** The attacker's honest update of this round. */
  readonly own: Float32Array
  /** Which attacker `own` belongs to. Updates of different attackers cannot be compared. */
  readonly rank: number
  readonly random: Random
}

export interface Forecast {
  readonly expected: readonly Float32Array[]
  /** `expected` with errors like those of the last prediction. A rule treats them much like the true updates. */
  readonly plausible: readonly Float32Array[]
}

interface Scaled {
  readonly vector: Float32Array
  /** The scale of the updates in the vector's round. */
  readonly scale: number
}

interface LastRound extends Pick<ForecastInput, 'round' | 'model' | 'own' | 'rank'> {
  readonly scale: number
  readonly move: Scaled | undefined
  /** For each member, the features of its prediction. */
  readonly features: readonly (readonly Scaled[])[]
  readonly expected: readonly Float32Array[]
}

export class UpdateForecast {
  #last: LastRound | undefined
  /** The revealed updates of each member, newest first. */
  #history: Scaled[][] = []
  /** The normal equations of the fit. The last entry of a row is its right-hand side. */
  readonly #equations = firstWeights.map(() => new Float64Array(firstWeights.length + 1))

  /** Call it once in each round. `revealed` may be empty, and the forecast then is. */
  next({ round, revealed, model, own, rank, random }: ForecastInput): Forecast {
    const last = this.#last?.round === round - 1 ? this.#last : undefined
    const before = last?.scale ?? 1
    // Members are known only by their place in the list.
    const isContinued = last !== undefined && last.expected.length === revealed.length
    if (isContinued) this.#fit(last, revealed)
    this.#history = revealed.map((vector, j) =>
      [{ vector, scale: before }, ...((isContinued && this.#history[j]) || [])].slice(0, depth),
    )
    const isComparable = last?.rank === rank
    const scale = before * (isComparable ? growthOf(last.own, own) : 1)
    const none = { vector: own, scale: Number.POSITIVE_INFINITY }
    const move = last && { vector: combine32([last.model, model], [1, -1]), scale: before }
    const ownPair = isComparable
      ? [
          { vector: own, scale },
          { vector: last.own, scale: before },
        ]
      : [none, none]
    const features = this.#history.map((updates) => [
      ...Array.from({ length: depth }, (_, age) => updates[Math.min(age, updates.length - 1)] as Scaled),
      move ?? none,
      last?.move ?? none,
      ...ownPair,
    ])
    const weights = this.#solve()
    const expected = features.map((row) =>
      combine32(
        row.map(({ vector }) => vector),
        row.map((feature, i) => ((weights[i] as number) * scale) / feature.scale),
      ),
    )
    this.#last = { round, model, own, rank, scale, move, features, expected }
    if (!isContinued) return { expected, plausible: expected }
    const signs = randomSigns(own.length, scale / before, random)
    const plausible = expected.map((vector, j) =>
      withError(vector, revealed[j] as Float32Array, last.expected[j] as Float32Array, signs),
    )
    return { expected, plausible }
  }

  #fit({ features, scale }: LastRound, revealed: readonly Float32Array[]): void {
    for (const row of this.#equations) for (const [i, value] of row.entries()) row[i] = forgetting * value
    for (const [j, vector] of revealed.entries()) {
      const columns = [...(features[j] ?? []), { vector, scale }].map(thinned)
      for (const [i, row] of this.#equations.entries())
        for (const [other, column] of columns.entries())
          row[other] = (row[other] as number) + dot64(columns[i] as Float64Array, column)
    }
  }

  /** Solves the regularised equations by Gauss-Jordan elimination. Their matrix is positive definite. */
  #solve(): readonly number[] {
    const size = firstWeights.length
    const rows = this.#equations.map((equation, i) => {
      const row = equation.slice()
      const penalty = ridge * (row[i] as number) || 1
      row[i] = (row[i] as number) + penalty
      row[size] = (row[size] as number) + penalty * (firstWeights[i] as number)
      return row
    })
    for (const [i, pivot] of rows.entries())
      for (const row of rows.filter((other) => other !== pivot)) {
        const factor = (row[i] as number) / (pivot[i] as number)
        for (const [k, value] of pivot.entries()) row[k] = (row[k] as number) - factor * value
      }
    const weights = rows.map((row, i) => (row[size] as number) / (row[i] as number))
    return weights.every(Number.isFinite) ? weights : firstWeights
  }
}

/** Returns the ratio of the norms. A ratio beyond 1/20 or 4 is more likely a fault than a change of the learning rate. */
function growthOf(before: Float32Array, now: Float32Array): number {
  const ratio = norm32(now) / norm32(before)
  return ratio > 0 && Number.isFinite(ratio) ? Math.min(4, Math.max(0.05, ratio)) : 1
}

/** Returns evenly spaced coordinates, divided by the scale. The odd stride avoids reading one column of a matrix. */
function thinned({ vector, scale }: Scaled): Float64Array {
  const stride = Math.floor(vector.length / fittedCoordinates) | 1
  const values = new Float64Array(Math.ceil(vector.length / stride))
  for (let k = 0; k < values.length; k++) values[k] = (vector[k * stride] as number) / scale
  return values
}

function dot64(a: Float64Array, b: Float64Array): number {
  let sum = 0
  for (let k = 0; k < a.length; k++) sum += (a[k] as number) * (b[k] as number)
  return sum
}

/** Returns `size` or `-size` for each coordinate. */
function randomSigns(length: number, size: number, random: Random): Float32Array {
  const signs = new Float32Array(length)
  let bits = 0
  for (let k = 0; k < length; k++) {
    if (k % 30 === 0) bits = random.below(2 ** 30)
    signs[k] = size * (2 * ((bits >> (k % 30)) & 1) - 1)
  }
  return signs
}

/**
 * Adds the last error to a prediction. The random signs make it independent of the prediction. All members get the same
 * signs, so their errors keep their inner products.
 */
function withError(
  expected: Float32Array,
  revealed: Float32Array,
  predicted: Float32Array,
  signs: Float32Array,
): Float32Array {
  const result = new Float32Array(expected.length)
  for (let k = 0; k < result.length; k++)
    result[k] =
      (expected[k] as number) + (signs[k] as number) * ((revealed[k] as number) - (predicted[k] as number))
  return result
}
