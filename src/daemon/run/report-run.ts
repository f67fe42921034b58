/** The result of a daemon's run. */

import type { Milliseconds } from '../../messaging/mesh.ts'
import { Trainer } from '../../model/trainer/trainer.ts'
import type { DaemonReport } from '../../results/status/status.ts'
import type { CodedError } from '../../util/coded-error.ts'
import type { ModelSaver } from './model-saver.ts'
import type { MemberRun, TrainingOutcome } from './open-run.ts'

export function outcomeOfTraining(
  { durations }: MemberRun,
  saver: ModelSaver,
  divergence: CodedError | undefined,
): TrainingOutcome {
  const stepMs = durations.values()
  if (divergence !== undefined)
    return { stepMs, failure: { code: divergence.code, message: divergence.message } }
  return saver.hasSaved ? { stepMs, modelPath: saver.path } : { stepMs }
}

/** Completes the report, and gives it to `onFinished` while the state directory is still locked. */
export async function reportRun(
  { peer: { options }, tracker, best, server, scores, learnerCleanup }: MemberRun,
  outcome: TrainingOutcome,
  startedAt: Milliseconds,
): Promise<DaemonReport> {
  // `onFinished` may train alone, and then needs the memory of the card. An attack lasts as long as the mesh.
  if (options.attack === undefined) await learnerCleanup.run()

  await scores.conclude()
  tracker.findings.review()
  const report = {
    ...tracker.status(),
    ...outcome,
    ...(best && { best: best.report() }),
    seconds: (performance.now() - startedAt) / 1000,
  }
  if (options.onFinished === undefined) return report

  const afterScript = options.learner instanceof Trainer ? ', once its script has exited' : ''
  tracker.enterPhase('done', `completing its own results${afterScript}`)
  // Members may ask for the next run already. They retry if nobody answers, but not if they hear of this run.
  await server.close()
  await options.onFinished(report, async (measure) => {
    await scores.publishOwn(measure, report)
    return tracker.pooled()
  })
  return report
}
