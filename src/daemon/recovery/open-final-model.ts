/** Connects `agreeOnFinalModel` to a member's connections and to the settings of its swarm. */
import { endsWithOneModel } from '../../protocols/traits.ts'
import { agreeOnFinalModel, type FinalModelRequest } from './final-model.ts'
import type { LatestModel } from './latest-model.ts'
import type { OtherMembers } from './other-members.ts'
import type { OpenRecoveryOptions } from './recovery-inputs.ts'

export type AgreeOnFinalModel = (request: FinalModelRequest) => Promise<void>

/** Returns undefined if the protocol has an agreement of its own, or if final models may differ by design. */
export function openFinalModel(
  { swarm, mesh }: OpenRecoveryOptions,
  { witnesses, holders }: OtherMembers,
  latest: LatestModel,
): AgreeOnFinalModel | undefined {
  if (!endsWithOneModel(swarm)) return undefined

  const { training, synchrony, limits } = swarm.settings
  const common = {
    ...witnesses,
    holders,
    steps: training.steps,
    scratch: mesh.scratch,
    minMbitPerSecond: synchrony.minMbitPerSecond,
    lingerMs: limits.lingerMs,
  }
  return (request) => agreeOnFinalModel(latest.model, { ...common, ...request })
}
