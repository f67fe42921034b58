/**
 * Finds the workers that sent a wrong encoded gradient under DRACO's cyclic error-correcting code (cyclic-code.ts). At
 * most s workers are attackers. An encoded gradient is called a row. A worker's error is the difference between the row
 * that it sent and the correct row.
 *
 * 1. The caller reduces each row to one number: its dot product with a random vector. The workers' numbers together are
 *    a projection. The caller makes a few projections, with different random vectors.
 * 2. From each projection, this file computes 2 * s checksums, called syndromes. Correct rows give syndromes of zero,
 *    whatever the gradients are. So the syndromes depend only on the workers' errors.
 * 3. The worker with the largest estimated error is left out. This repeats until the remaining rows are consistent.
 *
 * Assumes: attackers do not know the random vectors when they send their rows.
 * Guarantees: with at most s wrong rows, `locateErrors` finds every error that is larger than rounding errors, or
 *   returns undefined.
 * Proof: cyclic-code.ts.
 */
import {
  addComplex,
  type Complex,
  type ComplexVector,
  complexAt,
  complexNorm,
  complexVector,
  leastSquares,
  magnitude,
  multiplyComplex,
  residual,
  rootOfUnity,
  vectorOf,
} from './complex.ts'
import type { CyclicCode } from './cyclic-code.ts'

/**
 * The relative tolerance below which the least-squares fit in `fitRecurrence` ignores a column as linearly dependent.
 *
 * The fit has one column for each possible attacker. With fewer actual attackers, the surplus columns are combinations
 * of the others, apart from rounding noise. Without this tolerance, the fit would treat that noise as information.
 */
const rankCutoff = 1e-9

/**
 * The check for wrong gradients tolerates deviations of up to this many times the rounding error. In measurements,
 * correct gradients deviated by at most 18 times that error.
 */
const toleratedRoundings = 256

export interface LocatedErrors {
  /** The indices of the workers whose encoded gradients are missing, oversized or suspect, and must not be used. */
  readonly leftOut: ReadonlySet<number>
  /**
   * The newly found attackers. Their encoded gradients differ from the correct ones by more than rounding can explain.
   */
  readonly attackers: readonly number[]
}

/**
 * Finds the workers that sent a wrong encoded gradient. To save time, the function examines only the gradients' dot
 * products with a few random vectors.
 *
 * @param projections one entry for each random vector. Element i of an entry is the dot product for worker i
 * @param known the indices of workers that are already excluded, because their gradient is missing or oversized
 * @param scale the typical size of an honest worker's dot products
 * @returns undefined if more workers would have to be excluded than the number of tolerated attackers (`code.s`)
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
    const syndromes = projections.map((projection) => computeSyndromes(code, withZeros(projection, leftOut)))
    if (syndromes.every((syndrome) => unexplainedNorm(code, syndrome, leftOut) <= tolerance)) {
      const found = [...leftOut].filter((t) => !known.has(t))
      const errors = projections.map((projection, i) =>
        estimateErrors(code, projection, syndromes[i] ?? projection, leftOut),
      )
      const largestHonestError = tolerance * code.separation * Math.sqrt(code.n)
      const isAttacker = (t: number) => errors.some((error) => (error.get(t) ?? 0) > largestHonestError)
      return { leftOut, attackers: found.filter(isAttacker) }
    }
    leftOut.add(mostSuspicious(code, syndromes, leftOut))
  }
  return undefined
}

/**
 * Estimates the error in each excluded worker's encoded gradient. A large error reveals an attacker, while a tiny error
 * may be due to rounding.
 *
 * @param projection one number for each worker: the dot product of its encoded gradient with a random vector
 * @param syndrome the checksums of `projection`, computed without the excluded workers
 * @param leftOut the workers that are excluded from decoding
 */
function estimateErrors(
  code: CyclicCode,
  projection: ComplexVector,
  syndrome: ComplexVector,
  leftOut: ReadonlySet<number>,
): ReadonlyMap<number, number> {
  // The syndrome was computed with zeros for these workers, so their apparent error is minus the correct number.
  const errors = leastSquares(syndromeColumns(code, leftOut), syndrome, 0)
  return new Map(
    [...leftOut].map((t, i) => [t, magnitude(addComplex(complexAt(projection, t), complexAt(errors, i)))]),
  )
}

/**
 * Returns the column of the parity-check matrix for each given worker. A column says how much an error of that worker
 * changes each of the code's 2s checksums (syndromes).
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

function computeSyndromes(code: CyclicCode, projection: ComplexVector): ComplexVector {
  const syndrome = complexVector(2 * code.s)
  for (const [t, column] of syndromeColumns(code, projection.re.keys()).entries())
    for (let m = 0; m < 2 * code.s; m++) {
      const { re, im } = multiplyComplex(complexAt(column, m), complexAt(projection, t))
      syndrome.re[m] = (syndrome.re[m] as number) + re
      syndrome.im[m] = (syndrome.im[m] as number) + im
    }
  return syndrome
}

function withZeros(projection: ComplexVector, workers: ReadonlySet<number>): ComplexVector {
  const keep = (x: number, t: number) => (workers.has(t) ? 0 : x)
  return { re: projection.re.map(keep), im: projection.im.map(keep) }
}

function unexplainedNorm(code: CyclicCode, syndrome: ComplexVector, workers: ReadonlySet<number>): number {
  const columns = syndromeColumns(code, workers)
  return complexNorm(residual(columns, syndrome, leastSquares(columns, syndrome, 0)))
}

/**
 * Returns the worker that most likely sent wrong data, among the workers not yet excluded (`leftOut`).
 *
 * Each worker t is assigned the point exp(2 pi i t/n) on the unit circle.
 * 1. Compute a polynomial from the checksums (`syndromes`). Its roots lie at the points of the unknown attackers.
 * 2. Evaluate the polynomial at each worker's point. Shortlist the workers whose values are nearest to zero.
 * 3. Estimate how wrong each shortlisted worker's data are, and return the worst worker.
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
    Math.hypot(...errors.map((error) => magnitude(complexAt(error, leftOut.size + i)))),
  )
  return suspects[sizes.indexOf(Math.max(...sizes))] ?? -1
}

/**
 * Returns the coefficients of the error-locator polynomial. Its roots identify the workers that sent wrong data. The
 * coefficients come from a least-squares fit (Prony's method).
 *
 * Syndrome m is the sum of x_t u_t^m over the attackers t, where u_t = exp(2 pi i t/n), and x_t is proportional to the
 * error of t. With r attackers, such a sequence satisfies a linear recurrence of order r, whose roots are their u_t.
 *
 * @param syndromes several sequences of checksums, computed from the workers' data
 * @param leftOut the workers that are already excluded. Their effect on the checksums is removed before the fit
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
  const norms = sequences.map((sequence) => complexNorm(sequence) || 1)
  const column = (offset: number) =>
    vectorOf(
      sequences.flatMap((sequence, i) =>
        Array.from({ length: sequence.re.length - order }, (_, m) => {
          const { re, im } = complexAt(sequence, m + offset)
          const scale = norms[i] as number
          return { re: re / scale, im: im / scale }
        }),
      ),
    )
  const columns = Array.from({ length: order }, (_, l) => column(l))
  const alpha = leastSquares(columns, column(order), rankCutoff)
  return Array.from({ length: order }, (_, l) => complexAt(alpha, l))
}

/**
 * Transforms a sequence of checksums so that it no longer depends on what worker k sent. The result is one element
 * shorter:
 *
 *     result[m] = sequence[m+1] - exp(2 pi i k/n) * sequence[m]
 */
function removeError(sequence: ComplexVector, k: number, n: number): ComplexVector {
  const { re, im } = rootOfUnity(k, n)
  return vectorOf(
    Array.from({ length: sequence.re.length - 1 }, (_, m) =>
      addComplex(complexAt(sequence, m + 1), multiplyComplex({ re: -re, im: -im }, complexAt(sequence, m))),
    ),
  )
}

/** Evaluates the polynomial u^r - sum_l recurrence[l] * u^l, where r is the length of `recurrence`. */
function evaluateRecurrence(recurrence: readonly Complex[], u: Complex): Complex {
  const one: Complex = { re: 1, im: 0 }
  return recurrence.reduceRight(
    (value, { re, im }) => addComplex(multiplyComplex(value, u), { re: -re, im: -im }),
    one,
  )
}
