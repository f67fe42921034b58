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
 * The relative tolerance below which a least-squares fit treats matrix columns as linearly dependent.
 *
 * If fewer workers attack than the code tolerates, the matrix in `fitRecurrence` has such columns. The fit must ignore
 * them, or it would fit rounding noise.
 */
const rankCutoff = 1e-9

/**
 * The check for wrong gradients tolerates deviations of up to this many times the rounding error. In measurements,
 * correct gradients deviated by at most 18 times that error (docs/protocols/draco.md).
 */
const toleratedRoundings = 256

export interface LocatedErrors {
  /** The indices of the workers whose encoded gradients are missing, oversized or suspect, and must not be used. */
  readonly leftOut: ReadonlySet<number>
  /** The newly found attackers. Their errors are too large to be rounding errors. */
  readonly attackers: readonly number[]
}

/**
 * Finds the workers that sent a wrong encoded gradient.
 * @param projections entry [k][i] is the inner product of random direction k with worker i's encoded gradient
 * @param known the indices of workers that are already excluded, because their gradient is missing or oversized
 * @param scale the typical size of an honest worker's entries in `projections`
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
 * Returns the estimated error of each worker in `leftOut`: how far `word[worker]` is off. A large error
 * reveals an attacker, while a tiny error may be due to rounding.
 *
 * @param word one number for each worker: its encoded gradient, projected onto a random direction
 * @param syndrome the parity-check values of `word`, computed with zeros for the workers in `leftOut`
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
 * Returns the parity-check matrix's column for each given worker. The column shows how an error of 1 by that worker
 * changes the parity-check values (syndromes). It has 2s entries, where s is the maximum number of attackers.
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
 * Returns the worker that most likely sent wrong data, among the workers not yet in `leftOut`.
 *
 * 1. Fit a polynomial that is zero at exp(2 pi i t/n) for each faulty worker t (`fitRecurrence`).
 * 2. Shortlist the workers at whose points the polynomial is nearest to zero.
 * 3. Estimate the errors of the shortlisted workers, and return the worker with the largest error.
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
 * If r workers sent wrong data, the parity-check values (`syndromes`) follow a linear recurrence of order r. For r = 2,
 * this is e[m+2] = a e[m] + b e[m+1], and the result is [a, b], fitted by least squares. The fit assumes the worst
 * case, r = s - `leftOut.size`, where s is the maximum number of attackers.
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
 * Cancels the effect of worker k's error on a sequence of parity-check values. The result is one element shorter:
 * result[m] = sequence[m+1] - exp(2 pi i k/n) * sequence[m].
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
