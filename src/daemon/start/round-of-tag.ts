/**
 * Says which payloads a member does not download while it is out of its run. It needs only the final models then, because
 * the state transfer brings any other model.
 */
import type { Step, Tag } from '../../messaging/mesh.ts'
import { matchesTag } from '../../messaging/tag.ts'
import { onDemand, type RoundOfTag } from '../../peer/pull/postponed-payloads.ts'
import type { CatchUp } from '../../protocols/protocol.ts'
import { modelTagsOf } from '../../protocols/recovery-method.ts'
import { traitsOf } from '../../protocols/traits.ts'
import { isEvaluationRun } from '../../settings/swarm-file/evaluation-run.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'

/** Returns undefined if the mesh must download every payload. */
export function roundOfTag(swarm: ResolvedSwarm): RoundOfTag | undefined {
  const { keepsPositions, catchUp, exchangesModels } = traitsOf(swarm.protocol)
  const { steps } = swarm.settings.training
  if (keepsPositions && catchUp !== undefined) return roundOfUpdate(catchUp, steps)

  // Only recovery starts the downloads, and an evaluation has none.
  const models = exchangesModels && !isEvaluationRun(swarm.settings) ? modelTagsOf(swarm) : undefined
  return models && roundOfExchange(models(steps), steps)
}

function roundOfUpdate(catchUp: CatchUp, steps: Step): RoundOfTag {
  return (tag) => {
    if (matchesTag(catchUp.update(tag.step), tag)) return tag.step
    // A member that has not yet computed its own value of an agreement would download equal ones.
    const isAgreement = tag.kind === 'value' && tag.step > 1 && tag.step <= steps
    return isAgreement ? onDemand : undefined
  }
}

function roundOfExchange(finalModels: Tag, steps: Step): RoundOfTag {
  return (tag) => {
    const isOfRound = tag.kind === 'value' && tag.step >= 1 && tag.step <= steps
    return isOfRound && !matchesTag(finalModels, tag) ? tag.step : undefined
  }
}
