/**
 * Tries a model on each engine (a backend such as `cpu` or `cuda`). The trials run in a child process, so that this
 * process survives if an engine crashes.
 */
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { closeSync } from 'node:fs'
import { formatBytes } from '../../util/format.ts'
import { memoryLimit } from '../../util/machine/memory-limit.ts'
import { forkModule, siblingModule } from '../../util/module-file.ts'
import type { EngineName, GradientTask } from './engine.ts'
import { engineError } from './errors.ts'
import { openLogFile } from './placement.ts'
import type { Trial, TrialFeed, TrialRequest } from './trial.ts'

export interface TrialLimits {
  /**
   * Time limit for each engine, in seconds.
   * @default 120
   */
  readonly seconds?: number
  /**
   * Memory limit for the process, in bytes.
   * @default half of the memory of this machine or container
   */
  readonly maxBytes?: number
}

export interface TrialOptions extends TrialLimits {
  readonly signal?: AbortSignal | undefined
  /** The entry point of the child process. It must call `serveTrials`. @default `trial-process` */
  readonly module?: URL
}

/**
 * Computes the gradient of `task` with each engine, in a child process. Returns one result for each engine. An engine
 * that crashes or exceeds a limit gets a `TrialFailure`, and the remaining engines run in a new process.
 *
 * @param engines the first engine is the reference: the other engines' gradients are compared with its gradient
 * @throws MODEL_TRIAL_DIED if the first engine crashes or exceeds a limit
 * @throws MODEL_ENGINE_FAILED if the first engine cannot compute the gradient
 */
export async function runTrials(
  task: GradientTask,
  [reference, ...others]: readonly [EngineName, ...EngineName[]],
  options: TrialOptions = {},
): Promise<Trial[]> {
  const results: Trial[] = []
  do {
    const waiting = others.slice(Math.max(0, results.length - 1))
    const { trials, death } = await runProcess(task, [reference, ...waiting], options)
    const [first, ...rest] = trials
    if (first === undefined) throw engineError({ code: 'MODEL_TRIAL_DIED', reason: death })
    if ('reason' in first)
      throw engineError({ code: 'MODEL_ENGINE_FAILED', engine: first.engine, reason: first.reason })
    results.splice(0, 1, first)
    results.push(...rest)
    const killer = waiting[rest.length]
    if (killer !== undefined) results.push({ engine: killer, reason: death })
  } while (results.length <= others.length)
  return results
}

/** Sends a task to the child process. Each message is copied, so the input tensors go one at a time to save memory. */
async function sendTask(
  child: ChildProcess,
  { graph, feeds, frozen }: GradientTask,
  rest: Omit<TrialRequest, 'graph' | 'frozen'>,
): Promise<void> {
  const send = (message: TrialFeed | TrialRequest) =>
    new Promise<void>((resolve) => child.send(message, () => resolve()))
  for (const feed of feeds) await send(feed)
  await send({ graph, frozen, ...rest })
}

interface ProcessResult {
  /** The results that the process sent before it ended. */
  readonly trials: readonly Trial[]
  /** Why the process ended. Relevant only if results are missing. */
  readonly death: string
}

async function runProcess(
  task: GradientTask,
  engines: readonly EngineName[],
  { seconds = 120, maxBytes = memoryLimit() / 2, signal, module }: TrialOptions,
): Promise<ProcessResult> {
  const log = engines.includes('cuda') ? openLogFile() : undefined
  const child = forkModule(module ?? siblingModule(import.meta.url, 'trial-process'), {
    serialization: 'advanced',
    // The runtimes write warnings to both outputs, which the user should not see.
    stdio: ['ignore', 'ignore', log ?? 'ignore', 'ipc'],
    killSignal: 'SIGKILL',
    ...(signal && { signal }),
  })
  if (log !== undefined) closeSync(log)
  const trials: Trial[] = []
  let isLate = false
  const timer = setTimeout(() => {
    isLate = true
    child.kill('SIGKILL')
  }, 1000 * seconds)
  child.on('message', (trial: Trial) => {
    trials.push(trial)
    timer.refresh()
  })
  try {
    // The channel can close after the process has exited. All messages have arrived only when both have
    // happened.
    const ended = Promise.all([once(child, 'exit'), once(child, 'disconnect')])
    // If the process has already ended, `send` fails. Ignore this error, because `ended` gives a better reason.
    void sendTask(child, task, { engines, maxBytes })
    const [[code, killedBy]] = await ended
    if (isLate) return { trials, death: `it took longer than ${seconds} s` }
    if (killedBy === 'SIGKILL')
      return { trials, death: `it used more than ${formatBytes(maxBytes)} of memory` }
    return { trials, death: `it ended its process with ${killedBy ?? `exit code ${code}`}` }
  } finally {
    clearTimeout(timer)
    child.kill('SIGKILL')
  }
}
