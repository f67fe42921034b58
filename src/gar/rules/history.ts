/**
 * The rule `history`, for vectors that carry the noise of differential privacy. Noise makes honest vectors long and
 * nearly orthogonal, so `caf` prefers the attackers' quiet ones. But noise averages out over rounds, and a lasting push
 * does not. So this rule judges each member by a decaying sum S_j of its vectors x_j.
 *
 * - Formula: r is the (f+1)-th largest |x_j|, and y_j = x_j min(1, r / |x_j|). Then S_j = 0.9 S_j + y_j / r.
 *   A sum that is shorter than the (f+1)-th longest is lengthened to it, in a direction of its own: being quiet earns
 *   nothing. The weights of `caf` on these sums are applied to the y_j.
 * - Cost: O(n^2 d), and one more vector for each member.
 * - Bound: n >= 2f+1. Nothing is proven; bench/privacy/README.md has the measurements.
 */
import {
  blockReader,
  readLength,
  type ScratchSpace,
  storedVector,
  type Vector,
} from '../../util/stored-data.ts'
import { bytesOf } from '../../util/typed-array.ts'
import { honestMajority } from '../bound.ts'
import type { Rule } from '../gar.ts'
import type { ConfiguredRule } from '../rule-row.ts'
import { reduceVectors } from '../run.ts'
import { cafWeights } from './caf.ts'

/** The squared length of each of n vectors, and the n x n squared distances between them. */
interface Geometry {
  readonly squares: Float64Array
  readonly distances: Float64Array
}

const decay = 0.9
const pairs = { kind: 'squared-distances' } as const
const lengths = { kind: 'squared-distances-to', point: { kind: 'zero' } } as const

/**
 * @param sums the sum of each member. An absent member keeps its sum
 * @param geometry that of the present members' sums, after a round
 */
export function history(sums: ReadonlyMap<string, Vector> = new Map(), geometry?: Geometry): ConfiguredRule {
  return {
    bound: honestMajority,
    sameForAll: 'never',
    suitsNoise: true,
    measuredAs: 'history',
    run: weighBy(geometry),
    memory: {
      *withRound(round, f, scratch) {
        const { factors } = clip(yield* measure([...round.values()], lengths), f)
        const next = new Map(sums)
        const present: Vector[] = []
        for (const [member, vector] of round) {
          const sum = yield* addTo(sums.get(`${member}`), vector, factors[present.length] as number, scratch)
          next.set(`${member}`, sum)
          present.push(sum)
        }
        const squares = yield* measure(present, lengths)
        return history(next, { squares, distances: yield* measure(present, pairs) })
      },
      save: () => sums,
      load: (state) => history(state),
    },
  }
}

function weighBy(remembered: Geometry | undefined): Rule {
  return function* ({ n, f }) {
    const squares = yield lengths
    const { radius, factors } = clip(squares, f)
    const sums = remembered ?? scaled({ squares, distances: yield pairs }, factors)
    const floor = largestBut(f, sums.squares)
    const added = sums.squares.map((square) => Math.max(0, floor - square))
    const values = sums.distances.map((distance, at) => {
      const [i, j] = [Math.floor(at / n), at % n]
      return i === j ? 0 : distance + (added[i] as number) + (added[j] as number)
    })
    const weights = cafWeights({ n, values }, f).map((weight, j) => weight * radius * (factors[j] as number))
    return { kind: 'weighted', weights }
  }
}

const largestBut = (f: number, values: Float64Array) => values.toSorted().at(-1 - f) ?? 0

/** Returns r, and for each vector the factor that turns x_j into y_j / r. */
function clip(squares: Float64Array, f: number) {
  const radius = Math.sqrt(largestBut(f, squares))
  const factors = squares.map((square) => (radius === 0 ? 0 : 1 / Math.max(radius, Math.sqrt(square))))
  return { radius, factors }
}

/** Returns the geometry after each vector has been multiplied by its factor. */
function scaled({ squares, distances }: Geometry, factors: Float64Array): Geometry {
  const n = factors.length
  const after = squares.map((square, j) => square * (factors[j] as number) ** 2)
  const apart = distances.map((distance, at) => {
    const [i, j] = [Math.floor(at / n), at % n]
    const twiceProduct = (squares[i] as number) + (squares[j] as number) - distance
    const product = (twiceProduct / 2) * (factors[i] as number) * (factors[j] as number)
    // Rounding can take the product of a huge and a small vector beyond what their lengths allow.
    const most = Math.sqrt((after[i] as number) * (after[j] as number))
    return (after[i] as number) + (after[j] as number) - 2 * Math.max(-most, Math.min(most, product))
  })
  return { squares: after, distances: apart }
}

function* measure(
  vectors: readonly Vector[],
  what: typeof pairs | typeof lengths,
): Generator<void, Float64Array> {
  const readers = vectors.map((vector) => blockReader(vector))
  let total: Float64Array = new Float64Array()
  for (let from = 0; from < (vectors[0]?.length ?? 0); from += readLength) {
    const before = total
    const block = reduceVectors(what, { vectors: readers.map((read) => read(from)) })
    total = block.map((value, i) => value + (before[i] ?? 0))
    yield
  }
  return total
}

/** Returns `decay * sum + factor * vector`, in a new array or file. */
function* addTo(
  sum: Vector | undefined,
  vector: Vector,
  factor: number,
  scratch: ScratchSpace | undefined,
): Generator<void, Vector> {
  const file = scratch?.create()
  const result = new Float32Array(file ? Math.min(readLength, vector.length) : vector.length)
  const [readSum, readVector] = [sum && blockReader(sum), blockReader(vector)]
  for (let from = 0; from < vector.length; from += readLength) {
    const added = readVector(from)
    const block = result.subarray(file ? 0 : from).subarray(0, added.length)
    const old = readSum?.(from) ?? block.fill(0)
    for (let k = 0; k < block.length; k++)
      block[k] = decay * (old[k] as number) + factor * (added[k] as number)
    file?.append(bytesOf(block))
    yield
  }
  return file ? storedVector(file) : result
}
