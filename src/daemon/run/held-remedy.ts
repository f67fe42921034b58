/** Says how a swarm could learn the tensors that its rule holds. */
import { allowsLeeway, canRelaxLearn, type TableSwarm } from '../../settings/lookup-tables.ts'

/** Returns what a new swarm needs besides `lookupTables`; undefined if that setting suffices. */
export function leewayRequirement(swarm: TableSwarm): string | undefined {
  if (allowsLeeway(swarm)) return undefined
  return canRelaxLearn(swarm) ? 'agreement.tableLeeway: true' : 'the default protocol or init --learn mda'
}
