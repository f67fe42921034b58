/** Records a peer for `medoid status`, its dashboard and its next start. `medoid up` and `runDaemon` share it. */

import type { StepEvaluation } from '../../results/dashboard/figures.ts'
import { ownCurve, shownLabel } from '../../results/dashboard/member-view.ts'
import { swarmLine } from '../../results/dashboard/progress-line.ts'
import { SwarmSource } from '../../results/dashboard/swarm-source.ts'
import type { ModelFiles, ReportedFigures, WatchedPeer } from '../../results/status/run-content.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { withoutCredentials } from '../../util/credentials.ts'
import type { Log } from '../../util/log.ts'
import { idleOptions, type OutcomeFlags } from '../baseline/idle-options.ts'
import { recommendModel } from '../baseline/model-choice.ts'
import { type Outcome, showOutcome } from '../baseline/outcome.ts'
import type { StoredRunState } from '../state/run-state.ts'
import { findModelFiles } from './model-files.ts'
import { type WatchedRun, watchRun } from './page.ts'

interface RecordedPeer extends WatchedPeer {
  readonly outcome?: Outcome | undefined
}

interface StartOptions {
  /** Whether to serve the dashboard. */
  readonly page: boolean
  /** The options for the verdict, which get a warning if they can have no effect. */
  readonly asked: OutcomeFlags
}

type Problem = NonNullable<DaemonStatus['failure']>

export class PeerRecord implements AsyncDisposable {
  readonly #log: Log
  readonly #source = new SwarmSource(() => [this.#peer()], swarmLine)
  /** What the previous start in the same run has recorded. */
  #earlier: RecordedPeer | undefined
  #read: (() => DaemonStatus) | undefined
  #page: Promise<WatchedRun> | undefined
  #failure: Problem | undefined
  #outcome: Outcome | undefined
  #directory: string | undefined
  #models: ModelFiles | undefined
  #settings: SwarmSettings | undefined
  #asked: OutcomeFlags = {}
  #isUnfinished = true
  /** The warnings that arise around the daemon, which it does not know. */
  readonly warnings: Problem[] = []

  constructor(log: Log) {
    this.#log = log
  }

  /** The signed settings. Undefined before `noteSettings`. */
  get settings(): SwarmSettings | undefined {
    return this.#settings
  }

  /** Call it before `start`. */
  noteSettings(settings: SwarmSettings, isPublishing: boolean): void {
    const { seed, config } = settings
    this.#settings = settings
    this.#source.addNotes({ settings: { seed, config }, isPublishing })
  }

  /**
   * Returns the address of the page, once the run is recorded.
   *
   * @param state the state directory as this start has found it. `watchRun` reports a damaged `runs.sqlite`
   */
  async start(
    { directory, kind, run, lastStart }: StoredRunState,
    read: () => DaemonStatus,
    { page, asked }: StartOptions,
  ): Promise<string | undefined> {
    this.#read = read
    this.#directory = directory
    this.#asked = asked
    const isReturn = kind !== 'admitted' && run?.swarmId === read().swarm.id
    if (isReturn && !(lastStart instanceof Error)) this.#earlier = lastStart?.peer
    this.#outcome = this.#earlier?.outcome
    if (this.#earlier?.status) this.#source.continueAfter(ownCurve, this.#earlier.status)
    const isFresh = this.#earlier === undefined
    const continuesAfter = this.#settings?.continues?.step
    this.#page = watchRun(this.#source, { directory, page, isFresh, continuesAfter, warn: this.#log.warn })
    this.#warnOfIdleOptions()

    const { url, save } = await this.#page
    save()
    return url
  }

  /** Returns the status, with the failure and with the warnings of earlier starts. Undefined before `start`. */
  status(): DaemonStatus | undefined {
    const status = this.#read?.()
    if (status === undefined) return undefined
    const { warnings: own = [] } = status
    // The daemon stores its findings itself, and may have withdrawn one.
    const earlier = (this.#earlier?.status?.warnings ?? []).filter((one) => !one.about && isAboutRounds(one))
    const renewed = new Set(own.filter(isAboutRounds).map(({ code }) => code))
    const warnings = [...earlier.filter(({ code }) => !renewed.has(code)), ...own, ...this.warnings]
    // A script that has not trained in this start has no figures of training.
    const { evaluation } = this.#earlier?.status ?? {}
    const isBlank =
      status.evaluation?.fromScript === 'training' && status.evaluation.step === evaluation?.step
    const isUnmeasured = status.evaluation === undefined && status.phase !== 'done'
    return {
      ...status,
      ...((isBlank || isUnmeasured) && evaluation && { evaluation }),
      ...(warnings.length > 0 && { warnings }),
      ...(this.#failure && { failure: this.#failure }),
    }
  }

  get name(): string {
    const status = this.#read?.()
    return status?.names?.[status.peer] ?? shownLabel(ownCurve)
  }

  /** The verdict and the own model of this run, also from an earlier start. */
  get outcome(): Outcome | undefined {
    return this.#outcome
  }

  async noteOutcome(outcome: Outcome): Promise<void> {
    if (outcome.verdict ?? outcome.ownModel) this.#outcome = outcome
    await this.#findModels()
  }

  /** Logs a new warning, and keeps it for the report and for `medoid status`. */
  readonly warn = (problem: Problem): void => {
    const { code, message } = problemOf(problem)
    if (this.warnings.some((known) => known.message === message)) return
    this.#log.warn(problem.message)
    this.warnings.push({ code, message })
  }

  readonly addMeasurement = (evaluation: StepEvaluation): void => {
    this.#source.addMeasurement(ownCurve, evaluation)
    if (this.#asked.metric !== undefined) this.#warnOfIdleOptions()
  }

  readonly addPublished = (peer: string, evaluation: StepEvaluation): void =>
    this.#source.addPublished(peer, evaluation)

  readonly addTraining = (round: number, metrics: ReportedFigures): void => {
    this.#source.addTraining(round, metrics)
    // The script of a joiner may start after `start`.
    if (round === 1) this.#warnOfIdleOptions()
  }

  /** Whether the run has started here, and is not over. */
  get isRunning(): boolean {
    return this.#isUnfinished && this.#read !== undefined
  }

  /** Notes why the peer ends before its run does. */
  noteFailure(error: unknown): void {
    if (!this.isRunning) return
    this.#source.keepOpenTrainings()
    if (isCodedError(error)) this.#failure = problemOf(error)
  }

  /** Records at once that the run is over, because training alone may still take hours. */
  async finish(failure: Problem | undefined): Promise<void> {
    this.#failure = failure && problemOf(failure)
    this.#isUnfinished = false
    await this.#findModels()
    await this.#page?.then(({ save }) => save())
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await (await this.#page)?.[Symbol.asyncDispose]()
  }

  async #findModels(): Promise<void> {
    const status = this.#read?.()
    if (status && this.#directory !== undefined) this.#models = await findModelFiles(this.#directory, status)
  }

  #warnOfIdleOptions(): void {
    const status = this.status()
    if (status) idleOptions(this.#asked, status).forEach(this.warn)
  }

  #peer(): RecordedPeer {
    const outcome = this.#outcome
    const verdict = (outcome && showOutcome(this.name, outcome)) ?? this.#earlier?.verdict
    return {
      name: ownCurve,
      status: this.status(),
      isUnfinished: this.#isUnfinished,
      verdict,
      choice: outcome && recommendModel(outcome),
      models: this.#models,
      outcome,
    }
  }
}

const problemOf = ({ code, message }: Problem): Problem => ({ code, message: withoutCredentials(message) })

/** A restart takes no round again, so these warnings stay true. It does repeat the script's end. */
function isAboutRounds({ code, message }: Problem): boolean {
  if (code === 'DAEMON_MODEL_OVERWRITTEN' || code === 'DAEMON_NO_SCORES') return false
  if (code === 'MODEL_TRAINER_REPLACED') return !message.includes('after the last round')
  return /^(?:DAEMON_|PEER_|MODEL_TRAINER_(?:IGNORES_MODEL|LOST_ROUND|UNCHANGED|OVERWROTE|FILES_\w+)$)/.test(
    code,
  )
}
