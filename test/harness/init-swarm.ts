/** The swarm that users get, for tests that call `runDaemon`. It follows every change of the defaults. */

import { withTrainerDefaults } from '../../src/protocols/protocol-table.ts'
import { newSwarm } from '../../src/settings/init/new-swarm.ts'
import type { ResolvedSwarm } from '../../src/settings/swarm-file/resolve-swarm.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'

/** Returns what `medoid init` writes with a `--set` for each value of `changes`. Later ones win. */
export const initSwarm = (...changes: readonly SwarmInput[]): ResolvedSwarm =>
  newSwarm(changes.flatMap((change) => assignmentsOf(change)))

/** Treats a test's learner as a training script: one call in each round, and the momentum for scripts. It trains until the test ends. */
export function likeScript(dimension: number): SwarmInput {
  const { agreement, training } = initSwarm().settings
  return {
    model: dimension,
    agreement: { protocol: withTrainerDefaults(agreement.protocol) },
    training: { steps: 100_000, momentum: training.scriptMomentum },
  }
}

function assignmentsOf(section: object, prefix = ''): string[] {
  return Object.entries(section).flatMap(([name, value]) => {
    if (value === undefined) return []
    if (Array.isArray(value)) return `${prefix}${name}=${JSON.stringify(value)}`
    return typeof value === 'object' ? assignmentsOf(value, `${prefix}${name}.`) : `${prefix}${name}=${value}`
  })
}
