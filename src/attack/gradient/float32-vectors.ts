/** Arithmetic for attacks that try many vectors in a round. The loops see only float32 arrays, which keeps them fast. */

export function dot32(a: Float32Array, b: Float32Array): number {
  let [even, odd] = [0, 0]
  const pairs = a.length - (a.length % 2)
  for (let k = 0; k < pairs; k += 2) {
    even += (a[k] as number) * (b[k] as number)
    odd += (a[k + 1] as number) * (b[k + 1] as number)
  }
  return even + odd + (a[pairs] ?? 0) * (b[pairs] ?? 0)
}

export const norm32 = (a: Float32Array): number => Math.sqrt(dot32(a, a))

/** Returns a new vector: the sum of `weights[j] * vectors[j]`. */
export function combine32(vectors: readonly Float32Array[], weights: readonly number[]): Float32Array {
  const sum = new Float32Array(vectors[0]?.length ?? 0)
  const terms = vectors.flatMap((vector, j) => (weights[j] ? [{ vector, weight: weights[j] }] : []))
  for (let j = 0; j < terms.length; j += 2) {
    const { vector: a, weight: x } = terms[j] as (typeof terms)[number]
    const { vector: b, weight: y } = terms[j + 1] ?? { vector: a, weight: 0 }
    addTwo(sum, a, x, b, y)
  }
  return sum
}

function addTwo(sum: Float32Array, a: Float32Array, x: number, b: Float32Array, y: number): void {
  for (let k = 0; k < sum.length; k++)
    sum[k] = (sum[k] as number) + x * (a[k] as number) + y * (b[k] as number)
}

export const mean32 = (vectors: readonly Float32Array[]): Float32Array =>
  combine32(
    vectors,
    vectors.map(() => 1 / vectors.length),
  )

/** Returns a copy of `vector` with the norm `length`. The zero vector stays zero. */
export function withNorm(vector: Float32Array, length: number): Float32Array {
  const norm = norm32(vector)
  return combine32([vector], [norm > 0 ? length / norm : 0])
}

export function medianNorm(vectors: readonly Float32Array[]): number {
  return Float64Array.from(vectors, norm32).sort()[vectors.length >> 1] ?? 0
}
