/** Adds training scripts to `runDaemon`. */
import { useFolder } from '../../baseline/folder-users.ts'
import { runDaemon } from '../../daemon/daemon.ts'
import type { DaemonOptions } from '../../daemon/start/options.ts'
import { makeStateDirectory } from '../../state/state-directory.ts'
import type { DaemonReport, DaemonStatus } from '../../status/status.ts'
import { withoutCredentials } from '../../util/credentials.ts'
import { silentLog } from '../../util/log.ts'
import { commandError } from '../shared/errors.ts'
import { PeerScript, scriptReport } from './peer-script.ts'

export interface EmbeddedPeerOptions extends DaemonOptions {
  /**
   * The shell command of a training script, as for `medoid up --trainer`. The script runs in the current directory, and
   * its output goes to `log`. If it fails after its loop, `failure` in the report contains the error.
   * @default no script
   */
  readonly trainer?: string | undefined
  /** How long to wait for an answer of the script. @default that of `medoid up --trainer-timeout` */
  readonly trainerTimeoutMs?: number | undefined
}

export async function runEmbeddedPeer(given: EmbeddedPeerOptions): Promise<DaemonReport> {
  checkScriptOptions(given)
  const { trainer: command, trainerTimeoutMs: timeoutMs, ...options } = given
  if (command === undefined) return runDaemon(options)

  const { origin, data, name, log = silentLog, signal = new AbortController().signal } = options
  const dataset = options.dataset ?? (origin.kind === 'found' ? origin.swarm.dataset : undefined)
  await makeStateDirectory(data)
  await using _folderUse = await useFolder(process.cwd(), 'swarm')
  const script = new PeerScript({ command, timeoutMs, data, dataset, name, log, signal })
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

/** The longest delay that a timer of Node.js can have. */
const maxTimeoutMs = 2 ** 31 - 1

/** @throws COMMAND_BAD_OPTION, COMMAND_CONFLICT */
function checkScriptOptions({ trainer, trainerTimeoutMs: ms, ...options }: EmbeddedPeerOptions): void {
  const badOption = (option: string, value: unknown, allowed: string) =>
    commandError({ code: 'COMMAND_BAD_OPTION', option, value: `${value}`, allowed })

  if (ms !== undefined && !(trainer !== undefined && ms >= 1 && ms <= maxTimeoutMs))
    throw badOption('trainerTimeoutMs', ms, `from 1 to ${maxTimeoutMs}, and only with trainer`)
  if (trainer === undefined) return
  if (typeof trainer !== 'string' || trainer.trim() === '')
    throw badOption('trainer', trainer, "a shell command, such as 'node train.ts'")

  const { learner, learnerFor, commonTest, backend = 'auto' } = options
  for (const [name, isGiven] of Object.entries({
    learner,
    learnerFor,
    commonTest,
    backend: backend !== 'auto',
  }))
    if (isGiven) throw commandError({ code: 'COMMAND_CONFLICT', options: `trainer and ${name}` })
}
