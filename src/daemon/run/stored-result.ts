/** What a restarted member has already saved of its run. */

import type { Step } from '../../messaging/mesh.ts'
import { modelShape, readModel } from '../../model/files/model-file.ts'
import { isExternal } from '../../model/learner.ts'
import { isEvaluationRun } from '../../settings/swarm-file/evaluation-run.ts'
import { removeSavedRound } from '../saved-rounds/round-file.ts'
import { modelPath } from '../state/state-directory.ts'
import type { MemberRun, Term, TrainingOutcome } from './open-run.ts'

export interface StoredResult {
  /** The step of the model's file; -1 without one. */
  readonly step: Step
  /** Whether that file has the final model. */
  readonly isFinished: boolean
  /** Whether the checkpoint has the final model. */
  readonly hasCheckpoint: boolean
}

export function storedResultOf({ stored }: MemberRun, { swarm }: Term): StoredResult {
  // Files from before a vote to end the run are not closed, however many steps they have.
  if (stored.run?.steps !== swarm.settings.training.steps)
    return { step: -1, isFinished: false, hasCheckpoint: false }

  return {
    step: stored.run.modelStep ?? -1,
    isFinished: stored.kind === 'finished' && stored.hasModel,
    hasCheckpoint: stored.kind === 'finished' && stored.hasCheckpoint,
  }
}

export function hasLostLastCheckpoint(run: MemberRun, term: Term): boolean {
  const { isFinished, hasCheckpoint } = storedResultOf(run, term)
  // An evaluation has no checkpoint: its first model is also its last.
  return isFinished && !hasCheckpoint && !isEvaluationRun(term.swarm.settings)
}

/** Ends a start in a finished run whose last checkpoint is lost. Training again would replace the result. */
export async function keepStoredModel(run: MemberRun, term: Term): Promise<TrainingOutcome> {
  const { peer, tracker } = run
  const { data, log, options } = peer
  const path = modelPath(data)
  warnOfLateBest(run)

  // The caller's learner or script takes its model for the result.
  const { learner } = options
  if (learner !== undefined) {
    const shape = { ...modelShape(learner.dimension), ...(isExternal(learner) && { layout: learner.layout }) }
    await learner.load((await readModel(path, shape)).parameters)
  }

  await removeSavedRound(data)
  log.warn('the run is finished, but its last checkpoint is lost, so the model is not measured again', {
    path,
  })

  tracker.setStep(storedResultOf(run, term).step)
  tracker.enterPhase('done', 'keeping the stored model')
  return { stepMs: [], modelPath: path, isRepeated: true }
}

/** Call this in a run that an earlier process has finished. */
export function warnOfLateBest({ best, peer }: MemberRun): void {
  if (best !== undefined && best.report() === undefined)
    peer.log.warn('--best keeps no round, because this run is finished already')
}
