/**
 * Finds the workers that sent a wrong row (encoded gradient) under DRACO's cyclic code (cyclic-code.ts).
 *
 * The rows are projected onto a few random directions. A parity check of each projection gives 2s numbers, the
 * syndromes, where s is the bound on attackers. Syndromes depend only on the errors. The search excludes one worker at
 * a time, largest error first, until the remaining rows are consistent.
 *
 * Assumes: attackers do not know the directions when they send their rows.
 * Guarantees: with at most s wrong rows, `locateErrors` finds every error that is larger than rounding errors, or
 *   returns undefined.
 * Method and proof: docs/protocols/draco.md#locating-errors.
 */
import {
  add,
  at,
  type Complex,
  type ComplexVector,
  complexVector,
  leastSquares,
  magnitude,
  multiply,
  norm,
  residual,
  rootOfUnity,
  vectorOf,
} from './complex.ts'
import type { CyclicCode } from './cyclic-code.ts'

/**
 * The least-squares fit treats columns below this relative length as zero. Such columns are rounding noise, which
 * appears when there are fewer attackers than assumed.
 */
const rankCutoff = 1e-9

/**
 * The check for wrong gradients tolerates deviations of up to this many times the rounding error. In measurements,
 * correct gradients deviated by at most 18 times that error (docs/protocols/draco.md).
 */
const toleratedRoundings = 256

export interface LocatedErrors {
  /** Positions of the workers whose encoded gradients must not be used: they are missing, oversized or suspect. */
  readonly leftOut: ReadonlySet<number>
  /** The newly found attackers. Their errors are too large to be rounding errors. */
  readonly attackers: readonly number[]
}

/**
 * Finds the workers that sent a wrong row (encoded gradient).
 * @param projections each has n numbers: the inner product of every worker's row with the same random vector
 * @param known positions of workers whose row is missing or oversized
 * @param scale the typical size of such an inner product for a correct row
 * @returns undefined if the errors cannot be attributed to `code.s` or fewer workers
 */
export function locateErrors(
  code: CyclicCode,
  projections: readonly ComplexVector[],
  known: ReadonlySet<number>,
  scale: number,
): LocatedErrors | undefined {
  const leftOut = new Set(known)
  const tolerance = toleratedRoundings * Number.EPSILON * code.gain * scale
  while (leftOut.size <= code.s) {
    const syndromes = projections.map((word) => computeSyndromes(code, withZeros(word, leftOut)))
    if (syndromes.every((syndrome) => unexplainedNorm(code, syndrome, leftOut) <= tolerance)) {
      const found = [...leftOut].filter((t) => !known.has(t))
      const errors = projections.map((word, i) => estimateErrors(code, word, syndromes[i] ?? word, leftOut))
      const largestHonestError = tolerance * code.separation * Math.sqrt(code.n)
      const isAttacker = (t: number) => errors.some((error) => (error.get(t) ?? 0) > largestHonestError)
      return { leftOut, attackers: found.filter(isAttacker) }
    }
    leftOut.add(mostSuspicious(code, syndromes, leftOut))
  }
  return undefined
}

/**
 * Estimates the size of the error of each worker in `leftOut`. A large error reveals an attacker, while a tiny one may
 * be due to rounding.
 *
 * @param word one number from each worker. An error is the distance from this number to the correct one, which is
 *   reconstructed from the other workers' numbers
 */
function estimateErrors(
  code: CyclicCode,
  word: ComplexVector,
  syndrome: ComplexVector,
  leftOut: ReadonlySet<number>,
): ReadonlyMap<number, number> {
  // The syndrome was computed with zeros for these workers, so their apparent error is minus the correct number.
  const errors = leastSquares(syndromeColumns(code, leftOut), syndrome, 0)
  return new Map([...leftOut].map((t, i) => [t, magnitude(add(at(word, t), at(errors, i)))]))
}

/**
 * Returns the columns of the code's parity-check matrix for the given workers. A worker's column holds the 2s
 * parity-check values (syndromes) that result if its value is too large by 1 and all others are correct.
 */
export function syndromeColumns({ n, s }: CyclicCode, workers: Iterable<number>): readonly ComplexVector[] {
  const scale = 1 / Math.sqrt(n)
  return Array.from(workers, (t) =>
    vectorOf(
      Array.from({ length: 2 * s }, (_, m) => {
        const { re, im } = rootOfUnity(t * (n - 2 * s + m), n)
        return { re: scale * re, im: scale * im }
      }),
    ),
  )
}

function computeSyndromes(code: CyclicCode, word: ComplexVector): ComplexVector {
  const syndrome = complexVector(2 * code.s)
  for (const [t, column] of syndromeColumns(code, word.re.keys()).entries())
    for (let m = 0; m < 2 * code.s; m++) {
      const { re, im } = multiply(at(column, m), at(word, t))
      syndrome.re[m] = (syndrome.re[m] as number) + re
      syndrome.im[m] = (syndrome.im[m] as number) + im
    }
  return syndrome
}

function withZeros(word: ComplexVector, workers: ReadonlySet<number>): ComplexVector {
  const keep = (x: number, t: number) => (workers.has(t) ? 0 : x)
  return { re: word.re.map(keep), im: word.im.map(keep) }
}

function unexplainedNorm(code: CyclicCode, syndrome: ComplexVector, workers: ReadonlySet<number>): number {
  const columns = syndromeColumns(code, workers)
  return norm(residual(columns, syndrome, leastSquares(columns, syndrome, 0)))
}

/**
 * Returns the worker that most likely sent wrong data, among those not yet in `leftOut`. If worker t is wrong,
 * exp(2 pi i t/n) is a root of the error-locator polynomial (`fitRecurrence`). So the suspects are the workers for
 * which this polynomial is nearest to 0. The suspect with the largest estimated error is returned.
 */
function mostSuspicious(
  code: CyclicCode,
  syndromes: readonly ComplexVector[],
  leftOut: ReadonlySet<number>,
): number {
  const recurrence = fitRecurrence(code, syndromes, leftOut)
  const suspects = Array.from({ length: code.n }, (_, t) => t)
    .filter((t) => !leftOut.has(t))
    .map((t) => ({ t, distance: magnitude(evaluateRecurrence(recurrence, rootOfUnity(t, code.n))) }))
    .sort((a, b) => a.distance - b.distance)
    .slice(0, 2 * code.s - leftOut.size)
    .map(({ t }) => t)
  const columns = syndromeColumns(code, [...leftOut, ...suspects])
  const errors = syndromes.map((syndrome) => leastSquares(columns, syndrome, 0))
  const sizes = suspects.map((_, i) =>
    Math.hypot(...errors.map((error) => magnitude(at(error, leftOut.size + i)))),
  )
  return suspects[sizes.indexOf(Math.max(...sizes))] ?? -1
}

/**
 * Returns the coefficients of the error-locator polynomial, whose roots identify the workers that sent wrong data.
 *
 * Up to r = s - `leftOut.size` such workers remain to be found. With r errors, each parity-check value (syndrome) is
 * the same weighted sum of the r values before it. The coefficients are these weights, fitted by least squares.
 */
function fitRecurrence(
  { n, s }: CyclicCode,
  syndromes: readonly ComplexVector[],
  leftOut: ReadonlySet<number>,
): readonly Complex[] {
  const order = s - leftOut.size
  const sequences = syndromes.map((syndrome) =>
    [...leftOut].reduce((sequence, k) => removeError(sequence, k, n), syndrome),
  )
  const norms = sequences.map((sequence) => norm(sequence) || 1)
  const column = (offset: number) =>
    vectorOf(
      sequences.flatMap((sequence, i) =>
        Array.from({ length: sequence.re.length - order }, (_, m) => {
          const { re, im } = at(sequence, m + offset)
          const scale = norms[i] as number
          return { re: re / scale, im: im / scale }
        }),
      ),
    )
  const columns = Array.from({ length: order }, (_, l) => column(l))
  const alpha = leastSquares(columns, column(order), rankCutoff)
  return Array.from({ length: order }, (_, l) => at(alpha, l))
}

/**
 * Returns the sequence e[m+1] - u_k e[m], where e is `sequence` and u_k = exp(2 pi i k/n). The returned sequence has
 * one element less than e, and does not depend on the error of worker k.
 */
function removeError(sequence: ComplexVector, k: number, n: number): ComplexVector {
  const { re, im } = rootOfUnity(k, n)
  return vectorOf(
    Array.from({ length: sequence.re.length - 1 }, (_, m) =>
      add(at(sequence, m + 1), multiply({ re: -re, im: -im }, at(sequence, m))),
    ),
  )
}

/** Evaluates the polynomial u^r - sum_l recurrence[l] * u^l, where r is the length of `recurrence`. */
function evaluateRecurrence(recurrence: readonly Complex[], u: Complex): Complex {
  const one: Complex = { re: 1, im: 0 }
  return recurrence.reduceRight((value, { re, im }) => add(multiply(value, u), { re: -re, im: -im }), one)
}
