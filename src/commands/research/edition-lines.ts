import type { Run } from '../../lab/report/runs.ts'
import { editionOf, newestEdition } from '../../settings/edition.ts'

/** Returns a line that names the editions of `runs`, and a warning if all are older than that of `medoid init`. */
export function editionLines(runs: readonly Run[]): string[] {
  const editions = [...new Set(runs.map(({ settings }) => editionOf(settings)))].sort((a, b) => a - b)
  if (editions.length === 0) return []
  const line = `edition: ${editions.join(' and ')}`
  if (editions.includes(newestEdition)) return [line]
  return [
    line,
    `warning: medoid init writes edition ${newestEdition}, whose rounds can differ. To simulate it, add "edition: ${newestEdition}" to the scenario, or name a swarm file with "swarm: FILE".`,
  ]
}
