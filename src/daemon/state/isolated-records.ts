/**
 * Tells a private run that began with isolated records from one that an earlier release began. The earlier run must go
 * on with the same samples, although its files may now be refused. No founder can choose this for a member.
 */
import { isolatesRecords } from '../../settings/swarm-file/private-swarm.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { Log } from '../../util/log.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { isPresent } from './damage/unreadable-file.ts'
import { readMembership, writingDirectory } from './state-directory.ts'
import { statePath } from './state-files.ts'

const markPath = (data: string) => statePath(data, 'isolated-records')

/** Returns `swarm` as the member in the state directory `data` reads its data. @throws DAEMON_BAD_STATE */
export async function withReadingOfRun<Swarm extends ResolvedSwarm>(
  swarm: Swarm,
  data: string,
): Promise<Swarm> {
  if (!isolatesRecords(swarm) || swarm.isContinuing || isPresent(markPath(data))) return swarm
  return (await readMembership(data))?.hasBegun ? { ...swarm, keepsJointReading: true } : swarm
}

/**
 * Like `withReadingOfRun`, for a member that is about to train. Marks a new run, and warns of an earlier one.
 *
 * @throws DAEMON_BAD_STATE, DAEMON_NO_STATE_DIRECTORY
 */
export async function settleReadingOfRun<Swarm extends ResolvedSwarm>(
  given: Swarm,
  data: string,
  log: Log,
): Promise<Swarm> {
  const swarm = await withReadingOfRun(given, data)
  if (isolatesRecords(swarm) && !isPresent(markPath(data)))
    await writingDirectory(data, () => writeFileAtomic(markPath(data), ''))
  if (swarm.keepsJointReading)
    log.warn(
      'This private run began with an earlier release, and reads its data as it did then: one record can change how others are read, and each row without a value of data.group is a record of its own. Do not add records before it ends.',
    )
  return swarm
}
