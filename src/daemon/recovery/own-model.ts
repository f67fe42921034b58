/** Finds the model that a member has without asking the others. */

import type { Step } from '../../messaging/mesh.ts'
import { traitsOf } from '../../protocols/traits.ts'
import { storeWithPauses } from '../../util/stored-data.ts'
import { bytesOf } from '../../util/typed-array.ts'
import { readCheckpoint } from '../state/checkpoint.ts'
import type { StepModel } from './model-source.ts'
import type { OpenRecoveryOptions } from './recovery-inputs.ts'

export interface FoundModel {
  readonly model: StepModel
  /**
   * The first of these places that has a model:
   * - `memory`: this process has held it under the previous roster.
   * - `checkpoint`: an earlier process has saved it in this run.
   * - `earlier-run`: it is the result of the run that this one continues.
   * - `initial`: the learner's untrained weights, as on the first start, or after the loss of the checkpoint.
   */
  readonly origin: 'memory' | 'checkpoint' | 'earlier-run' | 'initial'
  /**
   * For a model from before an early end: whether it has the round with which the run ends. Its step no longer shows
   * that (`reopenIfEnded`).
   */
  readonly endedRound?: 'held' | 'lacking'
}

export async function findOwnModel(data: string, options: OpenRecoveryOptions): Promise<FoundModel> {
  const { swarm, membership, mesh, learner, kept } = options
  if (kept.latest !== undefined) return { origin: 'memory', ...reopened(kept.latest, kept.steps, options) }

  const bytes = 4 * swarm.plan.dimension
  const buffer = new Float32Array(mesh.scratch?.allocate(bytes) ?? new ArrayBuffer(bytes))
  if (traitsOf(swarm.protocol).needsSameModel) await keepFirstModel(buffer, options)

  const checkpoint = await readCheckpoint(data, membership.signed.roster.run, buffer, mesh.scratch)
  if (checkpoint !== undefined)
    return { origin: 'checkpoint', ...reopened(checkpoint, checkpoint.steps, options) }

  const { continues } = swarm.settings
  if (continues !== undefined && !wasAdmittedLater(options)) {
    const earlier = await readCheckpoint(data, continues.run, buffer)
    if (earlier !== undefined && earlier.step >= continues.step)
      return { origin: 'earlier-run', model: { parameters: earlier.parameters, step: continues.step } }
  }

  return { origin: 'initial', model: { step: 0, parameters: await learner.parameters(buffer) } }
}

/** Whether the roster had already changed when this member received it, as for one that a vote has added. */
export const wasAdmittedLater = ({ membership }: OpenRecoveryOptions): boolean =>
  membership.changes !== undefined

/**
 * Members train on while their votes to end the run travel. So a model may have reached the new last step under the old
 * plan, in which that step did not close the run. Its holder would count as finished, and keep a model on which the
 * members have not agreed. Such a model therefore counts as that of the step before.
 *
 * @param plannedSteps the last step of the run when `model` was computed, if that is known
 */
export function reopenIfEnded(
  model: StepModel,
  plannedSteps: Step | undefined,
  { swarm, isEnded }: OpenRecoveryOptions,
): StepModel {
  const { steps } = swarm.settings.training
  if (!isEnded || plannedSteps === steps) return model
  return { ...model, step: Math.min(model.step, steps - 1) }
}

function reopened(
  found: StepModel,
  plannedSteps: Step | undefined,
  options: OpenRecoveryOptions,
): Omit<FoundModel, 'origin'> {
  const model = reopenIfEnded(found, plannedSteps, options)
  if (model === found) return { model }
  return { model, endedRound: found.step > model.step ? 'held' : 'lacking' }
}

/** The learner holds the initial weights only until this process loads another model. */
async function keepFirstModel(
  buffer: Float32Array,
  { mesh, learner, kept }: OpenRecoveryOptions,
): Promise<void> {
  kept.firstModel ??= mesh.scratch
    ? await storeWithPauses(mesh.scratch, bytesOf(await learner.parameters(buffer)))
    : await learner.parameters()
}
