/** The process of one run: an ordinary `medoid up`, in the run's own folder. */
import { spawn } from 'node:child_process'
import { rmSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { statePath } from '../daemon/state/state-files.ts'
import { askStatus } from '../daemon/status/control-socket.ts'
import type { AnswerPoll } from '../peer/services/study-channel.ts'
import type { DaemonStatus } from '../results/status/status.ts'
import { childOptions, siblingModule } from '../util/module-file.ts'
import { answerRelayedPolls } from './poll-relay.ts'
import { RunProblems, type ScriptFailure } from './run-problems.ts'
import type { runPaths } from './study-directory.ts'

export interface RunLaunch {
  readonly paths: ReturnType<typeof runPaths>
  /** The options of `medoid up` that differ from run to run. The only word from the founder is a checked swarm id. */
  readonly options: readonly string[]
  /** Only the founder has this. */
  readonly answerPoll?: AnswerPoll | undefined
}

export interface RunExit {
  /** The exit code, or the name of a signal. */
  readonly status: number | string
  /** The code of the last error, such as MODEL_TRAINER_FAILED. */
  readonly code?: string | undefined
  readonly message?: string | undefined
}

export interface RunProcess {
  lastScriptFailure(): ScriptFailure | undefined
  /** Undefined while the process runs. */
  exit(): RunExit | undefined
  /** Undefined while the process starts or ends. */
  status(): Promise<
    Pick<DaemonStatus, 'phase' | 'doing' | 'waitingFor' | 'stalled' | 'startsInMs' | 'evaluation'> | undefined
  >
  /** Resolves once the process has ended. @param isPatient whether the script may finish its round */
  stop(isPatient: boolean): Promise<void>
}

export type StartRunProcess = (launch: RunLaunch) => RunProcess

/** The time for saving the model, after which a stopped process is killed. */
const stopMs = 60_000
/** `medoid up` gives a script as long to finish its round. */
export const patientStopMs = 600_000

/** @param common the options of `medoid up` that the operator has chosen for all runs */
export function runProcessStarter(
  common: readonly string[],
  environment: NodeJS.ProcessEnv,
): StartRunProcess {
  const cli = fileURLToPath(siblingModule(import.meta.url, '../cli'))
  return ({ paths, options, answerPoll }) => {
    // A resumed run would recall the options that the operator has withdrawn since, such as --publish-metrics.
    rmSync(statePath(paths.state, 'options.json'), { force: true })
    const files = ['--data', paths.state, '--report', paths.report]
    // Training alone would delay the next run. The log is in the state directory, so stderr needs only the problems.
    const quiet = ['--no-baseline', '--no-page', '--log', 'json', '--log-level', 'warn']
    const child = spawn(
      process.execPath,
      [...childOptions(), cli, 'up', ...common, ...options, ...files, ...quiet],
      {
        cwd: paths.work,
        env: { ...environment, PWD: paths.work, MEDOID_CODE: paths.work },
        // The process stops when the IPC channel closes, so it does not outlive a killed supervisor.
        stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
        // Ctrl-C must reach only the supervisor, which would otherwise take the end of the process for a crash.
        detached: true,
      },
    )
    if (answerPoll !== undefined) answerRelayedPolls(child, answerPoll)

    const problems = new RunProblems()
    if (child.stderr) createInterface(child.stderr).on('line', (line) => problems.read(line))
    child.on('error', ({ message }) => problems.read(message))

    let exit: RunExit | undefined
    const ended = Promise.withResolvers<void>()
    child.on('close', (code, signal) => {
      exit = { status: code ?? `${signal}`, ...problems.error }
      ended.resolve()
    })
    return {
      lastScriptFailure: () => problems.scriptFailure,
      exit: () => exit,
      status: () => askStatus(paths.state).catch(() => undefined),
      async stop(isPatient) {
        child.kill(isPatient ? 'SIGUSR2' : 'SIGTERM')
        const timer = setTimeout(() => child.kill('SIGKILL'), isPatient ? patientStopMs : stopMs)
        await ended.promise
        clearTimeout(timer)
      },
    }
  }
}
