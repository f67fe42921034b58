/** The stages after the swarm's run, which concern only this member. `medoid up` and `runDaemon` share them. */

import type { Trainer } from '../../model/trainer/trainer.ts'
import { pool, sitesIn } from '../../results/dashboard/site-results.ts'
import type { PublishOwn } from '../../results/scores/own-results.ts'
import type { DaemonReport } from '../../results/status/status.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { findOwnVerdict, type OwnVerdictOptions } from '../baseline/after-up.ts'
import type { Outcome } from '../baseline/outcome.ts'
import { measureOwnResults } from '../baseline/own-scores.ts'
import { noteSamples } from '../baseline/script-notes.ts'
import type { PeerRecord } from '../history/peer-record.ts'
import { hasUncalibratedModel } from '../state/stored-model.ts'
import { overwrittenModelWarning } from './replaced-files.ts'

/** The result of a peer, with its verdict and its personalised model. `medoid up --report` writes it. */
export interface PeerReport extends DaemonReport, Outcome {
  /** The test results of all sites that publish theirs. */
  readonly pooled?: ReturnType<typeof pool>
}

/** Lets the script run its code after the loop, at which it can fail. A restart repeats this, and records the new end. */
export async function finishScript(
  ofDaemon: DaemonReport,
  record: PeerRecord,
  trainer: Trainer | undefined,
): Promise<DaemonReport> {
  await record.finish(ofDaemon.failure ?? (await trainer?.finish()))
  const { failure, warnings, evaluation } = record.status() ?? ofDaemon
  return {
    ...ofDaemon,
    evaluation,
    ...(failure && { failure }),
    ...(warnings && { warnings }),
    ...(trainer?.validates && { validates: true }),
    ...(trainer?.keepsWeights && { keepsWeights: true }),
    ...(trainer?.movesStatistics && { movesStatistics: true }),
    ...(trainer && { scriptUsage: trainer.usage }),
  }
}

interface OwnResultOptions extends Omit<OwnVerdictOptions, 'earlier' | 'script'> {
  readonly record: PeerRecord
  /** The script that has trained in the swarm, and how to start it again. */
  readonly trainer: Trainer | undefined
  readonly command: string | undefined
  readonly timeoutMs: number | undefined
  readonly publishOwn: PublishOwn
  /** Gets the outcome before this member waits for the others' second reports. */
  readonly onOutcome?: (outcome: Outcome) => void
}

/** Trains alone, for the verdict and the personalised model, and publishes them if the member consents. A restart makes only what is missing. */
export async function addOwnResults(
  report: DaemonReport,
  { record, trainer, command, timeoutMs, publishOwn, onOutcome, ...options }: OwnResultOptions,
): Promise<PeerReport> {
  const { data, log } = options
  if (trainer?.steadySamples !== undefined)
    await noteSamples(data, trainer.steadySamples).catch((error) => log.warn(reasonOf(error)))
  const reportedWarnings = record.warnings.length
  const overwritten = await overwrittenModelWarning(report, data)
  if (overwritten !== undefined) record.warn(overwritten)

  const onOutput = (line: string) => log.info(`trainer: ${line}`)
  const lone = {
    ...options,
    calibration: hasUncalibratedModel(data) ? false : options.calibration,
    script: command === undefined ? undefined : { command, timeoutMs, onOutput, onWarning: record.warn },
  }
  const outcome = await findOwnVerdict(report, { ...lone, earlier: record.outcome })
  await record.noteOutcome(outcome)
  onOutcome?.(outcome)

  const member = { peer: report.peer, data, dataset: options.dataset }
  const pooledStatus = await publishOwn(() => measureOwnResults(member, report, outcome, lone))

  const late = record.warnings.slice(reportedWarnings)
  return {
    ...report,
    ...outcome,
    ...pooledStatus,
    ...(late.length > 0 && { warnings: [...(report.warnings ?? []), ...late] }),
    pooled: pool(sitesIn(report), report.step),
  }
}
