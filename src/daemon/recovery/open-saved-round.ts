/** Decides whether a member saves its rounds, and whether it may go on in the round that it finds on disk. */

import type { Witnesses } from '../../peer/services/witnesses.ts'
import { traitsOf } from '../../protocols/traits.ts'
import type { Lifetime } from '../../util/cleanup.ts'
import { savesRounds, stateBytes } from '../cost/predict-cost.ts'
import { openResuming, type Resuming } from '../saved-rounds/open-resuming.ts'
import { removeSavedRound } from '../saved-rounds/round-file.ts'
import type { LatestModel } from './latest-model.ts'
import type { OpenRecoveryOptions, RecoveringPeer } from './recovery-inputs.ts'
import type { ReservedSteps } from './reserved-steps.ts'
import type { StartingModel } from './starting-model.ts'
import { StoppedRound } from './stopped-round.ts'

interface FoundState {
  readonly latest: LatestModel
  readonly start: StartingModel
  readonly reserved: ReservedSteps
  readonly witnesses: Witnesses
}

/** A member keeps its round in at most one of two ways. */
interface SavedRound {
  /** Under local steps, it saves each round as it goes. */
  readonly resuming?: Resuming
  /** If members exchange models, it saves only the round in which it is stopped. */
  readonly stopped?: StoppedRound
}

/** If this member saves no round, removes the one on disk. */
export async function openSavedRound(
  { data, log }: RecoveringPeer,
  options: OpenRecoveryOptions,
  { latest, start, reserved, witnesses }: FoundState,
  lifetime: Lifetime,
): Promise<SavedRound> {
  const { swarm, membership, mesh, tracker, changes, withheld } = options

  const isTraining = options.isHonest && !options.isEnded && start.result === undefined
  const { run } = membership.signed.roster
  if (isTraining && traitsOf(swarm.protocol).exchangesModels) {
    const modelStep = () => latest.model.step
    return { stopped: new StoppedRound({ data, log, mesh, run, changes, reserved, modelStep }) }
  }
  if (!savesRounds(swarm) || !isTraining) {
    // This process signs without storing. If the file stayed, a later process could take it for a list of all signed
    // messages, and train its round again without paying from the privacy budget.
    await removeSavedRound(data)
    await withheld?.release()
    return {}
  }

  const resuming = await openResuming(
    {
      data,
      log,
      swarm,
      mesh,
      witnesses,
      withheld,
      changes,
      run,
      steps: swarm.settings.training.steps,
      stateBytes: stateBytes(swarm),
      histories: tracker.histories,

      // A saved round fits only the model on disk, and not one from memory or from the others. Without a reservation,
      // `findEarlierRound` refuses the round.
      reserved: latest.isStepOnDisk ? reserved.reservation : undefined,
      reserve: (floor) => reserved.reserve(floor),
      floor: () => reserved.reservation?.floor ?? 0,

      modelStep: start.modelStep,
      hasModelOf: (step) => latest.model.step === step && !latest.model.isBlend,
      async saveModel({ hasSavedRound }) {
        if (!latest.isStepOnDisk || latest.hasUnsavedTransfer) await latest.save({ hasSavedRound })
      },
    },
    lifetime,
  )
  return { resuming }
}
