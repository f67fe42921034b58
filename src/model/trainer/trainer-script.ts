/**
 * One run of a training script: its messages, and the memory that it shares with medoid.
 *
 * The script can be faulty. Each of these faults ends the script and causes a coded error: the script exits,
 * takes too long, sends an invalid or unexpected message, shortens the shared memory, or returns numbers that
 * are not finite.
 */

import { once } from 'node:events'
import { createServer, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import type { CodedError } from '../../util/coded-error.ts'
import { withoutCredentials } from '../../util/credentials.ts'
import { advanceWarning, expiredWarning, lastRoundMs, warnedMs } from '../../util/signal.ts'
import type { StoredBytes } from '../../util/stored-data.ts'
import { makeSocketDirectory } from '../../util/temporary-directory.ts'
import { allFinite } from '../../util/typed-array.ts'
import { modelError } from '../errors.ts'
import type { Probe } from '../learner.ts'
import type { ConstraintWatch } from './constraint-watch.ts'
import { ScaleMemory } from './decode-scores.ts'
import { DiscardWatch } from './discard-watch.ts'
import { type FeatureStatistics, StatisticsRequest } from './feature-statistics.ts'
import {
  type LocalFiles,
  maxMessageLength,
  type ProbeRequest,
  parseScriptMessage,
  type ScriptMessage,
  splitLines,
  type TrainerReport,
  type TrainerRequest,
  trainerVersion,
} from './messages.ts'
import { type ModelScan, modelScanner } from './scan-model.ts'
import { type EnvironmentOptions, pythonFolder, scriptEnvironment } from './script-environment.ts'
import { startsJavaScript } from './script-language.ts'
import { type ScriptExit, ScriptProcess } from './script-process.ts'
import { isBuffer, placeTensors, type ScriptTensors } from './script-tensors.ts'
import { SharedModel } from './shared-model.ts'
import { freezeFact, type StatedFacts } from './stated-facts.ts'

export interface TrainerScriptOptions extends EnvironmentOptions {
  /** The command that starts the script. A shell runs it. */
  readonly command: string
  /**
   * The time limit for each answer from the script. At startup the limit is at least 10 minutes, to give the script
   * time to load its data. Without a value, the limit follows the script's longest training.
   */
  readonly timeoutMs: number | undefined
  /** Called with each line that the script prints. */
  readonly onOutput: (line: string) => void
  /** Returns the ids of the member's swarm and of the one that it continues. None while they are unknown. */
  readonly swarms?: (() => Promise<readonly string[]>) | undefined
  /** Called when the script asks for the end of the run. */
  readonly onStop?: () => void
  /**
   * Aborting this signal rejects all pending calls. A script that is still starting is also killed. A script that has
   * finished starting keeps running until the caller ends it.
   */
  readonly signal: AbortSignal
}

/** A finite model in the shared memory. The next request to the script overwrites it. */
export interface ScriptResult {
  readonly bytes: StoredBytes
  /** Copies the model to `into`. */
  read(into: Float32Array): Promise<Float32Array>
}

export type RawGradients = Partial<Record<ProbeRequest['objective'], Float32Array>>

/** The answer to a training. */
export interface Training extends ScriptResult {
  readonly report: TrainerReport
  /** Whether the script has changed a parameter. Running statistics also change if the optimiser never takes a step. */
  readonly hasMoved: boolean
  /** Whether it has changed a running variance, as BatchNorm does in training mode. */
  readonly hasMovedStatistics: boolean
  /** Whether the last few results have not depended on the swarm's model. */
  readonly ignoresModel: boolean
  /** Reads the raw gradients that the script has appended to the model. */
  readGradients(): Promise<RawGradients>
}

/** A script always gets at least this much time to start. */
const minStartMs = 600_000

/** The default time limit for an answer: until the first training has ended, and the least one afterwards. */
const firstTimeoutMs = 24 * 3_600_000
const minTimeoutMs = 3 * 3_600_000

/** Timers of Node.js with a longer delay fire at once. */
const maxTimerMs = 2 ** 31 - 1

/** After Ctrl-C, the script has this long to save its own files, plus the time of two trainings. */
const minEndMs = 30_000

/** How long the script may take to exit after an abort, and after it has closed its connection. */
const abortMs = 5_000
const exitMs = 60_000

/** A client prints this if it has no MEDOID_SOCKET. */
const alonePattern = /medoid: This script (?:runs alone|catches the errors of join)/

export class TrainerScript {
  /** The names, shapes and positions of the model's tensors, from the script's first message. */
  tensors: ScriptTensors = { layout: [], dimension: 0, script: undefined, stretches: [] }
  /** Whether the script can evaluate a model. */
  evaluates = false
  /** Whether it can also do so on held-out training records. */
  validates = false
  trainsLocal = false
  lendsLocal = false
  expectsFedAvg = false
  /** The number of training records, if the script declares itself private. */
  privateRecords: number | undefined
  facts: StatedFacts = {}
  ownStatistics: FeatureStatistics | undefined
  /** Runs before `stop` frees the shared memory. */
  beforeFreeing: (() => Promise<unknown>) | undefined
  readonly #scales = { evaluate: new ScaleMemory(), validate: new ScaleMemory() }
  readonly #options: TrainerScriptOptions
  readonly #process: ScriptProcess
  readonly #closed: Promise<void>
  readonly #discardWatch = new DiscardWatch()
  readonly #scan = modelScanner((from, into) => this.#read(from, into))
  #socket: Socket | undefined
  #memory: SharedModel | undefined
  /** The pending promise for the script's next message; undefined if no message is expected. */
  #waiting: PromiseWithResolvers<ScriptMessage> | undefined
  /** Set if the caller has aborted during a request. Resolves with whether the script has still answered. */
  #abandoned: PromiseWithResolvers<boolean> | undefined
  /** Keeps calls of `train` and `evaluate` from overlapping: each new call waits for this promise. Never rejects. */
  #lastCall: Promise<unknown> = Promise.resolve()
  #failure: CodedError | undefined
  #onFailure: ((error: CodedError) => void) | undefined
  #farewell: Extract<ScriptMessage, { kind: 'exit' }> | undefined
  #swarms: readonly string[] = []
  #hasUnread = false
  #isEnding = false
  #aborts = false
  #longestTrainingMs: number | undefined

  private constructor(options: TrainerScriptOptions, socketPath: string) {
    this.#options = options
    const { command, onOutput } = options
    this.#process = new ScriptProcess(command, scriptEnvironment(socketPath, options), (line) => {
      if (this.#socket === undefined && alonePattern.test(line))
        this.#fail(modelError({ code: 'MODEL_TRAINER_NO_SOCKET' }))
      else onOutput(line)
    })
    // The socket's last events may come in the same turn as the exit.
    this.#closed = this.#process.exited.then((exit) => setImmediate(exit)).then((exit) => this.#onExit(exit))
  }

  /**
   * Starts the script and waits until it can train. Its first model is then in the shared memory.
   *
   * @throws StatisticsRequest if the script asks for common statistics, and `options` has none
   * @throws MODEL_TRAINER_* if the script fails before it can train
   * @throws `options.signal.reason` if the caller aborts
   */
  static async start(options: TrainerScriptOptions): Promise<TrainerScript> {
    options.signal.throwIfAborted()
    if (process.platform === 'win32') throw modelError({ code: 'MODEL_TRAINER_NEEDS_UNIX' })
    await using folder = await makeSocketDirectory('medoid-trainer-')
    const server = createServer()
    let script: TrainerScript | undefined
    try {
      const path = join(folder.path, 'socket')
      await once(server.listen(path), 'listening')
      script = new TrainerScript(options, path)
      await script.#greet(server)
      return script
    } catch (error) {
      await script?.stop()
      throw options.signal.aborted ? options.signal.reason : error
    } finally {
      server.close()
    }
  }

  /** Calls `onFailure` when the script fails, or immediately if it has already failed. */
  watch(onFailure: (error: CodedError) => void): void {
    this.#onFailure = onFailure
    if (this.#failure !== undefined) onFailure(this.#failure)
  }

  /**
   * Sends `model` to the script for training, and passes the answer to `take`. The shared memory stays unchanged until
   * `take` settles.
   *
   * @throws MODEL_TRAINER_*
   */
  train<T>(
    model: Float32Array,
    request: Omit<Extract<TrainerRequest, { kind: 'train' }>, 'kind'>,
    take: (training: Training) => Promise<T>,
    constraints?: ConstraintWatch,
  ): Promise<T> {
    return this.#inTurn(async () => {
      const { run } = this.#options
      const facts = run && {
        steps: run.steps,
        continuesAfter: run.continuesAfter,
        member: run.member,
        name: run.name,
        seed: run.seed,
      }
      // After a restart, the last round may have a later number. A script's schedule ends with the planned rounds.
      const round = Math.min(request.round, run?.steps ?? request.round)
      constraints?.receive(model)
      const startedAt = performance.now()
      const report = await this.#ask(model, { kind: 'train', ...request, ...facts, round }, 'trained')
      this.#longestTrainingMs = Math.max(this.#longestTrainingMs ?? 0, performance.now() - startedAt)
      const { hasMoved, hasMovedStatistics, start, result } = await this.#checkModel(model, constraints)
      const ignoresModel = hasMoved && this.#discardWatch.add(start, result, request.round)
      const bytes = (this.#memory as SharedModel).inPlace(this.tensors.stretches)
      const read = (into: Float32Array) => this.#read(0, into)
      const readGradients = () => this.#readGradients(report.gradients ?? [])
      return take({ report, hasMoved, hasMovedStatistics, ignoresModel, bytes, read, readGradients })
    })
  }

  get isJavaScript(): boolean {
    return startsJavaScript(this.#options.command)
  }

  /**
   * Returns a copy of the model with which the script has started. Call it before the first training.
   *
   * @throws MODEL_TRAINER_*
   */
  readFirstModel(): Promise<Float32Array> {
    return this.#inTurn(() => this.#read(0, new Float32Array(this.tensors.dimension)))
  }

  /**
   * Sends `model` to the script for an evaluation. Resolves with the script's report.
   *
   * @throws MODEL_TRAINER_*
   */
  async evaluate(
    model: Float32Array,
    kind: 'evaluate' | 'validate' = 'evaluate',
    files?: LocalFiles,
  ): Promise<TrainerReport> {
    const report = await this.#inTurn(() => this.#ask(model, { kind, cases: true, ...files }, 'evaluated'))
    const scored = report.cases?.scored && this.#scales[kind].settle(report.cases.scored)
    return scored ? { ...report, cases: { ...report.cases, scored } } : report
  }

  /**
   * Asks a script that replays its batches for a gradient, which need not be finite. Undefined if the script has ended.
   *
   * @throws MODEL_TRAINER_*
   */
  probe(
    model: Float32Array,
    request: ProbeRequest,
  ): Promise<(Probe & Pick<ProbeRequest, 'objective'>) | undefined> {
    return this.#inTurn(async () => {
      this.#options.signal.throwIfAborted()
      if (this.#isEnding || this.hasFailed) return undefined

      const { objective, loss, noReplay } = await this.#ask(model, { kind: 'probe', ...request }, 'probed')
      if (noReplay !== undefined) throw modelError({ code: 'MODEL_TRAINER_PROBE_FAILED', reason: noReplay })

      const gradient = await this.#readAppended(0)
      if (gradient === undefined) throw this.#fail(badMessage(`the gradient of the ${objective} is missing`))
      return { objective, loss: loss ?? Number.NaN, gradient }
    })
  }

  /**
   * Gives an idle script the final model, and waits for its exit. Returns an error if the script fails.
   *
   * @param isHurried whether the script gets only the time to save its files, and not that of an answer
   */
  async end(model: Float32Array, isHurried: boolean): Promise<CodedError | undefined> {
    if (this.#isDisposable) return void (await this.stop())
    this.#isEnding = true
    // A script counts as idle while it answers a probe.
    await this.#lastCall
    let error: CodedError | undefined = modelError({ code: 'MODEL_TRAINER_NO_FINAL_MODEL' })
    if (this.#isIdle) {
      await this.#memory?.write(model, this.tensors.stretches)
      await this.#request({ kind: 'end' })
      const savingMs = this.#savingMs
      const endMs = Math.max(savingMs, isHurried ? 0 : this.#timeoutMs)
      const exit = await this.#process.waitForExit(endMs, this.#options.signal, savingMs)
      await this.#closed
      const { how, lastLine, hasSucceeded } = this.#withError(exit)
      const isUnread = this.#hasUnread || this.#farewell?.left
      if (hasSucceeded) error = isUnread ? modelError({ code: 'MODEL_TRAINER_LEFT' }) : undefined
      else error = modelError({ code: 'MODEL_TRAINER_BAD_END', how, lastLine, seconds: endMs / 1000 })
    }
    await this.stop()
    return error
  }

  /** Ends the script without a final model. An idle script that understands it first receives the reason. */
  async abort(reason?: string): Promise<void> {
    this.#isEnding = true
    if (reason && this.#isIdle && this.#aborts && !this.#isDisposable) {
      this.#send({ kind: 'abort', reason })
      await this.#process.waitForExit(this.#isStoppedGently ? this.#savingMs : abortMs)
    }
    await this.stop()
  }

  /**
   * Gives a script that was busy when its member stopped a chance to save. After a scheduler's warning it may finish its
   * round. Otherwise, or if the round takes too long, it gets SIGTERM. Returns true if it is now idle.
   */
  async windDown(say: (text: string) => void): Promise<boolean> {
    if (!this.#isStoppedGently) return false
    await this.#lastCall
    const abandoned = this.#abandoned
    if (abandoned === undefined || this.hasFailed) return this.#isIdle
    this.#isEnding = true
    const mayFinish = this.#options.signal.reason === advanceWarning
    if (mayFinish) say(`the trainer has ${lastRoundMs / 1000} s to finish its round`)
    const timer = setTimeout(abandoned.resolve, mayFinish ? lastRoundMs : 0, false)
    const hasAnswered = await abandoned.promise
    clearTimeout(timer)
    if (hasAnswered || this.hasFailed) return this.#isIdle
    say('the trainer is busy, so it gets SIGTERM and time to save')
    await this.#process.terminate(this.#savingMs)
    return false
  }

  get #isWarned(): boolean {
    return [advanceWarning, expiredWarning].includes(this.#options.signal.reason)
  }

  get #isStoppedGently(): boolean {
    return this.#options.signal.aborted && !this.#isDisposable
  }

  get #savingMs(): number {
    return this.#isWarned ? warnedMs : minEndMs + 2000 * Math.round((this.#longestTrainingMs ?? 0) / 1000)
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined
  }

  get #timeoutMs(): number {
    const longest = this.#longestTrainingMs
    const usual = longest === undefined ? firstTimeoutMs : Math.max(minTimeoutMs, Math.ceil(4 * longest))
    return Math.min(maxTimerMs, this.#options.timeoutMs ?? usual)
  }

  /** Such a script is killed. After `end` or `abort` it could save its model over the result of the swarm's run. */
  get #isDisposable(): boolean {
    return (this.#options.run?.phase ?? 'swarm') !== 'swarm'
  }

  get #isIdle(): boolean {
    return this.#failure === undefined && this.#waiting === undefined
  }

  /** Ends the script immediately. */
  async stop(): Promise<void> {
    this.#isEnding = true
    this.#process.kill()
    await this.#closed
    // A script may exit while its last answer is read.
    await this.#lastCall
    await this.beforeFreeing?.()
    await this.#memory?.close()
    this.#memory = undefined
  }

  async #greet(server: Server): Promise<void> {
    server.once('connection', (socket) => {
      // Accept only the first connection, because a script can start several processes that all try to connect.
      server.close()
      this.#connect(socket)
    })
    const startMs = Math.max(minStartMs, this.#timeoutMs)
    const hello = await this.#receive('hello', startMs)
    if (hello.version !== trainerVersion)
      throw this.#fail(badMessage(`the script speaks version ${hello.version}, and medoid ${trainerVersion}`))
    const tensors = placeTensors(hello, this.#options.isPlain ?? false)
    if (typeof tensors === 'string') throw this.#fail(badMessage(tensors))
    if (hello.private && (hello.records === undefined || hello.tensors.some(isBuffer)))
      throw this.#fail(badMessage('a private script must state its records, and must exchange no buffers'))
    this.privateRecords = hello.private ? hello.records : undefined
    this.tensors = tensors
    this.evaluates = hello.evaluates
    this.facts = hello.facts ?? {}
    this.ownStatistics = hello.statistics
    this.validates = hello.validates
    this.lendsLocal = hello.lendsLocal ?? false
    this.trainsLocal = hello.trainsLocal ?? false
    this.expectsFedAvg = hello.expectsFedAvg ?? false
    this.#aborts = hello.aborts
    const bytes = tensors.dimension * Float32Array.BYTES_PER_ELEMENT
    const memory = await SharedModel.create(bytes).catch((error: Error) => {
      throw this.#fail(modelError({ code: 'MODEL_TRAINER_NO_MEMORY', bytes, reason: error.message }))
    })
    this.#memory = memory
    this.#send({
      kind: 'welcome',
      version: trainerVersion,
      memory: memory.path,
      bytes,
      ...(tensors.script?.exact && { exact: true }),
    })
    await this.#receive('ready')
    await memory.unlink()
    await this.#checkModel()
  }

  /**
   * Runs `call` after all earlier calls have ended. Calls must not overlap, because they use the same shared memory.
   */
  #inTurn<T>(call: () => Promise<T>): Promise<T> {
    const result = this.#lastCall.then(call)
    // Without its value, which may be a whole model.
    this.#lastCall = Promise.allSettled([result]).then(() => {})
    return result
  }

  async #ask<K extends ScriptMessage['kind']>(
    model: Float32Array,
    request: TrainerRequest,
    kind: K,
  ): Promise<Extract<ScriptMessage, { kind: K }>> {
    if (this.#failure !== undefined) throw this.#failure
    const answer = this.#receive(kind)
    // This also prevents an unhandled rejection of `answer` if the write below fails.
    answer.catch(() => {
      if (this.#options.signal.aborted) this.#abandoned ??= Promise.withResolvers()
    })
    try {
      await this.#memory?.write(model, this.tensors.stretches)
    } catch (error) {
      const bytes = model.byteLength
      throw this.#fail(modelError({ code: 'MODEL_TRAINER_NO_MEMORY', bytes, reason: String(error) }))
    }
    await this.#request(request)
    return answer
  }

  async #read(from: number, into: Float32Array): Promise<Float32Array> {
    if (await this.#memory?.read(this.tensors.stretches, from, into)) return into
    throw this.#fail(badMessage('the script has shortened the shared memory'))
  }

  async #readGradients(objectives: readonly string[]): Promise<RawGradients> {
    const gradients: RawGradients = {}
    for (const objective of ['loss', 'margin'] as const) {
      if (!objectives.includes(objective)) continue
      const gradient = await this.#readAppended(objectives.indexOf(objective))
      if (gradient === undefined || !allFinite(gradient))
        throw this.#fail(badMessage(`the gradient of the ${objective} is missing or not finite`))
      gradients[objective] = gradient
    }
    return gradients
  }

  /** Returns one of the gradients that follow the model, with 0 in its buffers. */
  async #readAppended(index: number): Promise<Float32Array | undefined> {
    const { dimension, stretches, script } = this.tensors
    const moved = stretches.map((one) => ({ ...one, shared: dimension * (1 + index) + one.shared }))
    const gradient = new Float32Array(dimension)
    const isWhole = await this.#memory?.read(moved, 0, gradient)
    return isWhole ? gradient.fill(0, dimension - (script?.buffers ?? 0)) : undefined
  }

  /** Throws unless the model in the shared memory is finite. */
  async #checkModel(before?: Float32Array, constraints?: ConstraintWatch): Promise<ModelScan> {
    const scan = await this.#scan(this.tensors, before, constraints)
    const tensor = scan.notFinite
    const freezes = this.facts?.[freezeFact] !== undefined
    if (tensor !== undefined)
      throw this.#fail(modelError({ code: 'MODEL_TRAINER_NOT_FINITE', tensor, ...(freezes && { freezes }) }))
    return scan
  }

  async #receive<K extends ScriptMessage['kind']>(
    kind: K,
    timeoutMs = this.#timeoutMs,
  ): Promise<Extract<ScriptMessage, { kind: K }>> {
    if (this.#failure !== undefined) throw this.#failure
    const { signal } = this.#options
    signal.throwIfAborted()
    const waiting = Promise.withResolvers<ScriptMessage>()
    this.#waiting = waiting
    const timer = setTimeout(() => {
      const seconds = timeoutMs / 1000
      this.#fail(modelError({ code: 'MODEL_TRAINER_TOO_SLOW', seconds, awaited: kind }))
    }, timeoutMs)
    const onAbort = () => waiting.reject(signal.reason)
    signal.addEventListener('abort', onAbort, { once: true })
    try {
      const message = await waiting.promise
      if (message.kind === kind) return message as Extract<ScriptMessage, { kind: K }>
      throw this.#fail(badMessage(`it is "${message.kind}" and must be "${kind}"`))
    } finally {
      clearTimeout(timer)
      signal.removeEventListener('abort', onAbort)
      if (this.#waiting === waiting) this.#waiting = undefined
    }
  }

  #connect(socket: Socket): void {
    this.#socket = socket
    // The exit code says more than this error. It only shows that the script has closed without reading.
    socket.on('error', () => (this.#hasUnread = true))
    // A failed write would destroy the socket, and with it the script's unread farewell.
    const write = socket._write.bind(socket)
    socket._write = (chunk, encoding, done) =>
      write(chunk, encoding, (error) => {
        this.#hasUnread ||= Boolean(error)
        done()
      })
    socket.on('close', () => {
      const fail = () => this.#fail(badMessage('the script closed its connection and goes on running'))
      if (!this.#isEnding) setTimeout(fail, exitMs).unref()
    })
    socket.setEncoding('utf8').on('data', splitLines(maxMessageLength, this.#takeMessage))
  }

  readonly #takeMessage = (line: string) => {
    const message = parseScriptMessage(line)
    if (typeof message !== 'string' && message.kind === 'stop') return this.#options.onStop?.()
    if (typeof message !== 'string' && message.kind === 'wants-statistics')
      return void this.#fail(new StatisticsRequest(message.statistics, message.expectsFedAvg))
    if (typeof message !== 'string' && message.kind === 'exit') {
      this.#farewell = message
      return
    }
    if (this.#abandoned !== undefined) return this.#abandoned.resolve(typeof message !== 'string')
    const waiting = this.#waiting
    this.#waiting = undefined
    if (typeof message !== 'string' && waiting !== undefined) return waiting.resolve(message)
    this.#waiting = waiting
    this.#fail(badMessage(typeof message === 'string' ? message : `"${message.kind}" answers no request`))
  }

  /** A founder's script starts before its swarm has an id, so requests carry the ids. */
  async #request(request: TrainerRequest): Promise<void> {
    if (this.#swarms.length === 0 && !this.#isDisposable)
      this.#swarms = (await this.#options.swarms?.()) ?? []
    this.#send({ ...request, ...(this.#swarms.length > 0 && { swarms: this.#swarms }) })
  }

  #send(request: TrainerRequest): void {
    this.#socket?.write(`${JSON.stringify(request)}\n`)
  }

  /**
   * Ends the script and records the error. Returns the error of the first failure, which may have occurred
   * earlier.
   */
  #fail(error: CodedError): CodedError {
    if (this.#failure !== undefined) return this.#failure
    this.#failure = error
    this.#process.kill()
    if (!this.#isEnding) this.#onFailure?.(error)
    this.#waiting?.reject(error)
    this.#abandoned?.resolve(false)
    return error
  }

  /** A wrapper, as in `python train.py | tee log`, hides the exit code. */
  #withError(exit: ScriptExit): ScriptExit {
    const error = this.#farewell?.error
    if (!error) return exit
    const lastLine = withoutCredentials(error)
    if (exit.hasSucceeded) return { how: 'an exception', hasSucceeded: false, lastLine }
    // After the loss of a GPU, the script's own last error does not say why its read has failed.
    return error.includes('CLIENT_GPU_FAILED') ? { ...exit, lastLine } : exit
  }

  #onExit(exit: ScriptExit): void {
    const { how, lastLine, hasSucceeded } = this.#withError(exit)
    const { isJavaScript } = this
    this.#socket?.destroy()
    this.#fail(
      hasSucceeded && this.#farewell?.left
        ? modelError({ code: 'MODEL_TRAINER_LEFT' })
        : (oldPytorchIn(lastLine) ??
            modelError({ code: 'MODEL_TRAINER_EXITED', how, lastLine, pythonFolder, isJavaScript })),
    )
  }
}

/** The Python package refuses an old PyTorch before it connects, by an exception that starts with the code. */
function oldPytorchIn(lastLine: string): CodedError | undefined {
  const [, reason] = lastLine.split('RuntimeError: MODEL_TRAINER_OLD_PYTORCH: ')
  return reason === undefined ? undefined : modelError({ code: 'MODEL_TRAINER_OLD_PYTORCH', reason })
}

function badMessage(reason: string): CodedError {
  return modelError({ code: 'MODEL_TRAINER_BAD_MESSAGE', reason })
}
