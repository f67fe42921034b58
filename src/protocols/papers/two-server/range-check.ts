/**
 * The range check: two servers verify that a worker's vector has a small norm, without seeing the vector.
 *
 * Vectors are encoded as integers modulo 2^64 (fixed point). Without the check, an attacker could add 2^63 to a
 * coordinate unnoticed, because squared distances would overflow and come out unchanged.
 *
 * The check uses signed sums. A signed sum multiplies each coordinate by a random sign (0 with probability 1/2, and
 * otherwise 1 or -1), and adds up the products. Such a sum is typically about as large as the vector's norm. So a long
 * vector is very unlikely to give only small sums. Each worker computes 80 signed sums with independent signs, and
 * proves that all lie in [-B, B). `computeRange` chooses B. The servers check the proof on secret shares, and learn
 * only whether it is correct.
 *
 * Assumes: both servers and the dealer follow the protocol. The dealer is a third party that gives the servers random
 *   masks. Workers learn the random signs only after they have shared their vectors.
 * Guarantees, for an accepted vector x of d coordinates, read as integers from -2^63 to 2^63, and B = 2^(L-1):
 * 1. Every coordinate of x is below 2B in absolute value, except with probability 2^-80.
 * 2. The L2 norm of x is at most sqrt(32) B, except with probability 2^-40.
 * 3. The squared distance of two accepted vectors is at most 128 B^2. This is below 2^63, so no distance overflows.
 * 4. An honest vector fails with probability below 1e-13.
 *
 * Proof of 1. Suppose that a coordinate x_j is 2B or more in absolute value. Fix the signs of all other coordinates,
 * and let s be their signed sum. The whole sum is s, s + x_j or s - x_j. In Z_2^64, s is at least 2B away from the
 * other two values, and the range [-B, B) is only 2B long. So the range cannot contain s together with one of them. The
 * sum can be in range only for sign 0, or only for the signs 1 and -1. Either has probability 1/2. All 80 sums are in
 * range with probability at most 2^-80.
 *
 * Proof of 2. By 1, and because 2 B d is at most 2^63, no signed sum y overflows. Over the random signs, the mean of
 * y^2 is |x|^2 / 2. The mean of y^4 is at most 3 times the square of this mean. By the inequality of Paley and Zygmund,
 * y^2 exceeds |x|^2 / 32 with probability at least (15/16)^2 / 3, which is more than 0.29. If |x|^2 were more than
 * 32 B^2, each sum would be out of range with this probability. All 80 sums would be in range with probability at most
 * 0.71^80, about 2^-40.
 *
 * Proof of 3. The distance is at most the sum of both norms, 2 sqrt(32) B. L is at most 28, so 128 B^2 is at most 2^61.
 *
 * Proof of 4. Workers clip their vectors to the norm B / 6. A signed sum y is subgaussian: |y| exceeds 6 |x| with
 * probability at most 2 exp(-36). There are 80 sums.
 */
import { sha256 } from '../../../util/digest.ts'
import { bytesOf } from '../../../util/typed-array.ts'
import { twoServerError } from './errors.ts'
import { lengthOf, type Ring, type Words } from './ring/ring.ts'

export interface FixedPoint {
  /** Largest L2 norm of an honest vector. Honest workers scale longer vectors down to this norm. */
  readonly clipNorm: number
  readonly fractionBits: number
}

/** The default format suits MNIST: it allows norms up to 64, and rounds a coordinate by at most 2e-6. */
export const defaultFixedPoint: FixedPoint = { clipNorm: 64, fractionBits: 18 }

const wordSize = 2 ** 32

/**
 * Converts floats to 64-bit fixed point: x becomes round(x * 2^fractionBits) mod 2^64. The product must be below 2^53
 * in magnitude.
 */
export function encodeFixedPoint(values: ArrayLike<number>, fractionBits: number): Words {
  const scale = 2 ** fractionBits
  const words = new Uint32Array(2 * values.length)
  for (let k = 0; k < values.length; k++) {
    const integer = Math.round((values[k] as number) * scale)
    // Storing in a Uint32Array reduces both words modulo 2^32.
    words[2 * k] = integer
    words[2 * k + 1] = Math.floor(integer / wordSize)
  }
  return words
}

/**
 * Converts fixed-point numbers back to floats.
 * For a product of two encoded numbers, `fractionBits` is the sum of both numbers' fraction bits.
 */
export function decodeFixedPoint(words: Words, fractionBits: number): Float64Array {
  const scale = 2 ** -fractionBits
  return Float64Array.from(
    { length: lengthOf(words) },
    (_, k) => (((words[2 * k + 1] as number) | 0) * wordSize + (words[2 * k] as number)) * scale,
  )
}

export function clipToNorm(vector: Float32Array, clipNorm: number): Float32Array {
  const norm = Math.sqrt(vector.reduce((sum, x) => sum + x * x, 0))
  return norm <= clipNorm ? vector : vector.map((x) => (x * clipNorm) / norm)
}

/** How many sums the range check tests for each vector. Each sum adds up the coordinates with random signs. */
export const signedSumCount = 80

export interface VectorRange {
  /**
   * The range check adds up a vector's coordinates with random signs. Each such sum must fit into a signed integer of
   * this many bits, so it must lie in [-B, B) with B = 2^(bits-1).
   */
  readonly bits: number
  /** The largest L2 norm that can pass the range check, in the units of the original float vector. */
  readonly acceptedNorm: number
}

/**
 * The upper limit on `VectorRange.bits`. With a larger value, the squared distance between two accepted vectors could
 * overflow (proof: src/protocols/papers/two-server/README.md, "The range check").
 */
const maxBits = 28
/**
 * A safety factor, so that honest vectors pass the range check.
 *
 * The check adds up a vector's coordinates with random signs, and rejects the vector if the sum exceeds a threshold.
 * The threshold is at least `tailFactor` times the largest honest norm. So an honest sum exceeds it with a probability
 * of at most 2 exp(-36).
 */
const tailFactor = 6

export function computeRange({ clipNorm, fractionBits }: FixedPoint, dimension: number): VectorRange {
  // Rounding changes each coordinate by at most 1/2.
  const rounding = Math.sqrt(dimension) / 2
  const scale = 2 ** fractionBits
  const bits = Math.ceil(Math.log2(tailFactor * (clipNorm * scale + rounding))) + 1
  if (!(clipNorm > 0) || bits > maxBits || dimension > 2 ** (63 - bits)) {
    const largestClipNorm = Math.max(0, (2 ** (maxBits - 1) / tailFactor - rounding) / scale)
    const code = 'AGREEMENT_TWO_SERVER_OVERFLOW'
    throw twoServerError({ code, clipNorm, fractionBits, dimension, largestClipNorm })
  }
  return { bits, acceptedNorm: Math.sqrt(32) * 2 ** (bits - 1 - fractionBits) }
}

export function proofLength(bits: number): number {
  return signedSumCount * bits
}

/**
 * Returns a worker's proof that the norm of `vector` is small (src/protocols/papers/two-server/README.md, "The range check").
 *
 * The function adds up the coordinates 80 times, each time with new random signs. The proof consists of the binary
 * digits of these sums. A long vector gives sums that do not fit into `bits` digits, so its proof fails.
 *
 * @param seed the seed of the random signs
 * @returns the digits of each sum, lowest first. To avoid negative numbers, 2^(bits-1) is added to each sum
 */
export function proveRange(ring: Ring, vector: Words, seed: Uint8Array, bits: number): Words {
  const [sums = new Uint32Array()] = ring.project(seed, signedSumCount, [vector])
  const proof = new Uint32Array(2 * proofLength(bits))
  const B = 2 ** (bits - 1)
  for (let j = 0; j < signedSumCount; j++) {
    // For a sum outside [-B, B) the bits do not add up to the sum, and the proof fails.
    const shifted = (sums[2 * j] as number) + B
    for (let l = 0; l < bits; l++) proof[2 * (j * bits + l)] = (shifted >>> l) & 1
  }
  return proof
}

/**
 * What one server needs to check that a worker's vector has a small norm. The fields are secret shares, except for the
 * last one, which both servers know.
 */
export interface RangeProofShare {
  /** Random sums of the vector's coordinates. For each sum, every coordinate is multiplied by -1, 0 or 1 at random. */
  readonly sums: Words
  /** The worker's proof that the random sums are small. It writes each sum in binary, with only a few digits. */
  readonly proof: Words
  /** A random number for each digit, which hides the digit. */
  readonly mask: Words
  /** The square of each number in `mask`. */
  readonly squares: Words
  /** `proof` minus `mask`. */
  readonly opened: Words
}

/**
 * Runs this server's half of the check that a worker's vector has a small norm. If the worker's proof is correct, the
 * results of the two servers add up to all zeros.
 *
 * @param bits the size of each number in the proof (`VectorRange.bits`)
 */
export function rangeResidual(ring: Ring, share: RangeProofShare, bits: number, isFirst: boolean): Words {
  const { sums, proof, mask, squares, opened } = share
  const B = new Float64Array(signedSumCount).fill(2 ** (bits - 1))
  const offset = isFirst ? encodeFixedPoint(B, 0) : zeros(signedSumCount)
  // 1. The digits must add up to the true sums.
  const sumResidual = ring.subtract(ring.subtract(sumsFromBits(ring, proof, bits), offset), sums)
  // 2. Every digit b must be 0 or 1, so b^2 - b = 0. Modulo 2^64 there is no other root, because b or b - 1 is odd.
  //    With the mask v: b^2 = (b - v)^2 + 2 (b - v) v + v^2.
  const crossed = ring.multiply(opened, mask)
  const masked = ring.add(ring.add(crossed, crossed), squares)
  const square = isFirst ? ring.add(masked, ring.multiply(opened, opened)) : masked
  const bitResidual = ring.subtract(square, proof)
  const residual = new Uint32Array(sumResidual.length + bitResidual.length)
  residual.set(sumResidual)
  residual.set(bitResidual, sumResidual.length)
  return residual
}

/**
 * Returns the hash that the two servers compare to verify a worker's proof. If the proof is correct, their results of
 * `rangeResidual` are x and -x. The second server negates its result before hashing, so both hashes are equal.
 */
export function hashResidual(ring: Ring, residual: Words, isFirst: boolean): Uint8Array {
  return sha256(bytesOf(isFirst ? residual : ring.subtract(zeros(lengthOf(residual)), residual)))
}

function sumsFromBits(ring: Ring, proof: Words, bits: number): Words {
  const powers = encodeFixedPoint(
    Float64Array.from({ length: bits }, (_, l) => 2 ** l),
    0,
  )
  const bitsOfSums = Array.from({ length: signedSumCount }, (_, j) =>
    proof.subarray(2 * j * bits, 2 * (j + 1) * bits),
  )
  return ring.products(bitsOfSums, [powers])
}

function zeros(length: number): Words {
  return new Uint32Array(2 * length)
}
