import type { Run } from '../../lab/report/runs.ts'
import { editionOf, newestEdition } from '../../settings/edition.ts'

/**
 * Returns a line that names the editions of `runs`, and a warning if all are older than that of `medoid init`.
 *
 * @param swarmPath the swarm file that the scenario names, if any
 */
export function editionLines(runs: readonly Run[], swarmPath?: string): string[] {
  const editions = [...new Set(runs.map(({ settings }) => editionOf(settings)))].sort((a, b) => a - b)
  if (editions.length === 0) return []
  const line = `edition: ${editions.join(' and ')}`
  if (editions.includes(newestEdition)) return [line]
  const remedy =
    swarmPath === undefined
      ? `add "edition: ${newestEdition}" to the scenario, or name a swarm file with "swarm: FILE"`
      : `set "edition: ${newestEdition}" in the scenario, which overrides ${swarmPath}`
  return [
    line,
    `warning: medoid init writes edition ${newestEdition}, whose rounds can differ. To simulate it, ${remedy}.`,
  ]
}
