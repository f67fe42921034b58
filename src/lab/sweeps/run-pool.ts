/** Executes the runs of a scenario in parallel processes. */
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { memoryOfProcessTree } from '../../util/machine/process-memory.ts'
import { forkModule, siblingModule } from '../../util/module-file.ts'
import type { Run } from '../report/runs.ts'
import type { CurvePoint } from '../results.ts'
import type { ArmResult } from '../runs/run-arm.ts'
import { codeOf } from '../scenarios/namesakes.ts'
import type { Admission } from './memory-gate.ts'
import type { RunReply, RunRequest } from './run-process.ts'
import type { ScriptSweep } from './scripts/script-sweep.ts'

export interface PoolOptions {
  /** The scenario file. Each process reads this file, because a user's functions cannot be sent to a process. */
  readonly path: string
  readonly version: RunRequest['version']
  readonly jobs: number
  readonly scripts?: ScriptSweep | undefined
  /** The file that gets a line for each delivered message (`--trace`). Allowed only if there is exactly one run. */
  readonly trace?: string | undefined
  readonly onStart: (run: Run) => void
  readonly onStep: (run: Run, step: number) => void
  readonly onPoint: (run: Run, point: CurvePoint) => void
  readonly onNotice?: (sentence: string) => void
  readonly onEnd: (run: Run, ending: RunEnding) => Promise<void>
  readonly signal: AbortSignal
}

/** The result of a run, or the reason why it failed. */
export type RunEnding = { readonly result: ArmResult } | { readonly failure: string }

/** Resolves when every run has ended. Rejects when `signal` aborts or `onEnd` rejects. */
export async function runInProcesses(runs: readonly Run[], options: PoolOptions): Promise<void> {
  const { jobs, scripts, onStart, onEnd, signal } = options
  const waiting = [...runs]
  const processes = new Set<ChildProcess>()
  let isStopped = false
  const stop = () => {
    isStopped = true
    for (const child of processes) child.kill('SIGKILL')
  }
  signal.addEventListener('abort', stop)
  const work = async () => {
    let child: ChildProcess | undefined
    for (let run = waiting.shift(); run !== undefined; run = waiting.shift()) {
      using admission = run.settings.trainer === undefined ? undefined : await scripts?.gate?.enter()
      signal.throwIfAborted()
      if (isStopped) return

      if (child === undefined || child.exitCode !== null || child.signalCode !== null) {
        // A scenario may read the command line, and must then find the same in every process.
        child = forkModule(siblingModule(import.meta.url, 'run-process'), {}, process.argv.slice(2))
        processes.add(child)
      }
      onStart(run)
      const ending = await runIn(child, run, options, admission)
      signal.throwIfAborted()
      // A user's code may keep state in its module or closure, which must not reach the next run.
      if (codeOf(run.settings).length > 0) {
        child.kill()
        child = undefined
      }
      await onEnd(run, ending)
    }
    child?.kill()
  }
  try {
    await Promise.all(Array.from({ length: Math.min(jobs, runs.length) }, work))
  } finally {
    signal.removeEventListener('abort', stop)
    stop()
  }
}

/** Runs `run` in the process `child`. If the process ends early, only this run fails. */
async function runIn(
  child: ChildProcess,
  run: Run,
  options: PoolOptions,
  admission?: Admission,
): Promise<RunEnding> {
  const { path, version, trace, onStep, onPoint, onNotice } = options
  const over = new AbortController()
  const answered = new Promise<RunEnding>((resolve) => {
    const receive = (reply: RunReply) => {
      switch (reply.kind) {
        case 'step':
          if (admission && reply.step === 1 && child.pid)
            void memoryOfProcessTree(child.pid).then(admission.setBytes)
          return onStep(run, reply.step)
        case 'point':
          return onPoint(run, reply.point)
        case 'notice':
          return onNotice?.(reply.sentence)
        case 'result':
          return resolve({ result: reply.result })
        case 'failed':
          return resolve({ failure: reply.message })
        default:
          return reply satisfies never
      }
    }
    child.on('message', receive)
    over.signal.addEventListener('abort', () => child.off('message', receive))
  })
  const died = once(child, 'exit', { signal: over.signal }).then(
    ([code, signal]): RunEnding => ({ failure: `its process ended: ${signal ?? `exit code ${code}`}` }),
    (): Promise<RunEnding> => answered,
  )
  try {
    const scripts = options.scripts?.optionsOf(run)
    child.send({ path, version, arm: run.arm.number, seed: run.seed, trace, scripts } satisfies RunRequest)
    return await Promise.race([answered, died])
  } finally {
    over.abort()
  }
}
