/** Decides when a swarm has too many members for a line about each. */
import type { DaemonStatus } from '../status/status.ts'

/** The largest number of members that a table or a sentence lists before it is summarised. */
export const maxListedMembers = 16

/** Whether the terminal summarises the members. */
export const isSummarised = (swarm: Pick<DaemonStatus['swarm'], 'n'>): boolean => swarm.n > maxListedMembers

const byName = (a: string, b: string): number => a.localeCompare(b, 'en', { numeric: true })

/** Sorts names, and lists the first `most` of them. */
export function listMembers(names: readonly string[], most = maxListedMembers): string {
  const rest = names.length > most ? ` and ${names.length - most} more` : ''
  return names.toSorted(byName).slice(0, most).join(', ') + rest
}
