/** Shows the peer of `medoid up` on the terminal and the page, and records it for `medoid status`. */

import { spawn } from 'node:child_process'
import { lstatSync } from 'node:fs'
import { type Outcome, showOutcome } from '../../baseline/outcome.ts'
import type { StepEvaluation } from '../../dashboard/figures.ts'
import { ownCurve, SwarmSource } from '../../dashboard/swarm-source.ts'
import type { StoredRunState } from '../../state/run-state.ts'
import type { ReportedFigures, RunNotes, WatchedPeer } from '../../status/run-content.ts'
import type { DaemonStatus } from '../../status/status.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { withoutCredentials } from '../../util/credentials.ts'
import { type WatchedRun, watchRun } from '../shared/page.ts'
import { startupLines } from '../shared/peer-lines.ts'
import type { PeerOutput } from '../shared/peer-output.ts'
import { swarmLine } from '../shared/progress-line.ts'
import type { Screen } from '../shared/terminal.ts'

/** How often the status line is redrawn on a terminal. */
const liveMs = 200
/** How often the status is read when its line cannot be redrawn in place, as in a pipe or with `--json`. */
const plainMs = 5_000

interface WatchFlags {
  readonly json: boolean
  readonly page?: boolean
  readonly trainer?: string
  readonly dataset?: string
  readonly rule?: string
  readonly report?: string
}

interface RecordedPeer extends WatchedPeer {
  readonly outcome?: Outcome | undefined
}

type Problem = NonNullable<DaemonStatus['failure']>

export class PeerWatch implements AsyncDisposable {
  readonly #output: PeerOutput
  readonly #screen: Screen
  readonly #source = new SwarmSource(() => [this.#peer()], swarmLine)
  /** What the previous start in the same run has recorded. */
  #earlier: RecordedPeer | undefined
  #read: (() => DaemonStatus) | undefined
  #timer: NodeJS.Timeout | undefined
  #page: Promise<WatchedRun> | undefined
  #failure: Problem | undefined
  #outcome: Outcome | undefined
  #reportPath: string | undefined
  #isUnfinished = true
  /** The warnings of this command, which the daemon does not know. */
  readonly warnings: Problem[] = []
  /** The last step of the run that this one continues. Set it before `start`. */
  continuesAfter: number | undefined

  constructor(output: PeerOutput, screen: Screen) {
    this.#output = output
    this.#screen = screen
  }

  /** @param state the state directory as this start has found it. `watchRun` reports a damaged `runs.sqlite` */
  start(state: StoredRunState, flags: WatchFlags, read: () => DaemonStatus): void {
    const { directory: data, kind, run, lastStart } = state
    const { json, page = true } = flags
    const { log, say, show, isTerminal } = this.#output
    const status = read()
    this.#read = read
    this.#reportPath = flags.report
    const isReturn = kind !== 'admitted' && run?.swarmId === status.swarm.id
    if (isReturn && !(lastStart instanceof Error)) this.#earlier = lastStart?.peer
    this.#outcome = this.#earlier?.outcome
    if (this.#earlier?.status) this.#source.continueAfter(ownCurve, this.#earlier.status)
    const lines = startupLines(data, status, joinWords(flags))
    // The `join` line has the id and the addresses too.
    const isShort = isTerminal && status.addresses.length > 0
    for (const line of lines) if (!(isShort && /^(?:id|listen) /.test(line))) say(line)
    const isFresh = this.#earlier === undefined
    const { continuesAfter } = this
    this.#page = watchRun(this.#source, { directory: data, page, isFresh, continuesAfter, warn: log.warn })
    void this.#page.then(({ url, save }) => {
      save()
      if (url !== undefined && !json) this.#screen.print(`page    ${url}`)
    })
    notifyReady(lines[0] ?? '')
    show(status)
    this.#timer = setInterval(() => show(read()), this.#screen.isLive && !json ? liveMs : plainMs)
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
    return status?.names?.[status.peer] ?? ownCurve
  }

  /** The verdict and the own model of this run, also from an earlier start. */
  get outcome(): Outcome | undefined {
    return this.#outcome
  }

  set outcome(outcome: Outcome) {
    if (outcome.verdict ?? outcome.ownModel) this.#outcome = outcome
  }

  /** Logs a new warning, and keeps it for the report and for `medoid status`. */
  readonly warn = (problem: Problem): void => {
    if (this.warnings.some(({ message }) => message === problemOf(problem).message)) return
    this.#output.log.warn(problem.message)
    this.warnings.push(problemOf(problem))
  }

  readonly addMeasurement = (evaluation: StepEvaluation): void =>
    this.#source.addMeasurement(ownCurve, evaluation)

  readonly addPublished = (peer: string, evaluation: StepEvaluation): void =>
    this.#source.addPublished(peer, evaluation)

  readonly addTraining = (round: number, metrics: ReportedFigures): void =>
    this.#source.addTraining(round, metrics)

  addNotes(notes: RunNotes): void {
    this.#source.addNotes(notes)
  }

  /** Notes why the peer ends before its run does. */
  noteFailure(error: unknown): void {
    if (!this.#isUnfinished || this.#read === undefined) return
    this.#settle()
    this.#source.keepOpenTrainings()
    if (isCodedError(error)) this.#failure = problemOf(error)
    const path = this.#reportPath
    if (path !== undefined && lstatSync(path, { throwIfNoEntry: false })?.isFile())
      this.#output.log.warn('this start writes no report, so the file is that of an earlier one', { path })
  }

  /** Records at once that the run is over, because training alone may still take hours. */
  async finish(failure: Problem | undefined): Promise<void> {
    this.#failure = failure && problemOf(failure)
    this.#isUnfinished = false
    this.#settle()
    await this.#page?.then(({ save }) => save())
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#settle()
    await (await this.#page)?.[Symbol.asyncDispose]()
  }

  #settle(): void {
    clearInterval(this.#timer)
    this.#screen.settle()
  }

  #peer(): RecordedPeer {
    const outcome = this.#outcome
    const verdict = (outcome && showOutcome(this.name, outcome)) ?? this.#earlier?.verdict
    return { name: ownCurve, status: this.status(), isUnfinished: this.#isUnfinished, verdict, outcome }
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

/** People pass the line on, and any argument or variable may be a secret. So only a program with its script is repeated. */
export const shownCommand = (trainer: string): string =>
  /^(?:[\w./~-]+ ){0,2}[\w./~-]+\.(?:py|[cm]?[jt]s|sh)$/.test(trainer) && !/ -/.test(trainer)
    ? trainer
    : 'COMMAND'

/** Returns the options that the printed command for other peers needs. */
function joinWords({ trainer, dataset, rule }: WatchFlags): string[] {
  return [
    ...(trainer === undefined ? [] : ['--trainer', shownCommand(trainer)]),
    ...(dataset === undefined ? [] : ['--dataset', 'PATH']),
    ...(rule === undefined ? [] : ['--rule', rule]),
  ]
}

/**
 * Tells systemd that the peer is ready, if systemd started it as a service with `NotifyAccess`. `systemctl status` shows
 * the text `status`.
 */
function notifyReady(status: string): void {
  if (process.env.NOTIFY_SOCKET === undefined) return
  // Node cannot send to systemd's datagram socket itself.
  spawn('systemd-notify', ['--ready', `--status=${status}`], { stdio: 'ignore' }).on('error', () => {})
}
