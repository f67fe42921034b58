/** Writes figures with two decimals, because the seeds differ by far more than a third one. */
import { meanOf } from '../robustness/summary.ts'
import { type Figure, leads, type Seeds, valuesOf } from './measurements.ts'

const pending = 'not measured yet'

const fixed = (value: number) => (Number.isFinite(value) ? value.toFixed(2) : pending)

export const mean = (seeds: Seeds, figure?: Figure): string => fixed(meanOf(valuesOf(seeds, figure)))

export const lowest = (seeds: Seeds): string => fixed(Math.min(...valuesOf(seeds)))

export const percent = (seeds: Seeds): string => `${Math.round(100 * meanOf(valuesOf(seeds)))} %`

export const largestLead = (first: Seeds, second: Seeds): string => fixed(Math.max(...leads(first, second)))

/** Has three decimals, because both cases of a seed have the same sites. */
export const meanChange = (before: Seeds, after: Seeds): string =>
  (Math.round(1000 * meanOf(leads(after, before))) / 1000).toFixed(3)

/** Returns the mean, with the lowest and the highest seed. */
export function spread(seeds: Seeds, figure?: Figure): string {
  if (seeds.length === 0) return pending
  if (seeds.every(({ result }) => result.notes?.includes('diverged'))) return 'diverges'
  if (seeds.length === 1) return mean(seeds, figure)
  const values = valuesOf(seeds, figure)
  return `${mean(seeds, figure)} (${fixed(Math.min(...values))}–${fixed(Math.max(...values))})`
}
