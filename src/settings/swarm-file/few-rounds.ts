/** Finds runs that are too short for quantised updates, such as one that only averages the members' vectors. */
import type { CodedError } from '../../util/coded-error.ts'
import { swarmError } from './errors.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'

export function fewRoundsWarning({ settings, protocol, plan }: ResolvedSwarm): CodedError | undefined {
  const { updateBits: bits } = protocol
  const { steps: rounds } = settings.training
  // A member that is alone keeps its trained model.
  if (bits === undefined || plan.n === 1) return undefined
  const updates = protocol.describeUpdates?.(plan)
  if (!updates?.hasLastingErrors(rounds)) return undefined
  const { maxExactParameters } = updates
  return swarmError({ code: 'DAEMON_FEW_ROUNDS', rounds, bits, maxExactParameters })
}
