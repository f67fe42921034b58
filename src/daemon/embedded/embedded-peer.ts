/** `runDaemon`: a peer inside a program, with the scripts, checks and results of `medoid up`. */

import { runDaemon } from '../../daemon/daemon.ts'
import { bringsLearner } from '../../daemon/start/options.ts'
import { keepTables } from '../../data/kept/kept-tables.ts'
import type { PublishOwn } from '../../results/scores/own-results.ts'
import type { DaemonReport } from '../../results/status/status.ts'
import { editionWarning } from '../../settings/swarm-file/resolve-swarm.ts'
import { notPrivate } from '../baseline/outcome.ts'
import { PeerRecord } from '../history/peer-record.ts'
import { addOwnResults, finishScript, type PeerReport } from '../launch/conclude-peer.ts'
import { readMetricOption } from '../launch/origin-options.ts'
import { PeerScript } from '../launch/peer-script.ts'
import { warnOfKeptFiles } from '../launch/replaced-files.ts'
import { readRunState } from '../state/run-state.ts'
import { makeStateDirectory } from '../state/state-directory.ts'
import { checkEmbeddedOptions } from './embedded-checks.ts'
import type { EmbeddedPeerOptions } from './embedded-options.ts'
import { EmbeddedWarnings } from './embedded-warnings.ts'

/**
 * Runs a peer until its model is trained and no other member needs this peer any more. If training diverges, `failure`
 * in the report contains the error.
 *
 * It does what `medoid up` does, without the terminal output and the dashboard's server. It cannot extend a finished
 * run: for that, use `medoid up --rounds` on the directory `data`.
 *
 * @throws the reason of `signal`, and AGREEMENT_*, PEER_*, SWARM_*, DAEMON_*, MODEL_* and DATA_* errors (docs/reference/ERRORS.md)
 */
export async function runEmbeddedPeer(given: EmbeddedPeerOptions): Promise<PeerReport> {
  const warnings = new EmbeddedWarnings(given)
  const { log, signal } = warnings
  const asked = outcomeOptionsOf(given)
  await checkEmbeddedOptions(given)
  const ofEdition = given.origin.kind === 'found' && editionWarning(given.origin.swarm)
  if (ofEdition) warnings.warnOfOptions(ofEdition)
  signal.throwIfAborted()

  const { origin, data, name, trainer: command, trainerTimeoutMs: timeoutMs } = given
  const dataset = given.dataset ?? (origin.kind === 'found' ? origin.swarm.dataset : undefined)
  if (command !== undefined) await makeStateDirectory(data)
  const state = await readRunState(data)
  using _ = keepTables()
  await using record = new PeerRecord(log)
  const script =
    command === undefined
      ? undefined
      : new PeerScript({
          ...{ command, timeoutMs, data, dataset, name, log, signal },
          onFailure: (error) => warnings.noteScriptFailure(error),
          onWarning: record.warn,
          onTrained: record.addTraining,
        })

  let whole: PeerReport | undefined
  const conclude = async (ofDaemon: DaemonReport, publishOwn: PublishOwn) => {
    const { backend = 'auto', calibration } = given
    const trainer = script?.trainer
    const report = await finishScript(ofDaemon, record, trainer)
    whole = await addOwnResults(report, {
      ...{ ...asked, data, dataset, backend, calibration, log, signal },
      ...{ record, trainer, command, timeoutMs, publishOwn },
    })
    if (whole.ownModel && whole.privacy) log.warn(notPrivate, { path: whole.ownModel.path })
    warnOfKeptFiles(data, log)
    warnings.deliverRest(whole)
    await given.onFinished?.(whole)
  }

  try {
    const ofDaemon = await runDaemon({
      ...{ ...given, log, signal },
      ...(await script?.prepare(origin)),
      onEvaluation(evaluation) {
        record.addMeasurement(evaluation)
        given.onEvaluation?.(evaluation)
      },
      onPublished(peer, evaluation) {
        record.addPublished(peer, evaluation)
        given.onPublished?.(peer, evaluation)
      },
      onSettings(settings) {
        record.noteSettings(settings, given.publishMetrics === true)
        given.onSettings?.(settings)
      },
      onRunning(status) {
        void record.start(state, status, { page: false, asked })
        given.onRunning?.(status)
      },
      onFinished: conclude,
    })
    return whole ?? ofDaemon
  } catch (error) {
    record.noteFailure(error)
    await script?.interrupt(error, record.status())
    throw error
  } finally {
    await script?.close()
  }
}

/** @throws DAEMON_BAD_METRIC */
function outcomeOptionsOf(given: EmbeddedPeerOptions) {
  if (bringsLearner(given)) return { baseline: false, own: false }
  const { baseline, own = true, personalise } = given
  return { baseline, own, personalise, metric: readMetricOption(given) }
}
