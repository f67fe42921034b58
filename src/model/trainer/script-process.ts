/** The process of a training script, with all processes that it starts. */
import { type ChildProcess, spawn } from 'node:child_process'
import { ScriptOutput } from './script-output.ts'

/** How a script has ended. */
export interface ScriptExit {
  /** Such as `exit code 1` or `SIGKILL`. */
  readonly how: string
  readonly hasSucceeded: boolean
  readonly lastLine: string
}

/** How long output is still read after the script's exit. */
const drainMs = 5_000

export class ScriptProcess {
  readonly exited: Promise<ScriptExit>
  readonly #child: ChildProcess
  #isTerminating = false

  constructor(command: string, env: NodeJS.ProcessEnv, onOutput: (line: string) => void) {
    const output = new ScriptOutput(onOutput)
    // Start the script in its own process group, so that `kill` also ends the processes that the script starts.
    const child = spawn(command, { shell: true, detached: true, stdio: ['ignore', 'pipe', 'pipe'], env })
    this.#child = child
    endWithThisProcess(child)
    for (const stream of [child.stdout, child.stderr]) output.read(stream)
    child.on('exit', () => {
      // SIGTERM ends the shell at once, while the script that it has started may still be saving.
      if (!this.#isTerminating) this.#endLeftovers()
    })
    this.exited = new Promise((resolve) => {
      const end = (how: string, hasSucceeded: boolean) =>
        resolve({ how, hasSucceeded, lastLine: output.cause })
      child.on('error', (error) => end(error.message, false))
      child.on('close', (code, signal) => end(signal ?? `exit code ${code}`, code === 0))
    })
  }

  /** Waits for the exit. Kills the script after `timeoutMs`, or `graceMs` after `signal` has aborted. */
  async waitForExit(timeoutMs: number, signal?: AbortSignal, graceMs = 0): Promise<ScriptExit> {
    const timers = [setTimeout(this.kill, timeoutMs)]
    const hurry = () => timers.push(setTimeout(this.kill, graceMs))
    if (signal?.aborted) hurry()
    signal?.addEventListener('abort', hurry)
    const exit = await this.exited
    for (const timer of timers) clearTimeout(timer)
    signal?.removeEventListener('abort', hurry)
    return exit
  }

  /** Sends SIGTERM, and waits until the script has closed its output. Kills it after `timeoutMs`. */
  async terminate(timeoutMs: number): Promise<void> {
    this.#isTerminating = true
    this.#signal('SIGTERM')
    const timer = setTimeout(() => this.#endLeftovers(), timeoutMs)
    await this.exited
    clearTimeout(timer)
  }

  readonly kill = (): void => this.#signal('SIGKILL')

  /** Processes that the script has left behind would keep its output open, which would delay `exited`. */
  #endLeftovers(): void {
    this.kill()
    // Processes in groups of their own, such as torchrun's workers, survive that.
    const stopReading = () => {
      for (const stream of this.#child.stdio) stream?.destroy()
    }
    setTimeout(stopReading, drainMs).unref()
  }

  #signal(signal: NodeJS.Signals): void {
    const { pid } = this.#child
    if (pid === undefined) return
    try {
      process.kill(-pid, signal)
    } catch {
      // `kill` throws if all processes of the group have already ended.
    }
  }
}

/**
 * Makes sure that a training script (`leader`) and its process group die when medoid exits, even on SIGKILL. Otherwise
 * the script would keep its GPU until the end of its round.
 *
 * A helper shell waits on a pipe that only medoid holds open, and kills the group when the pipe closes.
 */
function endWithThisProcess(leader: ChildProcess): void {
  if (leader.pid === undefined) return
  const watchdog = spawn('/bin/sh', ['-c', `read line; kill -s KILL -- -${leader.pid}`], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  // Without a shell, the script ends when it next uses its socket.
  watchdog.on('error', () => {})
  leader.once('close', () => watchdog.kill('SIGKILL'))
}
