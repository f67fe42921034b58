/** Finds the curves that would hide each other in a plot, so that the plot can draw them as one. */
import type { PlottedPoint } from '../status/run-content.ts'

interface Line {
  readonly points: readonly Pick<PlottedPoint, 'step' | 'figures'>[]
  readonly notFiniteSteps?: readonly number[] | undefined
}

/** The width of a line, as a share of the plot's height. */
const lineWidth = 0.01

/**
 * Groups the curves that lie on top of each other. The groups and their curves keep the order of `curves`.
 *
 * @param heightOf returns the height at which the plot draws a value, from 0 to 1
 */
export function groupCoinciding<Curve extends Line>(
  curves: readonly Curve[],
  metric: string,
  heightOf: (value: number) => number,
): [Curve, ...Curve[]][] {
  const heightsOf = ({ points }: Line) =>
    new Map(points.map(({ step, figures }) => [step, heightOf(figures[metric] ?? 0)]))
  const coincide = (a: Line, b: Line) => {
    if (`${a.notFiniteSteps ?? []}` !== `${b.notFiniteSteps ?? []}`) return false
    const heights = heightsOf(a)
    const gaps = [...heightsOf(b)].flatMap(([step, height]) => {
      const other = heights.get(step)
      return other === undefined ? [] : Math.abs(height - other)
    })
    // A member's latest results arrive later than the own ones, so the curves need not share every step.
    const shareMostSteps = 2 * gaps.length >= Math.max(a.points.length, b.points.length)
    return shareMostSteps && gaps.every((gap) => gap <= lineWidth)
  }
  const groups: [Curve, ...Curve[]][] = []
  for (const curve of curves) {
    const group = groups.find(([first]) => coincide(first, curve))
    if (group === undefined) groups.push([curve])
    else group.push(curve)
  }
  return groups
}
