/** Recognises covariance matrices. It needs only arithmetic that IEEE 754 defines exactly, so all members agree. */

/** Whether the last two axes hold symmetric matrices that have a positive diagonal, and are not all constant. */
export function looksLikeCovariances(values: Float32Array, shape: readonly number[], slack: number): boolean {
  const size = shape.at(-1) ?? 0
  if (size < 2 || shape.at(-2) !== size || values.every((value) => value === values[0])) return false
  return values.every((value, k) => {
    const [row, column] = [Math.floor(k / size) % size, k % size]
    const mirrored = values[k + (column - row) * (size - 1)] as number
    return row === column ? value > 0 : Math.abs(value - mirrored) <= slack
  })
}

/** Whether Gaussian elimination finds only positive pivots in a symmetric matrix, with `ridge` added to its diagonal. */
export function isPositiveDefinite(matrix: Float32Array, size: number, ridge = 0): boolean {
  const rest = Float64Array.from(matrix)
  const at = (row: number, column: number) => rest[row * size + column] as number
  for (let k = 0; k < size; k++) {
    const pivot = at(k, k) + ridge
    if (!(pivot > 0)) return false
    for (let row = k + 1; row < size; row++)
      for (let column = k + 1; column <= row; column++)
        rest[row * size + column] = at(row, column) - (at(row, k) * at(column, k)) / pivot
  }
  return true
}
