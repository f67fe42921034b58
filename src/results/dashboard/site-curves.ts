/** Reduces the learning curves of a large swarm, which has one for each member that publishes its metrics. */

import type { PlottedPoint } from '../status/run-content.ts'
import { maxListedMembers } from './large-swarm.ts'

/** The most points that a browser receives of a large swarm's history. With 34 metrics, they take about 16 MB. */
export const maxHistoryPoints = 16_000

/** Returns the lowest, the median and the highest value of `metric` at each step that most sites have measured. */
export function rangeOfSites(points: readonly PlottedPoint[], metric: string) {
  const steps = [
    ...Map.groupBy(
      points.filter(({ figures }) => metric in figures),
      ({ step }) => step,
    ),
  ]
  const most = steps.reduce((most, [, all]) => Math.max(most, all.length), 0)
  // The results of the latest step arrive one by one, and the first few say little about the others.
  const sorted = steps
    .filter(([, all]) => 2 * all.length > most)
    .sort(([a], [b]) => a - b)
    .map(([step, all]) => ({
      step,
      values: all.map(({ figures }) => figures[metric] ?? 0).sort((a, b) => a - b),
    }))
  const curveAt = (share: number) =>
    sorted.map(({ step, values }) => ({
      step,
      figures: { [metric]: values[Math.round(share * (values.length - 1))] ?? 0 },
    }))
  return { lowest: curveAt(0), median: curveAt(0.5), highest: curveAt(1) }
}

/**
 * Returns about `maxHistoryPoints` of the points of many curves. All curves keep the same ranges of steps, and in each
 * the last point with the most figures.
 *
 * @param points sorted by curve and step
 */
export function thinHistory(points: readonly PlottedPoint[]): readonly PlottedPoint[] {
  const curves = new Set(points.map(({ curve }) => curve)).size
  if (curves <= maxListedMembers || points.length <= maxHistoryPoints) return points
  const lastStep = points.reduce((last, { step }) => Math.max(last, step), 0)
  const width = Math.ceil(lastStep / (Math.floor(maxHistoryPoints / curves) - 1))
  const sizeOf = ({ figures }: PlottedPoint) => Object.keys(figures).length
  const ranges = Map.groupBy(points, ({ curve, step }) => `${Math.ceil(step / width)} ${curve}`)
  return Array.from(ranges.values(), (all) =>
    all.reduce((kept, one) => (sizeOf(one) >= sizeOf(kept) ? one : kept)),
  )
}
