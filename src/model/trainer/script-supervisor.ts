/**
 * Keeps a training script running from its first start to the final model.
 *
 * If the script fails or exits, it is started again after a pause, which doubles with each failure. One that has said
 * that it left its loop asks for the end of the run. It is started again only for evaluations and the final model.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { type CodedError, isCodedError } from '../../util/coded-error.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { modelError } from '../errors.ts'
import type { ScriptHealth } from '../learner.ts'
import { digestOfColumns } from './feature-statistics.ts'
import { LeftMark } from './left-mark.ts'
import { partitionOf } from './partition.ts'
import { RepeatedFailures } from './repeated-failures.ts'
import { chosenIdentity, type EnvironmentOptions } from './script-environment.ts'
import { startsJavaScript } from './script-language.ts'
import { describeTensors } from './script-tensors.ts'
import { ScriptWarnings } from './script-warnings.ts'
import type { StatedFacts } from './stated-facts.ts'
import { TrainerScript, type TrainerScriptOptions } from './trainer-script.ts'

export interface TrainerOptions extends EnvironmentOptions, Pick<TrainerScriptOptions, 'swarms'> {
  /** The command that starts the script, such as `python train.py`. A shell runs it. */
  readonly command: string
  /**
   * The time limit for each answer of the script.
   * @default a day; after the first training, four times the longest one and at least three hours
   */
  readonly timeoutMs?: number | undefined
  /**
   * How long to wait before restarting a script that has failed. The pause doubles with each failure in a row, up to a
   * minute.
   * @default one second
   */
  readonly pauseMs?: number | undefined
  /** The GPU that the user has selected. A script that trains elsewhere gets a warning. */
  readonly gpu?: number | undefined
  readonly log: Log
  /** Gets each line that the script prints, as the log does. */
  readonly onOutput?: ((line: string) => void) | undefined
  /** Called when a started script fails. Aborting `signal` there prevents its restart. */
  readonly onFailure?: ((error: CodedError) => void) | undefined
  /** Aborting this signal rejects pending calls with the signal's reason. A started script runs until `close`. */
  readonly signal?: AbortSignal | undefined
}

const maxPauseMs = 60_000

/** After the last round, a failed script is started this often for the final model. */
const maxLastStarts = 3

/** A script that takes longer than this to exit looks like a hanging daemon, so the log explains the wait. */
const quietExitMs = 10_000

/** Describes what must be equal at every start of a script. */
function describeModel({ tensors, privateRecords, ownStatistics }: TrainerScript): string {
  const columns = ownStatistics && digestOfColumns(ownStatistics)
  return `${describeTensors(tensors)} ${tensors.script?.frozen} ${privateRecords === undefined} ${columns}`
}

export class ScriptSupervisor {
  readonly warnings: ScriptWarnings
  readonly leftMark: LeftMark
  readonly failures = new RepeatedFailures()
  /** Aborts with the caller's signal, and when the script has been ended. */
  readonly signal: AbortSignal
  /** Resolves with the running script, after its restart if necessary. Undefined if there will be no other. */
  running: Promise<TrainerScript | undefined> = Promise.resolve(undefined)
  /** The script, if it can take a request now. */
  idle: TrainerScript | undefined
  /** Runs before a script's shared memory is freed. */
  beforeFreeing: (() => Promise<unknown>) | undefined
  /** Gets the facts of each later start. An error that it returns ends that start. */
  onFacts: (facts: StatedFacts) => CodedError | undefined = () => undefined
  readonly #log: Log
  readonly #reportFailure: TrainerOptions['onFailure']
  readonly #closed = new AbortController()
  /** Aborts after the last round. */
  readonly #over = new AbortController()
  readonly #wish = Promise.withResolvers<void>()
  readonly #firstPauseMs: number
  #options: TrainerScriptOptions
  /** The first start, which later ones must match. */
  #reference: TrainerScript | undefined
  #health: Exclude<ScriptHealth, 'left'> = 'sound'
  #hasLeft = false
  /** Whether a script has run to its end without the final model. */
  #hasRunOut = false
  #hasWished = false
  /** Why no script runs any more. */
  #loss: CodedError | undefined
  #isClosed = false
  #pauseMs: number
  #lastStarts = 0

  constructor({
    command,
    timeoutMs,
    pauseMs = 1000,
    log,
    signal,
    run,
    isPlain,
    environment,
    swarms,
    onOutput,
    onFailure,
    statistics,
  }: TrainerOptions) {
    this.leftMark = new LeftMark(run?.state)
    this.warnings = new ScriptWarnings(log)
    this.signal = AbortSignal.any([this.#closed.signal, ...(signal ? [signal] : [])])
    this.#log = log
    this.#reportFailure = onFailure
    this.#firstPauseMs = this.#pauseMs = pauseMs
    this.#options = {
      ...{ command, timeoutMs, isPlain, signal: this.signal, run: run && { ...run, ...chosenIdentity() } },
      environment,
      statistics,
      swarms,
      onOutput: (line) => {
        onOutput?.(line)
        if (!this.warnings.addOutput(line)) log.info(`trainer: ${line}`)
      },
      onStop: () => this.#wishForEnd(),
    }
  }

  /** The member's part of a divided data set, as the script knows it. Undefined outside a run. */
  get partition(): number | undefined {
    const { run } = this.#options
    return run && partitionOf(run)
  }

  get members(): number {
    return this.#options.run?.members ?? 1
  }

  get wantsToEnd(): Promise<void> {
    return this.#wish.promise
  }

  get health(): ScriptHealth {
    return this.#hasLeft ? 'left' : this.#health
  }

  /** Whether the script may still be asked to train. */
  get trains(): boolean {
    return !this.#hasLeft && !this.isOver
  }

  /** Whether the last round has ended. */
  get isOver(): boolean {
    return this.#over.signal.aborted
  }

  /** Whether a script works on a request, or is being restarted. */
  get isBusy(): boolean {
    return this.idle === undefined && this.#loss === undefined
  }

  /** @throws MODEL_TRAINER_* */
  async start(): Promise<TrainerScript> {
    const script = await this.#startFittingScript()
    if (this.#reference !== undefined) this.#log.info('the trainer runs again')
    this.#reference ??= script
    this.running = Promise.resolve(script)
    this.idle = script
    if (this.#health === 'restarting') this.#health = 'retrying'
    script.beforeFreeing = async () => this.beforeFreeing?.()
    script.watch((error) => this.#onFailure(script, error))
    return script
  }

  async #startFittingScript(): Promise<TrainerScript> {
    const script = await TrainerScript.start(this.#options)
    const refusal =
      describeModel(script) === describeModel(this.#reference ?? script)
        ? this.onFacts(script.facts)
        : modelError({ code: 'MODEL_TRAINER_OTHER_MODEL' })
    if (refusal === undefined) return script
    await script.stop()
    throw refusal
  }

  /**
   * Starts the script again if the roster gives it another number or partition than the settings or an earlier roster did.
   *
   * @throws MODEL_TRAINER_* if the script fails before it can train, or has another model under this number
   */
  async setMember(member: number, shares?: string): Promise<void> {
    const { run } = this.#options
    if (run === undefined) return
    const final = { ...run, member: chosenIdentity().member ?? member, shares: shares ?? run.shares }
    if (final.member !== run.member || partitionOf(final) !== partitionOf(run)) {
      this.#options = { ...this.#options, run: final }
      this.#log.info('the trainer starts again, with its number in the roster', { member: final.member })
      await this.#startAgain()
    }
  }

  #startAgain(): Promise<TrainerScript | undefined> {
    this.idle = undefined
    this.running = this.running.then(async (script) => {
      await script?.stop()
      return script && this.start()
    })
    return this.running
  }

  /** Records that `script` has answered a request to train. */
  onTrained(script: TrainerScript, hasLeft: boolean): void {
    this.#pauseMs = this.#firstPauseMs
    this.failures.noteAnswer()
    this.leftMark.set(this.#hasRunOut)
    if (hasLeft) this.#leave()
    // If the script has failed meanwhile, a restart is under way.
    if (!script.hasFailed) [this.idle, this.#health] = [script, 'sound']
  }

  /** Lets no further training begin, and no restart pause. */
  endRounds(): void {
    this.#over.abort()
  }

  /**
   * Ends the script, once. An idle script is first passed to `tell`. Returns the error of `tell`, or the reason why the
   * script could not be told. These are only warnings if the script has run to its end before.
   *
   * @param mayRestart whether a script that exits without reading what it is told is started once more
   */
  async end(
    tell: (script: TrainerScript) => Promise<CodedError | undefined>,
    mayRestart = false,
  ): Promise<CodedError | undefined> {
    if (this.#isClosed) return undefined
    this.#isClosed = true
    this.endRounds()
    if (this.signal.aborted && this.idle === undefined) {
      const busy = await this.running.catch(() => undefined)
      if (await busy?.windDown((text) => this.#log.info(text))) this.idle = busy
    }
    const tellIdle = async () =>
      this.idle === undefined
        ? modelError({ code: 'MODEL_TRAINER_NO_FINAL_MODEL', reason: this.#loss?.message })
        : this.#sayIfSlow(tell(this.idle))
    let error = await tellIdle()
    if (mayRestart && this.idle !== undefined && error?.code === 'MODEL_TRAINER_LEFT')
      this.#onFailure(this.idle, error)
    // The script may also have exited just before it was told.
    if (mayRestart && this.isBusy) {
      await this.running
      error = await tellIdle()
    }
    this.#closed.abort(modelError({ code: 'MODEL_CLOSED' }))
    const script = await this.running.catch(() => undefined)
    await script?.stop()
    if (error === undefined || !(this.#hasRunOut || error.code === 'MODEL_TRAINER_LEFT')) return error
    for (const warning of [error, modelError({ code: 'MODEL_TRAINER_LEFT' })]) this.warnings.add(warning)
    return undefined
  }

  #sayIfSlow<T>(exit: Promise<T>): Promise<T> {
    const cause = startsJavaScript(this.#options.command)
      ? 'a timer, server or child process keeps it alive: end that in the script, or call its unref'
      : 'a thread or child process keeps it alive: end that in the script, or start it with daemon=True'
    const text = `waiting for the trainer to exit. If its code has ended, ${cause}`
    const timer = setTimeout(() => this.#log.info(text), quietExitMs)
    return exit.finally(() => clearTimeout(timer))
  }

  #wishForEnd(): void {
    if (!this.#hasWished) this.#log.info('the trainer asks for the end of the run')
    this.#hasWished = true
    this.#wish.resolve()
  }

  #leave(): void {
    this.#hasLeft = true
    this.#wishForEnd()
  }

  #onFailure(script: TrainerScript, error: CodedError): void {
    this.idle = undefined
    if (error.code === 'MODEL_TRAINER_LEFT') {
      this.#hasRunOut = true
      this.leftMark.set(true)
      this.#leave()
    } else {
      this.#health = 'restarting'
      this.#reportFailure?.(error)
    }
    this.running = this.#restart(script, error)
    // Prevents an unhandled rejection if the learner is closed while no call waits for the restart.
    this.running.catch(() => {})
  }

  /** Starts the script repeatedly until a start succeeds. Rejects only if the signal is aborted, with its reason. */
  async #restart(failed: TrainerScript, reason: CodedError): Promise<TrainerScript | undefined> {
    let error = reason
    await failed.stop()
    while (this.#loss === undefined) {
      this.signal.throwIfAborted()
      if (error.code !== 'MODEL_TRAINER_LEFT') await this.#pauseAfter(error)
      else this.#log.info('the trainer has left its loop, and starts again for the final model')
      try {
        if (!this.isOver || ++this.#lastStarts <= maxLastStarts) return await this.start()
        this.#loss = error
      } catch (cause) {
        if (this.signal.aborted || !isCodedError(cause)) throw cause
        error = cause
      }
    }
    return undefined
  }

  async #pauseAfter(error: CodedError): Promise<void> {
    this.failures.add(error)
    const pauseMs = this.isOver ? 0 : this.#pauseMs
    this.#pauseMs = Math.min(2 * pauseMs, maxPauseMs)
    const [message, fields] = logLineOf(error)
    this.#log.warn(message, { ...fields, restartsInMs: pauseMs })
    const signal = AbortSignal.any([this.signal, this.#over.signal])
    await sleep(pauseMs, undefined, { signal }).catch(() => this.signal.throwIfAborted())
  }
}
