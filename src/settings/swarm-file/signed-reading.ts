/**
 * Records `data.reading` in a swarm's signed description. A description without it has reading 1, and must keep its
 * text, because the swarm's id is the digest of that text.
 */
import { isFirstReading, newestReading } from '../../data/reading.ts'
import { valueAt } from '../../util/settings-table.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'
import type { SwarmSettings } from './swarm-schema.ts'

/** Whether medoid reads the members' data by the section `data`. A training script reads its data itself. */
const usesDataSettings = ({ task, model }: SwarmSettings) => task.data === 'own' && typeof model !== 'number'

/** Returns the settings as the founder signs them. */
export function withSignedReading(settings: SwarmSettings): SwarmSettings {
  if (!usesDataSettings(settings)) return settings
  const { reading = newestReading, ...data } = settings.data
  return { ...settings, data: isFirstReading({ reading }) ? data : { ...data, reading } }
}

/**
 * Returns `swarm` with the reading of the signed description, if it names none itself. So a founder
 * continues its run with the swarm file that it began with.
 *
 * @param signed the decoded description
 */
export function withReadingOf(signed: unknown, swarm: ResolvedSwarm): ResolvedSwarm {
  const { settings } = swarm
  if (settings.data.reading !== undefined || !usesDataSettings(settings)) return swarm
  const reading = valueAt(signed, ['data', 'reading']) === undefined ? 1 : 2
  return { ...swarm, settings: { ...settings, data: { ...settings.data, reading } } }
}
