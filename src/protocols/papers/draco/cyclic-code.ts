/**
 * DRACO's cyclic code: an error-correcting code with which a server recovers the mean gradient despite attackers.
 *
 * There are n workers, n batches and at most s attackers. Worker i computes the gradients of the batches i, i+1, ..,
 * i+2s (mod n). The worker sends one weighted sum of these gradients, with complex numbers as weights. This sum is
 * called the worker's row.
 *
 * The n correct rows together form a codeword. Two different codewords differ in at least 2s+1 rows. So if at most s
 * rows are wrong, the correct codeword is still the nearest one, and the server can find the wrong rows.
 *
 * All workers use the same 2s+1 weights, whose closed form is derived at `codeWeight`.
 */
import {
  type Complex,
  type ComplexVector,
  complexVector,
  magnitude,
  multiplyComplex,
  rootOfUnity,
} from './complex.ts'

export interface CyclicCode {
  readonly n: number
  readonly s: number
  /** A worker sends a weighted sum of its gradients. These are the weights, one for each of its batches. */
  readonly weights: readonly Complex[]
  /** The factor by which encoding can amplify relative rounding errors. */
  readonly gain: number
  /** The worst-case factor by which decoding amplifies rounding errors (cyclic-locate.ts). */
  readonly separation: number
  /** The factor by which encoding and decoding together can amplify rounding errors: `gain` times `separation`. */
  readonly conditioning: number
}

/**
 * The largest factor by which the cyclic code may amplify rounding errors. The code computes in float64, and its result
 * is used as float32. Up to this factor, the errors stay below the resolution of float32 (2^-23).
 */
export const maxConditioning = 1e6

export function cyclicCode(n: number, s: number): CyclicCode {
  const weights = Array.from({ length: 2 * s + 1 }, (_, j) => codeWeight(n, s, j))
  const gain = weights.reduce((sum, weight) => sum + magnitude(weight), 0) / Math.sqrt(n)
  const separation = computeSeparation(n, s)
  return { n, s, weights, gain, separation, conditioning: gain * separation }
}

export function cyclicBatches({ n, s }: Pick<CyclicCode, 'n' | 's'>, worker: number): readonly number[] {
  return Array.from({ length: 2 * s + 1 }, (_, j) => (worker + j) % n)
}

/**
 * Encodes a worker's gradients as the vector that it sends: their weighted sum, with complex weights.
 * @param gradients one gradient for each of the worker's batches, in the order of `cyclicBatches`
 */
export function encodeRow({ weights }: CyclicCode, gradients: readonly Float32Array[]): ComplexVector {
  const row = complexVector(gradients[0]?.length ?? 0)
  for (const [j, { re, im }] of weights.entries()) {
    const gradient = gradients[j] ?? new Float32Array()
    for (let k = 0; k < gradient.length; k++) {
      const value = gradient[k] as number
      row.re[k] = (row.re[k] as number) + re * value
      row.im[k] = (row.im[k] as number) + im * value
    }
  }
  return row
}

/**
 * Returns c_j, the weight of a worker's j-th batch. The authors' code solves for it numerically instead.
 *
 * Let W[p][k] be the weight of batch k in the row of worker p, and w = exp(-2 pi i/n). Column k of W must be a
 * polynomial in w^p of degree n-2s-1, with the constant term 1/sqrt(n). Its n-2s-1 zeros are the workers that do not
 * hold batch k. So
 *
 *     W[p][p+j] = c_j = 1/sqrt(n) prod_{z=1}^{n-2s-1} (1 - w^-(j+z)),      j = 0 .. 2s.
 *
 * The degree makes correct rows orthogonal to the last 2s columns of the Fourier matrix (`syndromeColumns`). The
 * constant term makes the sum of all correct rows, divided by sqrt(n), n times the mean gradient.
 */
function codeWeight(n: number, s: number, j: number): Complex {
  let product: Complex = { re: 1 / Math.sqrt(n), im: 0 }
  for (let z = 1; z < n - 2 * s; z++) {
    // 1 - e^(i a) = -2i sin(a/2) e^(i a/2) = 2 sin(a/2) e^(i (a - pi)/2), here with a = 2 pi m/n.
    const m = j + z
    const size = 2 * Math.sin((Math.PI * m) / n)
    const turn = rootOfUnity(2 * m - n, 4 * n)
    product = multiplyComplex(product, { re: size * turn.re, im: size * turn.im })
  }
  return product
}

/**
 * Returns a bound on the factor by which decoding amplifies rounding errors, for n workers and s attackers.
 *
 * To find the attackers, the decoder picks 2s suspects, and solves a linear system for the error in each suspect's
 * answer. The system has a Vandermonde matrix. Solving it amplifies rounding errors by at most the infinity norm of the
 * inverse matrix. That norm is largest if the suspects have consecutive indices. For this worst case, the function
 * computes the nearly tight bound of Gautschi ("On inverses of Vandermonde matrices", 1962).
 */
function computeSeparation(n: number, s: number): number {
  let product = 1
  for (let k = 0; k < 2 * s; k++) if (k !== s) product /= Math.sin((Math.PI * Math.abs(s - k)) / n)
  return product
}
