/** Opens a member's own data as its swarm requires. */
import type { DataSettings } from '../../data/data-settings.ts'
import type { LocalData, LocalDataOptions } from '../../data/local-data.ts'
import { openLocalData } from '../../data/open-data.ts'
import { redacting } from '../../data/redact.ts'
import { isolatesRecords } from '../../settings/swarm-file/private-swarm.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'

/** In a private swarm, records are isolated, and errors quote none. @throws DATA_* */
export async function openMemberData(
  swarm: ResolvedSwarm,
  samples: DataSettings,
  source: string,
  options: Pick<LocalDataOptions, 'hasFacts'> = {},
): Promise<LocalData> {
  const guarded = <T>(read: () => Promise<T>) => redacting(swarm.settings.privacy !== undefined, source, read)
  const data = await guarded(() =>
    openLocalData(samples, source, { ...options, isolated: isolatesRecords(swarm) }),
  )
  return { ...data, open: (facts) => guarded(() => data.open(facts)) }
}
