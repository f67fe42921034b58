/** Trains the model in a worker thread, so that the main thread stays free for networking. */

import { MessageChannel, SHARE_ENV, type Transferable, Worker } from 'node:worker_threads'
import { parseDataSettings } from '../../data/data-settings.ts'
import { keptTables } from '../../data/kept/kept-tables.ts'
import { siblingModule } from '../../util/module-file.ts'
import { abortable } from '../../util/signal.ts'
import { freeArray } from '../../util/typed-array.ts'
import { guardNativeCalls, newNativeCallState } from '../engines/native-calls.ts'
import { turnTf32Off } from '../engines/tf32.ts'
import { modelError } from '../errors.ts'
import type { Evaluation, GradientOptions, Probe, ProbeOptions, StepsOptions } from '../learner.ts'
import type { LearnerOptions, LearnerSummary, LocalLearner } from '../learner-options.ts'
import { turnTelemetryOff } from '../telemetry.ts'
import type { LearnerWorkerData } from './learner-worker.ts'
import {
  decodeError,
  type LearnerAnswers,
  type LearnerCall,
  type LearnerRequest,
  type WorkerReply,
} from './worker-protocol.ts'

interface StartOptions {
  readonly signal?: AbortSignal
}

/**
 * Starts a learner in a worker thread. Resolves when the thread has loaded the backend, the data and the model. The
 * thread answers calls in the order in which they were made. It gets copies of the vectors, except of shared ones.
 *
 * Errors:
 * - If loading fails, the promise rejects with the thread's error, such as MODEL_ENGINE_FAILED or DATA_UNREADABLE.
 * - If the thread ends unexpectedly later, all calls reject with MODEL_WORKER_DIED.
 * - After `close`, all calls reject with MODEL_CLOSED.
 *
 * To pass the learner to `runDaemon`, set `model` in the swarm file to the number of parameters (`learner.dimension`).
 */
export async function startLearner(
  options: LearnerOptions,
  { signal }: StartOptions = {},
): Promise<LocalLearner> {
  signal?.throwIfAborted()
  const workerData: LearnerWorkerData = {
    learner: [options, parseDataSettings(options.data.samples)],
    nativeCalls: newNativeCallState(),
    tables: keptTables,
  }
  await turnTelemetryOff()
  if (options.privacy !== undefined) await turnTf32Off()

  // Engines set variables for their native libraries, which read the environment of the process.
  const worker = new Worker(siblingModule(import.meta.url, 'learner-worker'), { workerData, env: SHARE_ENV })
  const line = new WorkerConnection<LearnerSummary>(worker, workerData.nativeCalls)
  try {
    const summary = await (signal ? abortable(line.ready, signal) : line.ready)
    return new WorkerLearner(line, summary)
  } catch (error) {
    await line.close()
    throw error
  }
}

class WorkerLearner implements LocalLearner {
  readonly summary: LearnerSummary
  readonly dimension: number
  readonly #line: WorkerConnection<LearnerSummary>

  constructor(line: WorkerConnection<LearnerSummary>, summary: LearnerSummary) {
    this.#line = line
    this.summary = summary
    this.dimension = summary.dimension
  }

  get poisonsData(): boolean {
    return this.summary.poisonsData === true
  }

  size(): number {
    return this.summary.samples
  }

  /** A gradient's way to this thread and back takes longer than a small model's step. */
  readonly takeSteps = async ({ signal, ...options }: StepsOptions): Promise<void> => {
    if (signal?.aborted) return
    const { port1: own, port2: stop } = new MessageChannel()
    const close = () => own.close()
    signal?.addEventListener('abort', close)
    try {
      await this.#line.call({ method: 'takeSteps', options, stop }, [stop])
    } finally {
      signal?.removeEventListener('abort', close)
      close()
    }
  }

  gradient(options: GradientOptions): Promise<Float32Array> {
    return this.#line.call({ method: 'gradient', options })
  }

  releaseGradient(gradient: Float32Array): void {
    freeArray(gradient)
  }

  apply(direction: Float32Array, step: number): Promise<void> {
    return this.#line.call({ method: 'apply', direction, step })
  }

  async parameters(into?: Float32Array): Promise<Float32Array> {
    if (!(into?.buffer instanceof SharedArrayBuffer)) return this.#line.call({ method: 'parameters' })
    await this.#line.call({ method: 'copyParameters', into })
    return into
  }

  load(parameters: Float32Array): Promise<void> {
    return this.#line.call({ method: 'load', parameters })
  }

  evaluate(options?: Parameters<LocalLearner['evaluate']>[0]): Promise<Evaluation> {
    return this.#line.call({ method: 'evaluate', options })
  }

  probe(options: ProbeOptions): Promise<Probe | undefined> {
    return this.#line.call({ method: 'probe', options })
  }

  save(directory: string, notes: Readonly<Record<string, string>>): Promise<void> {
    return this.#line.call({ method: 'save', directory, notes })
  }

  close(): Promise<void> {
    return this.#line.close()
  }
}

interface PendingCall {
  resolve(value: LearnerAnswers[keyof LearnerAnswers]): void
  reject(error: Error): void
}

/**
 * Sends calls to the worker thread, and resolves each call with the thread's answer.
 *
 * When the thread has ended, pending and later calls reject. After `close`, the error is MODEL_CLOSED. If
 * loading failed, it is the thread's own error. In all other cases it is MODEL_WORKER_DIED.
 */
export class WorkerConnection<Summary> {
  readonly #worker: Worker
  readonly #finishNativeCalls: () => Promise<void>
  readonly #ready = Promise.withResolvers<Summary>()
  readonly #pending = new Map<number, PendingCall>()
  #nextId = 0
  /** The error with which all calls reject; undefined while the thread answers calls. */
  #ended: Error | undefined

  constructor(worker: Worker, nativeCalls = newNativeCallState()) {
    this.#worker = worker
    this.#finishNativeCalls = guardNativeCalls(worker, nativeCalls)
    worker.on('message', (reply: WorkerReply<Summary>) => this.#receive(reply))
    worker.on('error', (error: Error) => this.#end(error.message))
    worker.on('exit', (exitCode) => this.#end(`exit code ${exitCode}`))
    // Prevent an unhandled rejection if nobody awaits `ready`.
    this.#ready.promise.catch(() => {})
  }

  /** Resolves when the thread can train. */
  get ready(): Promise<Summary> {
    return this.#ready.promise
  }

  /** Calls a method of the learner in the thread. Rejects with the error that this method throws. */
  async call<C extends LearnerCall>(
    call: C,
    transfer: Transferable[] = [],
  ): Promise<LearnerAnswers[C['method']]> {
    if (this.#ended) throw this.#ended
    const { promise, resolve, reject } = Promise.withResolvers<LearnerAnswers[keyof LearnerAnswers]>()
    const id = this.#nextId++
    // Post the message before the call is recorded as pending. If the arguments cannot be cloned, `postMessage`
    // throws.
    this.#worker.postMessage({ ...call, id } satisfies LearnerRequest, transfer)
    this.#pending.set(id, { resolve, reject })
    return (await promise) as LearnerAnswers[C['method']]
  }

  /** Ends the thread. Pending and later calls reject with MODEL_CLOSED. */
  async close(): Promise<void> {
    this.#fail(modelError({ code: 'MODEL_CLOSED' }))
    await this.#finishNativeCalls()
    await this.#worker.terminate()
  }

  #receive(reply: WorkerReply<Summary>): void {
    switch (reply.kind) {
      case 'ready':
        this.#ready.resolve(reply.summary)
        break
      case 'answer':
        this.#take(reply.id)?.resolve(reply.value)
        break
      case 'failed': {
        const error = decodeError(reply.error)
        if (reply.id === undefined) this.#fail(error)
        else this.#take(reply.id)?.reject(error)
        break
      }
      default:
        reply satisfies never
    }
  }

  #take(id: number): PendingCall | undefined {
    const pending = this.#pending.get(id)
    this.#pending.delete(id)
    return pending
  }

  #end(reason: string): void {
    this.#fail(modelError({ code: 'MODEL_WORKER_DIED', reason }))
  }

  /** Makes all pending and future calls reject with `error`. Does nothing if the connection has already failed. */
  #fail(error: Error): void {
    if (this.#ended) return
    this.#ended = error
    this.#ready.reject(error)
    for (const { reject } of this.#pending.values()) reject(error)
    this.#pending.clear()
  }
}
