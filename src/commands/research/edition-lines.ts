import type { Run } from '../../research/report/runs.ts'
import { editionOf, newestEdition } from '../../settings/edition.ts'

/**
 * Returns a line that names the editions of `runs`, and a warning if all are older than that of `medoid init`
 * and the results may depend on that.
 *
 * @param swarmPath the swarm file that the scenario names, if any
 */
export function editionLines(runs: readonly Run[], swarmPath?: string): string[] {
  const editions = [...new Set(runs.map(({ settings }) => editionOf(settings)))].sort((a, b) => a - b)
  if (editions.length === 0) return []
  const line = `edition: ${editions.join(' and ')}`
  if (editions.includes(newestEdition) || runs.every(isSameInAllEditions)) return [line]
  const remedy =
    swarmPath === undefined
      ? `add "edition: ${newestEdition}" to the scenario, or name a swarm file with "swarm: FILE"`
      : `set "edition: ${newestEdition}" in the scenario, which overrides ${swarmPath}`
  return [
    line,
    `warning: medoid init writes edition ${newestEdition}, whose rounds can differ. To simulate it, ${remedy}.`,
  ]
}

/** Under LEARN, the edition decides only where a crashed member resumes, and how the statistics of data sets combine. */
function isSameInAllEditions({ settings: { agreement, task, crashes } }: Run): boolean {
  return agreement.protocol === 'learn' && crashes.length === 0 && task.datasets === undefined
}
