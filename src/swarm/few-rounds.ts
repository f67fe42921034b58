/** Finds runs that are too short for quantised updates, such as one that only averages the members' vectors. */
import { fewRounds } from '../protocols/local-steps/error-feedback.ts'
import { quantisedLength } from '../protocols/local-steps/update-passes.ts'
import { maxExactParameters, updateFormatOf } from '../protocols/local-steps/updates.ts'
import type { CodedError } from '../util/coded-error.ts'
import { swarmError } from './errors.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'

export function fewRoundsWarning({ settings, protocol, plan }: ResolvedSwarm): CodedError | undefined {
  const { updateBits: bits } = protocol
  const { steps: rounds } = settings.training
  // A member that is alone keeps its trained model.
  if (bits === undefined || rounds === 0 || rounds > fewRounds || plan.n === 1) return undefined
  if (quantisedLength(plan.dimension, updateFormatOf(bits, plan)) === 0) return undefined
  return swarmError({ code: 'DAEMON_FEW_ROUNDS', rounds, bits, maxExactParameters })
}
