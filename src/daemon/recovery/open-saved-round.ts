/** Decides whether a member saves its rounds, and whether it may go on in the round that it finds on disk. */

import type { Witnesses } from '../../peer/services/witnesses.ts'
import type { Lifetime } from '../../util/cleanup.ts'
import { savesRounds, stateBytes } from '../cost/predict-cost.ts'
import { openResuming, type Resuming } from '../saved-rounds/open-resuming.ts'
import { removeSavedRound } from '../saved-rounds/round-file.ts'
import type { LatestModel } from './latest-model.ts'
import type { OpenRecoveryOptions, RecoveringPeer } from './recovery-inputs.ts'
import type { ReservedSteps } from './reserved-steps.ts'
import type { StartingModel } from './starting-model.ts'

interface FoundState {
  readonly latest: LatestModel
  readonly start: StartingModel
  readonly reserved: ReservedSteps
  readonly witnesses: Witnesses
}

/** Sends the messages of a sound saved round again, and removes any other. Returns undefined if no rounds are saved. */
export async function openSavedRound(
  { data, log }: RecoveringPeer,
  options: OpenRecoveryOptions,
  { latest, start, reserved, witnesses }: FoundState,
  lifetime: Lifetime,
): Promise<Resuming | undefined> {
  const { swarm, membership, mesh, tracker, changes, withheld } = options

  const isTraining = options.isHonest && !options.isEnded && start.result === undefined
  if (!savesRounds(swarm) || !isTraining) {
    // This process signs without storing. If the file stayed, a later process could take it for a list of all signed
    // messages, and train its round again without paying from the privacy budget.
    await removeSavedRound(data)
    await withheld?.release()
    return undefined
  }

  return openResuming(
    {
      data,
      log,
      swarm,
      mesh,
      witnesses,
      withheld,
      changes,
      run: membership.signed.roster.run,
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
}
