/** Adds training scripts, the checks of `medoid up` and a callback for warnings to `runDaemon`. */
import { useFolder } from '../../baseline/folder-users.ts'
import { runDaemon } from '../../daemon/daemon.ts'
import type { DaemonOptions } from '../../daemon/start/options.ts'
import type { TrainerOptions } from '../../model/trainer/trainer.ts'
import { makeStateDirectory } from '../../state/state-directory.ts'
import type { DaemonReport, DaemonStatus } from '../../status/status.ts'
import { withoutCredentials } from '../../util/credentials.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { checkEmbeddedOptions } from './embedded-checks.ts'
import type { EmbeddedPeerOptions } from './embedded-options.ts'
import { EmbeddedWarnings } from './embedded-warnings.ts'
import { PeerScript, scriptReport } from './peer-script.ts'
import { overwrittenModelWarning, warnOfKeptFiles } from './replaced-files.ts'

/**
 * Runs a peer until its model is trained and no other member needs this peer any more. If training diverges, `failure`
 * in the report contains the error.
 *
 * It does what `medoid up` does, without the terminal output and the comparison with training alone. It cannot extend a
 * finished run: for that, use `medoid up --rounds` on the directory `data`.
 *
 * @throws the reason of `signal`, and AGREEMENT_*, PEER_*, SWARM_*, DAEMON_*, MODEL_* and DATA_* errors (docs/reference/ERRORS.md)
 */
export async function runEmbeddedPeer(given: EmbeddedPeerOptions): Promise<DaemonReport> {
  const warnings = new EmbeddedWarnings(given)
  const { log, signal } = warnings
  for (const warning of await checkEmbeddedOptions(given)) warnings.warnOfOptions(warning)
  signal.throwIfAborted()

  const { trainer: command, trainerTimeoutMs: timeoutMs, onWarning: _, ...rest } = given
  const onFinished = async (report: DaemonReport) => {
    warnOfKeptFiles(given.data, log)
    warnings.deliverRest(report)
    await given.onFinished?.(report)
  }
  const options = { ...rest, log, signal, onFinished }
  if (command === undefined) return runDaemon(options)
  return runWithScript(options, {
    command,
    timeoutMs,
    onFailure: (error) => warnings.noteScriptFailure(error),
  })
}

async function runWithScript(
  options: DaemonOptions & { readonly log: Log; readonly signal: AbortSignal },
  trainerOptions: Pick<TrainerOptions, 'command' | 'timeoutMs' | 'onFailure'>,
): Promise<DaemonReport> {
  const { origin, data, name, log, signal } = options
  const dataset = options.dataset ?? (origin.kind === 'found' ? origin.swarm.dataset : undefined)
  await makeStateDirectory(data)
  await using folderUse = await useFolder(process.cwd(), 'swarm')
  const script = new PeerScript({ ...trainerOptions, data, dataset, name, log, signal, folderUse })
  let status: (() => DaemonStatus) | undefined

  /** Lets the script run its code after the loop. */
  const completeReport = async (report: DaemonReport) => {
    const { trainer } = script
    const failure = report.failure ?? (await trainer?.finish())
    const { warnings } = status?.() ?? report
    Object.assign(
      report,
      failure && { failure: { code: failure.code, message: withoutCredentials(failure.message) } },
      warnings && { warnings },
      trainer && scriptReport(trainer),
    )
    const overwritten = await overwrittenModelWarning(report, data)
    if (overwritten !== undefined) {
      log.warn(...logLineOf(overwritten))
      const { code, message } = overwritten
      Object.assign(report, { warnings: [...(warnings ?? []), { code, message }] })
    }
    await options.onFinished?.(report)
  }

  try {
    return await runDaemon({
      ...options,
      ...(await script.prepare(origin)),
      onRunning(read) {
        status = read
        options.onRunning?.(read)
      },
      onFinished: completeReport,
    })
  } catch (error) {
    await script.interrupt(error, status?.())
    throw error
  } finally {
    await script.close()
  }
}
