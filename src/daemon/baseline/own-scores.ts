/** Collects the results of a member's second report: its gain, and the scores of its personalised model. */

import type { ScoredCases } from '../../data/cases.ts'
import { startLearner } from '../../model/thread/worker-learner.ts'
import { casesForGroups } from '../../results/scores/group-scores.ts'
import type { OwnResults } from '../../results/scores/own-results.ts'
import type { DaemonReport } from '../../results/status/status.ts'
import { abortable } from '../../util/signal.ts'
import { modelPath } from '../state/state-directory.ts'
import { gainOfVerdict } from './gain-of-verdict.ts'
import { openLoneScript } from './lone-script.ts'
import type { Outcome, OutcomeOptions } from './outcome.ts'
import { readStoredLearner, type TrainedMember } from './stored-learner.ts'

/**
 * Evaluates the model's file, so the scores are those of the model that the site uses, also at a later start.
 *
 * @throws MODEL_*, DATA_*, and the reason of `signal`
 */
export async function measureOwnResults(
  member: TrainedMember,
  { evaluation }: Pick<DaemonReport, 'evaluation'>,
  { verdict, ownModel }: Outcome,
  options: OutcomeOptions,
): Promise<OwnResults> {
  const gain = verdict && gainOfVerdict(verdict)
  const model = ownModel === undefined ? 'global' : ownModel.rounds === 0 ? 'unchanged' : 'personalised'
  const hasScores = options.script
    ? evaluation?.computed !== undefined
    : typeof evaluation?.accuracy === 'number'
  if (!hasScores || (gain ?? ownModel) === undefined) return { gain, model, cases: undefined }
  return { gain, model, cases: await scoreModel(member, ownModel?.path, options) }
}

/** @param ownPath the file of the personalised model. Without it, the global model is scored */
async function scoreModel(
  member: TrainedMember,
  ownPath: string | undefined,
  { script, backend, threads, calibration, signal }: OutcomeOptions,
): Promise<ScoredCases | undefined> {
  if (script !== undefined) {
    const lone = await openLoneScript(member, script, signal)
    const tested = await lone.withScript('own', 1, async (run) =>
      run.evaluate(await (ownPath === undefined ? run.readGlobalModel() : run.readOwnModel(ownPath))),
    )
    return tested.cases?.scored
  }

  const { options } = await readStoredLearner(member, backend)
  const weights = ownPath ?? modelPath(member.data)
  const learner = await startLearner({ ...options, threads, calibration, weights }, { signal })
  try {
    return (await abortable(learner.evaluate(casesForGroups), signal)).cases?.scored
  } finally {
    await learner.close()
  }
}
