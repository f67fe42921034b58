/** The Python process that calls a tracker's library. python/medoid/_tracking.py describes the messages. */
import { type ChildProcess, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import type { Readable } from 'node:stream'
import * as z from 'zod'
import { pythonFolder } from '../../model/trainer/script-environment.ts'
import { withoutCredentials } from '../../util/credentials.ts'
import { abortable } from '../../util/signal.ts'
import { trackerError } from './errors.ts'
import type { TrackedRun } from './tracked-runs.ts'
import type { TrackerName } from './trackers.ts'

export interface TrackerTarget {
  readonly tracker: TrackerName
  /** TensorBoard's log directory, or MLflow's tracking URI. */
  readonly location: string
}

const answerSchema = z.object({
  written: z.int().default(0),
  missing: z.string().optional(),
  failure: z.string().optional(),
  remedy: z.string().optional(),
})

/** Takes the working directory off the import path, because a file there may be named like a library. */
const program = 'import sys; sys.path[0] = sys.argv[1]; from medoid._tracking import main; main()'

export class TrackerProcess implements Disposable {
  readonly #tracker: TrackerName
  readonly #python = process.env.MEDOID_PYTHON || 'python3'
  readonly #child: ChildProcess
  readonly #answers: AsyncIterator<string>
  /** The answer that stands for the end of the process. */
  readonly #end = Promise.withResolvers<z.infer<typeof answerSchema>>()
  #hasEnded = false

  private constructor(tracker: TrackerName) {
    this.#tracker = tracker
    // Answers have a pipe of their own, because the libraries print. Ctrl-C must reach only this process.
    const child = spawn(this.#python, ['-c', program, pythonFolder], {
      stdio: ['pipe', 'ignore', 'pipe', 'pipe'],
      detached: true,
    })
    this.#child = child
    this.#answers = createInterface(child.stdio[3] as Readable)[Symbol.asyncIterator]()
    let lastLine = ''
    createInterface(child.stderr as Readable).on('line', (line) => {
      lastLine = line || lastLine
    })
    // A broken pipe means that the process has ended, which is reported below.
    child.stdin?.on('error', () => {})
    child.on('error', ({ message }) => this.#end.resolve({ written: 0, missing: message }))
    child.on('close', (code, signal) => {
      const failure = `${this.#python} ended with ${signal ?? `exit code ${code}`}. ${lastLine}`.trim()
      this.#end.resolve({ written: 0, failure })
    })
  }

  /** @throws TRACKER_NOT_INSTALLED, TRACKER_FAILED */
  static async start(target: TrackerTarget, signal: AbortSignal): Promise<TrackerProcess> {
    const started = new TrackerProcess(target.tracker)
    try {
      await started.#ask(target, signal)
      return started
    } catch (error) {
      started[Symbol.dispose]()
      throw error
    }
  }

  /** Whether the process has ended, so that no later `write` can succeed. */
  get hasEnded(): boolean {
    return this.#hasEnded
  }

  /** Returns the number of points that the tracker lacked. @throws TRACKER_FAILED */
  write(run: TrackedRun & { readonly keepNames: boolean }, signal: AbortSignal): Promise<number> {
    return this.#ask(run, signal)
  }

  async #ask(request: object, signal: AbortSignal): Promise<number> {
    this.#child.stdin?.write(`${JSON.stringify(request)}\n`)
    const { done, value } = await abortable(this.#answers.next(), signal)
    this.#hasEnded = done === true
    const { written, missing, failure, remedy } = done
      ? await abortable(this.#end.promise, signal)
      : answerSchema.parse(JSON.parse(value))
    const tracker = this.#tracker
    if (missing !== undefined)
      throw trackerError({ code: 'TRACKER_NOT_INSTALLED', tracker, python: this.#python, reason: missing })
    if (failure !== undefined)
      throw trackerError({ code: 'TRACKER_FAILED', tracker, reason: withoutCredentials(failure), remedy })
    return written
  }

  [Symbol.dispose](): void {
    this.#child.kill()
  }
}
