/**
 * The training script of one simulated member. A daemon restarts a script that fails. Here, the first failure ends the
 * run, because a restart takes real time, on which no simulated result may depend.
 */

import type { ScriptFolders } from '../../../daemon/project/script-folders.ts'
import { type ModelProblem, modelError } from '../../../model/errors.ts'
import type { EvaluateOptions } from '../../../model/learner.ts'
import {
  asStatisticsRequest,
  type FeatureStatistics,
  StatisticsRequest,
} from '../../../model/trainer/feature-statistics.ts'
import type { ScriptRunFacts } from '../../../model/trainer/messages.ts'
import { startTrainer, type Trainer } from '../../../model/trainer/trainer.ts'
import { type CodedError, isCodedError } from '../../../util/coded-error.ts'
import { silentLog } from '../../../util/log.ts'
import { scenarioError } from '../../errors.ts'
import type { ModelScore } from '../../runs/arm-learners.ts'
import type { RunFiles } from './run-files.ts'
import { scoreOfScript } from './script-score.ts'

export interface MemberScriptOptions {
  readonly command: string
  readonly folders: ScriptFolders
  /** Receives the script's output. */
  readonly files: RunFiles | undefined
  readonly run: ScriptRunFacts
  /** Whether the run has attackers. */
  readonly isAttacked: boolean
  readonly environment: NodeJS.ProcessEnv
  /** The time limit for each answer. */
  readonly timeoutMs: number
  /** Aborts with the run's first failure, at any member. */
  readonly failure: AbortController
}

/** Enough for the end of a traceback. */
const keptLines = 20

/** All members import their frameworks at the same time, which can take longer than a round. */
const minStartMs = 60_000

/** A model that an attack has ruined may have no gradient. Advice on the script would then mislead. */
function hasStoppedLearning(warning: CodedError): boolean {
  const { problem } = warning as CodedError<ModelProblem>
  return problem.code === 'MODEL_TRAINER_UNCHANGED' && problem.unchanged < problem.rounds
}

/** A simulated member keeps no model, and cannot be started again. */
function inSimulation(error: CodedError): CodedError {
  const { problem } = error as CodedError<ModelProblem>
  const isOfEnd = problem.code === 'MODEL_TRAINER_BAD_END' || problem.code === 'MODEL_TRAINER_NO_FINAL_MODEL'
  return isOfEnd ? modelError({ ...problem, isSimulated: true }) : error
}

export class MemberScript {
  readonly #options: MemberScriptOptions
  readonly #lastLines: string[] = []
  readonly #notes = new Set<string>()
  /** Stops this member alone. An attacker whose own model diverges must not decide the run's outcome. */
  readonly #divergence = new AbortController()
  readonly #signal: AbortSignal
  #trainer: Trainer | undefined
  /** Those of this member's samples, if its script asks for common statistics. */
  ownStatistics: FeatureStatistics | undefined
  #starting: Promise<unknown> = Promise.resolve()

  constructor(options: MemberScriptOptions) {
    this.#options = options
    this.#signal = AbortSignal.any([options.failure.signal, this.#divergence.signal])
  }

  get trainer(): Trainer {
    if (this.#trainer === undefined) throw new Error('the script has not started')
    return this.#trainer
  }

  get warnings(): string[] {
    const ofScript = this.trainer.warnings.all
      .filter((warning) => !(this.#options.isAttacked && hasStoppedLearning(warning)))
      .map(({ message }) => message)
    return [...ofScript.map(this.#options.folders.withOriginalPaths), ...this.#notes]
  }

  /**
   * Starts the script, in place of any earlier process.
   *
   * @param statistics the path of the common statistics. Without it, a script that asks for them ends there
   * @throws SCENARIO_TRAINER_FAILED
   */
  async start(statistics?: string): Promise<void> {
    const startMs = Math.max(minStartMs, this.#options.timeoutMs)
    const tooSlow = modelError({ code: 'MODEL_TRAINER_TOO_SLOW', seconds: startMs / 1000, awaited: 'hello' })
    const timer = setTimeout(() => this.#fail(tooSlow), startMs)

    this.#starting = this.attempt(() => this.#replaceTrainer(statistics))
    await this.#starting.finally(() => clearTimeout(timer))
  }

  async #replaceTrainer(statistics: string | undefined): Promise<void> {
    const { command, folders, run, environment, timeoutMs } = this.#options
    await this.#trainer?.abort()
    const script = await startTrainer({
      command: folders.commandOf(run.member, command),
      run,
      environment,
      timeoutMs,
      statistics,
      log: silentLog,
      signal: this.#signal,
      onOutput: (line) => this.#keepLine(line),
      onFailure: (error) => this.#onFailure(error),
    }).catch(asStatisticsRequest)
    this.ownStatistics = script.ownStatistics
    if (script instanceof StatisticsRequest) return

    this.#trainer = script
    void script.wantsToEnd.then(() =>
      this.#notes.add('The script asked for an early end, but simulated members take all rounds.'),
    )
  }

  /** Runs `work`, and reports a coded error as this script's failure. @throws SCENARIO_TRAINER_FAILED */
  async attempt<T>(work: () => Promise<T> | T): Promise<T> {
    try {
      return await work()
    } catch (error) {
      throw isCodedError(error) ? this.#fail(error) : error
    }
  }

  /** Evaluates the member's current model. @throws SCENARIO_TRAINER_FAILED */
  async measure(options?: EvaluateOptions): Promise<ModelScore> {
    const { trainer } = this
    const evaluate = async () => {
      await trainer.whenReady()
      const evaluation = await trainer.evaluate(options)
      this.#signal.throwIfAborted()
      return evaluation
    }

    if (!trainer.evaluates)
      this.#notes.add('The script passes no evaluate to join, so nothing measures the global model.')

    const evaluation = await evaluate()
    // A script that leaves its loop exits instead of answering. Its next start only evaluates.
    const hasLeft = trainer.evaluates && evaluation.fromScript?.source === 'training'
    return scoreOfScript(hasLeft ? await evaluate() : evaluation)
  }

  /** Lets the script run to its end with the final model. @throws SCENARIO_TRAINER_FAILED */
  async finish(): Promise<void> {
    const error = await this.trainer.finish()
    if (error !== undefined) throw this.#fail(error)
  }

  /** Kills the script, unless it has finished. Abort `failure` first, which ends a start that is under way. */
  async kill(): Promise<void> {
    await Promise.allSettled([this.#starting])
    await this.#trainer?.abort()
  }

  #keepLine(line: string): void {
    const { files, folders, run } = this.#options
    files?.addLine(run.member, folders.withOriginalPaths(line))

    this.#lastLines.push(line)
    if (this.#lastLines.length > keptLines) this.#lastLines.shift()
  }

  #onFailure(error: CodedError): void {
    if (error.code !== 'MODEL_TRAINER_NOT_FINITE') return void this.#fail(error)

    this.#notes.add('The script returned numbers that are not finite, and was stopped.')
    this.#divergence.abort(error)
  }

  /** Returns the run's first failure, which may be another member's. */
  #fail(cause: CodedError): unknown {
    const { run, folders, failure } = this.#options
    const reason = folders.withOriginalPaths(inSimulation(cause).message)
    const lastLines = this.#lastLines.map(folders.withOriginalPaths)
    failure.abort(
      scenarioError({ code: 'SCENARIO_TRAINER_FAILED', name: run.name, reason, lastLines }, { cause }),
    )
    return failure.signal.reason
  }
}
