/** Measures how far a vector points against all others, in a way that f attackers cannot turn against an honest one. */
import { scalarProduct } from '../../attack/vector-attack.ts'

/** The search tries each choice of f vectors. This admits f = 3 among 15 members. */
const maxChoices = 500

/**
 * Returns for each vector its cosine with the mean direction of the others, without the f whose absence raises it most.
 * One choice leaves only honest vectors, so attackers cannot lower the result below their cosine.
 * Undefined if there are too many choices, or too few vectors.
 */
export function cosinesToOthers(vectors: readonly Float32Array[], f: number): number[] | undefined {
  const others = vectors.length - 1
  if (others <= f || countChoices(others, f) > maxChoices) return undefined

  // Each vector counts with the length 1, so that a long one cannot decide the others' direction.
  const products = vectors.map((one) => vectors.map((other) => scalarProduct(one, other)))
  const product = (i: number, j: number) => Number(products[i]?.[j])
  const cosine = (i: number, j: number) => product(i, j) / Math.sqrt(product(i, i) * product(j, j)) || 0
  const withSum = (i: number, kept: readonly number[]) => kept.reduce((sum, j) => sum + cosine(i, j), 0)

  const positions = vectors.map((_, i) => i)
  return positions.map((i) => {
    const cosines = withoutAny(positions.toSpliced(i, 1), f).map((kept) => {
      const squaredLength = kept.reduce((sum, j) => sum + withSum(j, kept), 0)
      return squaredLength > 0 ? withSum(i, kept) / Math.sqrt(squaredLength) : 0
    })
    return Math.max(...cosines)
  })
}

function countChoices(n: number, k: number): number {
  return k === 0 ? 1 : (countChoices(n - 1, k - 1) * n) / k
}

/** Yields what remains of `items` for each choice of `count` of them, from the index `from` on. */
function* withoutAny(items: readonly number[], count: number, from = 0): Generator<readonly number[]> {
  if (count === 0) yield items
  else for (let i = from; i < items.length; i++) yield* withoutAny(items.toSpliced(i, 1), count - 1, i)
}
