/** Mean, minimum and maximum of a figure over the seeds of an arm. */
export interface MeanMinMax {
  readonly mean: number
  readonly least: number
  readonly most: number
}

/** Returns the mean, minimum and maximum of `values`. Null if the list is empty or any value is null. */
export function rangeOf(values: readonly (number | null)[]): MeanMinMax | null {
  const present = values.filter((value) => value !== null)
  if (present.length === 0 || present.length < values.length) return null
  const mean = present.reduce((sum, value) => sum + value, 0) / present.length
  return { mean, least: Math.min(...present), most: Math.max(...present) }
}
