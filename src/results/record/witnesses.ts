/** Combines the statements of several members, of whom f may lie. */

/** Returns the most frequent value, if more than f members state it. */
export function agreed<T>(values: readonly (T | undefined)[], f: number): T | undefined {
  const groups = Map.groupBy(
    values.filter((value) => value !== undefined),
    (value) => JSON.stringify(value),
  )
  const [most] = [...groups.values()].sort((a, b) => b.length - a.length)
  return most?.[f]
}

/** Returns the median, if it lies between honest values whatever f members state. */
export function safeMedian(values: readonly (number | undefined)[], f: number): number | undefined {
  const sorted = values.filter((value) => value !== undefined).sort((a, b) => a - b)
  return sorted.length > 2 * f ? sorted[Math.floor(sorted.length / 2)] : agreed(sorted, f)
}

/** Returns the largest value that more than f members reach, and so an honest one too. */
export function safeLowerBound(values: readonly (number | undefined)[], f: number): number | undefined {
  return values.filter((value) => value !== undefined).sort((a, b) => b - a)[f]
}
