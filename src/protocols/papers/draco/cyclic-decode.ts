/**
 * The server's part of DRACO's cyclic error-correcting code. Each worker sends an encoded gradient, called a row. The
 * server gathers the rows and decodes the mean gradient. At most s workers are attackers.
 *
 * The server leaves out rows that are missing, have a huge norm, or contradict the others:
 * - If it leaves out at most s rows, the decoded mean is correct (proof: src/protocols/papers/draco/README.md).
 * - If it must leave out more, it refuses the step.
 *
 * So late workers can make the server skip an update, but cannot make it apply a wrong one.
 */
import { reportWork } from '../../../agreement/step-report.ts'
import { f64 } from '../../../messaging/codec.ts'
import type { Attendance } from '../../../messaging/deadlines/attendance.ts'
import type { Mesh, Step } from '../../../messaging/mesh.ts'
import { type Random, seededRandom } from '../../../util/prng.ts'
import { type ComplexVector, complexNorm, complexVector, leastSquares } from './complex.ts'
import type { CyclicCode } from './cyclic-code.ts'
import { locateErrors, syndromeColumns } from './cyclic-locate.ts'
import { gatherAnswers, rowTag } from './messages.ts'
import type { RecoveredGradient, RecoveryContext } from './report.ts'

export interface CyclicOptions extends RecoveryContext {
  readonly attendance: Attendance
}

export async function recoverFromRows(
  mesh: Mesh,
  step: Step,
  code: CyclicCode,
  options: CyclicOptions,
): Promise<RecoveredGradient> {
  const { workers, timer, onProgress } = options
  const rows = await timer.exchange(() => gatherRows(mesh, step, code, options))
  reportWork(onProgress, { step, phase: 'gradient', doing: 'rule' })
  const decoded = await timer.rule(() => decodeRows(code, rows, mesh.random))
  const attackers = (decoded?.attackers ?? []).map((i) => workers[i] ?? '')
  for (const peer of attackers) mesh.blame({ peer, kind: 'AGREEMENT_OUTVOTED', tag: rowTag(step) })
  const received = workers.filter((_, i) => rows[i] !== undefined && !decoded?.leftOut.includes(i))
  const missing = workers.filter((peer) => !received.includes(peer))
  const result = { received, missing, attackers }
  if (decoded !== undefined) return { ...result, mean: Float32Array.from(decoded.mean) }
  const refusal = `${code.s} workers cannot explain the errors in the rows: more than ${code.s} are attackers or late, or rounding hides which`
  return { ...result, refusal }
}

/**
 * Returns each worker's encoded gradient, or undefined where it is missing or malformed.
 *
 * The function waits until n - s workers have answered, where s is the number of tolerated attackers. It then waits for
 * the rest until the deadline, except for workers that are often late.
 */
async function gatherRows(
  mesh: Mesh,
  step: Step,
  { s }: CyclicCode,
  { workers, dimension, deadlineMs, adaptive, attendance, onProgress, signal }: CyclicOptions,
): Promise<readonly (ComplexVector | undefined)[]> {
  const tag = rowTag(step)
  const codec = f64(2 * dimension)
  const rows = workers.map((): ComplexVector | undefined => undefined)
  const answered = new Set<number>()
  await gatherAnswers(mesh, tag, {
    workers,
    deadlineMs,
    adaptive,
    onAnswer(worker, payload) {
      answered.add(worker)
      const decoded = codec.decode(payload)
      if ('value' in decoded) rows[worker] = toComplex(decoded.value)
      else mesh.blame({ peer: workers[worker] ?? '', kind: decoded.fault, tag })
    },
    isEnough(silent, isLate) {
      if (answered.size < workers.length - s) return false
      return isLate || silent.every((i) => !attendance.isWaitedFor(workers[i] ?? ''))
    },
    onWaiting: (waitingFor, stalled) =>
      onProgress?.({ step, doing: 'exchange', phase: 'gradient', waitingFor, stalled }),
    signal,
  })
  for (const [i, peer] of workers.entries())
    answered.has(i) ? attendance.recordReceived(peer) : attendance.recordMissed(peer)
  return rows
}

/** Reads an encoded gradient as complex numbers. The payload has all real parts first, then all imaginary parts. */
function toComplex(payload: Float64Array): ComplexVector {
  const dimension = payload.length / 2
  return { re: payload.subarray(0, dimension), im: payload.subarray(dimension) }
}

export interface DecodedMean {
  readonly mean: Float64Array
  readonly leftOut: readonly number[]
  /** The indices of the workers that are certainly attackers. All of them are also in `leftOut`. */
  readonly attackers: readonly number[]
}

/** A worker's encoded gradient is rejected if its norm exceeds the median norm by more than this factor. */
const maxRelativeNorm = 1e3

/**
 * The number of random vectors with which the server checks the workers' encoded gradients.
 *
 * To save time, the server does not check every coordinate. It checks only each gradient's dot product with a random
 * vector, and allows a small tolerance for rounding. By chance, an attacker's change can be nearly orthogonal to the
 * random vector, and go unnoticed. A change of 100 times the tolerance escapes one random vector about once in 100
 * tries. It escapes two about once in 10,000.
 */
const projectionCount = 2

/**
 * Recovers the mean gradient from the workers' encoded gradients, which are called rows.
 *
 * To find wrong rows, the function checks each row's dot products with a few random vectors. These vectors are drawn
 * only now, after the rows have arrived, so attackers cannot adapt to them.
 *
 * @param rows one row for each worker; undefined if it is missing
 * @param random the source of the random vectors
 * @returns undefined if more rows are missing or wrong than the number of tolerated attackers (`code.s`)
 */
export function decodeRows(
  code: CyclicCode,
  rows: readonly (ComplexVector | undefined)[],
  random: Random,
): DecodedMean | undefined {
  const norms = rows.map((row) => (row === undefined ? Number.NaN : complexNorm(row)))
  const typicalNorm = median(norms.filter((value) => !Number.isNaN(value)))
  // The negated comparison is also true for NaN, the norm of a missing row.
  const known = new Set(rows.keys().filter((i) => !((norms[i] as number) <= maxRelativeNorm * typicalNorm)))
  if (known.size > code.s) return undefined

  const dimension = rows.find((row) => row !== undefined)?.re.length ?? 0
  const kept = rows.map((row, i) => (row === undefined || known.has(i) ? complexVector(dimension) : row))
  const projections = Array.from({ length: projectionCount }, () =>
    project(kept, drawDirection(dimension, random)),
  )
  const located = locateErrors(code, projections, known, typicalNorm)
  if (located === undefined) return undefined
  const isReceived = (i: number) => rows[i] !== undefined
  return {
    mean: weightedMean(kept, decodingWeights(code, located.leftOut)),
    leftOut: [...located.leftOut].filter(isReceived).sort((a, b) => a - b),
    attackers: [...known, ...located.attackers].filter(isReceived).sort((a, b) => a - b),
  }
}

/**
 * Returns one weight for each worker, such that the weighted sum of the encoded gradients is n times the mean gradient.
 * `leftOut` must list all workers with a wrong or missing answer; they get the weight 0.
 *
 * With all rows correct, each weight is 1/sqrt(n). Leaving rows out changes that sum by a linear function of the
 * syndromes, which are weighted sums of the rows themselves. Subtracting this change gives the weights. Of all valid
 * weights, these have the least norm, so rounding errors grow least.
 */
export function decodingWeights(code: CyclicCode, leftOut: ReadonlySet<number>): ComplexVector {
  const { n, s } = code
  const first = 1 / Math.sqrt(n)
  const columns = syndromeColumns(code, leftOut)
  // Errors in the rows of `leftOut` change the sum of all rows. errorSums[m] is this change per unit of syndrome m.
  const errorSums = Array.from({ length: 2 * s }, (_, m) => {
    const unit = complexVector(2 * s)
    unit.re[m] = 1
    const { re, im } = leastSquares(columns, unit, 0)
    return { re: first * sum(re), im: first * sum(im) }
  })
  const weights = complexVector(n)
  for (const [i, column] of syndromeColumns(code, weights.re.keys()).entries()) {
    if (leftOut.has(i)) continue
    weights.re[i] = first
    for (const [m, { re, im }] of errorSums.entries()) {
      const [x, y] = [column.re[m] as number, column.im[m] as number]
      weights.re[i] = (weights.re[i] as number) - (re * x - im * y)
      weights.im[i] = (weights.im[i] as number) - (re * y + im * x)
    }
  }
  return weights
}

function weightedMean(rows: readonly ComplexVector[], weights: ComplexVector): Float64Array {
  const mean = new Float64Array(rows[0]?.re.length ?? 0)
  for (const [i, row] of rows.entries()) {
    const [re, im] = [(weights.re[i] as number) / rows.length, (weights.im[i] as number) / rows.length]
    for (let k = 0; k < mean.length; k++)
      mean[k] = (mean[k] as number) + re * (row.re[k] as number) - im * (row.im[k] as number)
  }
  return mean
}

function drawDirection(dimension: number, random: Random): Float64Array {
  const generator = seededRandom(0, 'projection', random.bytes(16).join())
  return Float64Array.from({ length: dimension }, () => generator.normal())
}

function project(rows: readonly ComplexVector[], direction: Float64Array): ComplexVector {
  return {
    re: Float64Array.from(rows, ({ re }) => dotProduct(re, direction)),
    im: Float64Array.from(rows, ({ im }) => dotProduct(im, direction)),
  }
}

const blockLength = 256

/** Returns a dot product by pairwise summation. The rounding errors of a plain sum could look like an attack. */
function dotProduct(a: Float64Array, b: Float64Array, start = 0, end = a.length): number {
  if (end - start > blockLength) {
    const middle = (start + end) >>> 1
    return dotProduct(a, b, start, middle) + dotProduct(a, b, middle, end)
  }
  let total = 0
  for (let k = start; k < end; k++) total += (a[k] as number) * (b[k] as number)
  return total
}

function sum(values: Float64Array): number {
  return values.reduce((total, value) => total + value, 0)
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0
}
