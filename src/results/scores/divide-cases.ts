/** Divides the cases of one class into groups with similar scores. */

/** Gives one class's score of a case. It is 0 at the default threshold. */
type Axis = (index: number) => number

interface Division {
  /** The smallest size of a group. */
  readonly least: number
  /** The scores of the classes, beginning with that of the cases' own class. */
  readonly axes: readonly Axis[]
}

/** The cases in the order of one axis, and the number of them that form the lower part. */
interface Cut {
  readonly sorted: readonly number[]
  readonly position: number
}

/** Returns at most `mostParts` groups. With one axis, they rise with it, and do not overlap. */
export function divideCases(cases: readonly number[], mostParts: number, division: Division): number[][] {
  const parts = Math.min(mostParts, Math.floor(cases.length / division.least))
  if (parts <= 1) return parts === 1 ? [[...cases]] : []

  const { sorted, position } = cutAtThreshold(cases, division) ?? cutInMiddle(cases, parts, division)
  const lowerParts = Math.max(1, Math.min(parts - 1, Math.round((parts * position) / cases.length)))
  return [
    ...divideCases(sorted.slice(0, position), lowerParts, division),
    ...divideCases(sorted.slice(position), parts - lowerParts, division),
  ]
}

const sortedBy = (cases: readonly number[], axis: Axis): number[] =>
  cases.toSorted((a, b) => axis(a) - axis(b))

/** If no group has cases on both sides of the default threshold, sensitivity and specificity follow from counts. */
function cutAtThreshold(cases: readonly number[], { least, axes }: Division): Cut | undefined {
  for (const axis of axes) {
    const position = cases.filter((index) => axis(index) < 0).length
    if (position >= least && cases.length - position >= least)
      return { sorted: sortedBy(cases, axis), position }
  }
  return undefined
}

/**
 * Cuts along the score in which the cases differ most. The score of their own class is not enough: the doubtful cases of
 * a middle grade lean either to the grade below or to the one above. Tied cases stay together where they can.
 */
function cutInMiddle(cases: readonly number[], parts: number, { least, axes }: Division): Cut {
  const deviations = axes.map((axis) => meanAndDeviationOf(cases.map(axis)).deviation)
  const axis = axes[deviations.indexOf(Math.max(...deviations))] as Axis
  const sorted = sortedBy(cases, axis)
  const middle = Math.floor((Math.floor(parts / 2) * cases.length) / parts)

  const splitsNoTie = (position: number) =>
    position >= least &&
    position <= cases.length - least &&
    axis(Number(sorted[position - 1])) < axis(Number(sorted[position]))
  for (let distance = 0; distance < cases.length; distance++) {
    const position = [middle - distance, middle + distance].find(splitsNoTie)
    if (position !== undefined) return { sorted, position }
  }
  return { sorted, position: middle }
}

export function meanAndDeviationOf(values: readonly number[]): { mean: number; deviation: number } {
  const mean = values.reduce((sum, value) => sum + value, 0) / values.length
  const squares = values.reduce((sum, value) => sum + (value - mean) ** 2, 0)
  return { mean, deviation: Math.sqrt(squares / values.length) }
}
