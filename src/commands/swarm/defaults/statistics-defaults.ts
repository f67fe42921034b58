/** The defaults of `medoid init` for common statistics. */
import type { SwarmSettings } from '../../../swarm-file/swarm-schema.ts'
import { givenIn } from './given-value.ts'

/**
 * Returns the assignments for a swarm whose members may combine the statistics of columns.
 *
 * @param set the user's own assignments
 */
export function statisticsDefaults(
  { n, privacy, task, data }: SwarmSettings,
  set: readonly string[],
  { isForScript = false } = {},
): string[] {
  if (n === 1 || privacy !== undefined) return []
  // Unless the user names a kind of data, the founder's files show it.
  const isImages = givenIn(set)('data.kind') === 'images'
  const mayHaveColumns = isForScript || (task.data === 'own' && data.kind !== 'text' && !isImages)
  return mayHaveColumns ? ['agreement.sparseColumns=auto'] : []
}
