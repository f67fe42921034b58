/** The file of `medoid init --script`, for tests that need no key. */
import { statedSettings } from '../../src/cli/swarm/init.ts'
import { newSwarm, withFlagDefaults } from '../../src/settings/init/new-swarm.ts'
import { formatShortSwarmFile, shortSettings } from '../../src/settings/swarm-file/short-swarm-file.ts'

/** @param set the values of `--set` */
export function scriptFile(...set: readonly string[]): string {
  const swarm = newSwarm(withFlagDefaults(set, { script: true }))
  return formatShortSwarmFile(shortSettings(swarm, statedSettings(swarm), true), true)
}
