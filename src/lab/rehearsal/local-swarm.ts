/** The processes of a rehearsal: starts them, shows their status and their warnings, and waits for their end. */

import { setTimeout } from 'node:timers/promises'
import { SplitLog } from '../../attack/split-log.ts'
import { resultReporter, swarmLine } from '../../results/dashboard/progress-line.ts'
import { recordMs } from '../../results/dashboard/run-watcher.ts'
import { SwarmSource } from '../../results/dashboard/swarm-source.ts'
import type { DaemonReport, DaemonStatus } from '../../results/status/status.ts'
import { commandError } from '../../util/command-errors.ts'
import { abortable } from '../../util/signal.ts'
import type { Screen } from '../../util/terminal/terminal.ts'
import { endlessStallReason, isStalledForGood } from './endless-stall.ts'
import { shareGpus } from './gpu-sharing.ts'
import { readMemberCurve } from './member-curve.ts'
import { MemberLogs, maxScriptFailures } from './member-logs.ts'
import {
  currentStatus,
  type MemberProcess,
  readMemberReport,
  startMember,
  stopMembers,
} from './member-process.ts'
import { type RehearsalMember, rehearsedAttacks } from './members.ts'
import { statusSummary, statusTable, summaryFilter } from './progress.ts'
import type { FinalStatus } from './report.ts'

export interface LocalSwarmOptions {
  readonly members: readonly RehearsalMember[]
  /** Returns a member's options of `medoid up`. */
  readonly optionsOf: (member: RehearsalMember) => readonly string[]
  /** Absent without a script. */
  readonly folderOf?: ((member: RehearsalMember) => string) | undefined
  readonly threads: number
  readonly screen: Screen
  readonly neverPauses?: boolean | undefined
  /** Gets each status that is read from a member. */
  readonly onStatus?: (status: DaemonStatus) => void
}

const tickMs = 1_000
/** After one honest member has diverged, the others get this long to report it too. They need a step or two. */
const divergenceMs = 3_000
/** How long a member may take to save its model and to end its script, once it is asked to stop. */
const memberGraceMs = 30_000

export class LocalSwarm implements AsyncDisposable {
  /** The data for the page. */
  readonly source: SwarmSource
  /** For each attacker, the rounds in which it has split the honest members. */
  readonly splits: ReadonlyMap<RehearsalMember, SplitLog>
  readonly #options: LocalSwarmOptions
  readonly #logs: MemberLogs
  readonly #gpuVariablesOf: (member: number) => NodeJS.ProcessEnv
  readonly #processes: MemberProcess[] = []
  /** The last status of each member, by its number. */
  readonly #latest = new Map<number, DaemonStatus>()
  /** The last round of each member whose training is plotted. */
  readonly #resultLine = resultReporter()
  readonly #plottedRounds = new Map<RehearsalMember, number>()
  readonly #trainingTimer = setInterval(() => this.#plotTrainings(), recordMs).unref()
  /** Aborts with the first failure of a member. */
  readonly #failed = new AbortController()
  readonly #diverged = Promise.withResolvers<void>()
  /** For each honest member, a promise that resolves when it has ended and its ending has been judged. */
  readonly #honestEndings: Promise<void>[] = []
  readonly #timer: NodeJS.Timeout
  readonly #isSummaryDue = summaryFilter(performance.now())
  #isStopped = false

  constructor(options: LocalSwarmOptions) {
    const { members } = options
    this.#options = options
    this.#logs = new MemberLogs(members)
    const attackers = members.filter(({ attack }) => attack !== undefined)
    this.splits = new Map(attackers.map((member) => [member, new SplitLog(member.peer)]))
    this.#gpuVariablesOf = shareGpus(members.length)
    const read = () =>
      members.map(({ name, number, data }) => ({ name, data, status: this.#latest.get(number) }))
    this.source = new SwarmSource(read, swarmLine)
    // A status costs a member more the larger the swarm is. So the pause grows, and begins when all have answered.
    const pauseMs = tickMs * Math.ceil(members.length / 8)
    this.#timer = globalThis.setTimeout(async () => {
      await this.#show()
      if (!this.#isStopped) this.#timer.refresh()
    }, pauseMs)
  }

  /**
   * Runs all members until the honest ones have ended, and returns the final status of each member. If training
   * diverges at an honest member, the other members are stopped too.
   *
   * @throws COMMAND_PEER_FAILED as soon as a member fails in any other way
   */
  async run(swarmFile: string, interrupt: AbortSignal): Promise<FinalStatus[]> {
    const signal = AbortSignal.any([interrupt, this.#failed.signal])
    const { members } = this.#options
    let address: string | undefined
    for (const member of members) {
      await this.#start(member, address === undefined ? ['--swarm', swarmFile] : ['--join', address])
      address ??= await addressOf(member, signal)
    }
    await abortable(Promise.race([Promise.all(this.#honestEndings), this.#diverged.promise]), signal)
    await Promise.race([Promise.all(this.#processes.map(({ ended }) => ended)), setTimeout(divergenceMs)])
    signal.throwIfAborted()
    await this[Symbol.asyncDispose]()
    return Promise.all(
      members.map(async (member) => {
        const ending = (await readMemberReport(member)) ?? this.#latest.get(member.number)
        if (ending === undefined) throw failureOf(member, 'It never reported its status.')
        if (member.attack === undefined) this.#completeCurve(member)
        this.#record(member, ending)
        return ending
      }),
    )
  }

  /** Ends all processes, and prints the rest of their logs. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true
    clearInterval(this.#timer)
    clearInterval(this.#trainingTimer)
    this.#options.screen.show([])
    await stopMembers(this.#processes, memberGraceMs)
    this.#printLogs()
  }

  async #start(member: RehearsalMember, origin: readonly string[]): Promise<void> {
    const { members, optionsOf, folderOf, threads, neverPauses } = this.#options
    const colluders = members.flatMap(({ peer, attack }) => (attack === undefined ? [] : [peer]))
    const started = await startMember(member, {
      options: [
        ...origin,
        ...optionsOf(member),
        ...(member.attack === undefined ? [] : ['--colluders', colluders.join()]),
      ],
      folder: folderOf?.(member),
      threads,
      neverPauses,
      members: members.length,
      gpuVariables: this.#gpuVariablesOf(member.number),
      attacks: rehearsedAttacks(members),
      onHeard: (heard) => {
        for (const log of this.splits.values()) log.add(heard)
      },
      onLine: (line) => {
        this.#logs.add(member, line)
        this.#checkScript(member, maxScriptFailures)
      },
    })
    this.#processes.push(started)
    const judged = started.ended
      .then(async (how) => this.#judgeEnding(member, how, await readMemberReport(member)))
      .catch((error: unknown) => this.#failed.abort(error))
    if (member.attack === undefined) this.#honestEndings.push(judged)
  }

  /** @param how the exit code, or the signal that ended the process */
  #judgeEnding(member: RehearsalMember, how: number | string, report: DaemonReport | undefined): void {
    if (this.#isStopped) return
    const isHonest = member.attack === undefined
    const error = this.#logs.errorOf(member)
    if (how === 0) {
      // The others can finish without this member before its script has failed `maxScriptFailures` times.
      this.#checkScript(member, 1)
    } else if (report?.failure !== undefined) {
      // A script that fails with the final model must not cut the others short.
      if (isHonest && report.failure.code === 'AGREEMENT_DIVERGED') this.#diverged.resolve()
    } else if (!isHonest && error.startsWith('AGREEMENT_BTARD_BANNED')) {
      this.#options.screen.print(`${member.name}: ${error}`)
    } else {
      const ending = typeof how === 'number' ? `exit code ${how}` : how
      this.#failed.abort(failureOf(member, error || `Its process ended with ${ending}.`))
    }
  }

  /** Fails the run if the member's script has failed `limit` times since it last trained. */
  #checkScript(member: RehearsalMember, limit: number): void {
    const failures = this.#logs.scriptFailuresOf(member)
    if (failures.length < limit || this.#failed.signal.aborted) return
    const often =
      failures.length === 1 ? 'failed, and did not train again' : `failed ${failures.length} times in a row`
    this.#failed.abort(failureOf(member, `Its script ${often}. ${failures.at(-1)}`))
  }

  /** Fails the run if an honest member waits in vain for an attacker. */
  #checkStall(statuses: readonly (DaemonStatus | undefined)[]): void {
    const { members, neverPauses } = this.#options
    if (neverPauses) return
    const honest = statuses.flatMap((status) => (status && status.attack === undefined ? status : []))
    const cause = members.find(({ peer }) => honest.some((status) => isStalledForGood(status, peer)))
    if (cause?.attack !== undefined) this.#failed.abort(failureOf(cause, endlessStallReason))
  }

  async #show(): Promise<void> {
    const { members, screen } = this.#options
    const statuses = await Promise.all(members.map(currentStatus))
    if (this.#isStopped) return
    for (const [i, member] of members.entries())
      if (statuses[i] !== undefined) this.#record(member, statuses[i])
    this.#printLogs()
    this.#checkStall(statuses)
    const names = Object.fromEntries(members.map(({ peer, name }) => [peer, name]))
    const named = statuses.map((status) => status && { ...status, names })
    const shown = members.map((member) => ({ ...member, hasStarted: this.#latest.has(member.number) }))
    if (screen.isLive) return screen.show(statusTable(shown, named))
    if (this.#isSummaryDue(named, performance.now())) screen.print(statusSummary(named))
    const [first] = statuses
    const result = first && this.#resultLine(first.evaluation, first.swarm.steps)
    if (result !== undefined) screen.print(`round   ${result} at ${members[0]?.name}`)
  }

  #record({ number, name }: RehearsalMember, status: DaemonStatus): void {
    this.#latest.set(number, status)
    this.#options.onStatus?.(status)
    if (status.evaluation !== undefined) this.source.addMeasurement(name, status.evaluation)
  }

  /** No status has the metrics of `send`, so they come from the members' records. */
  #plotTrainings(): void {
    for (const member of this.#options.members) {
      const { step = 0, evaluation } = this.#latest.get(member.number) ?? {}
      const plotted = this.#plottedRounds.get(member) ?? 0
      if (evaluation?.fromScript === undefined || step <= plotted) continue
      try {
        const points = readMemberCurve(member).filter((point) => point.training && point.step > plotted)
        this.source.addPoints(points)
        this.#plottedRounds.set(member, points.at(-1)?.step ?? plotted)
      } catch {
        // The member may be creating its record. `#completeCurve` warns of a lasting failure.
      }
    }
  }

  /** A record that cannot be read must not cost the rehearsal's result. */
  #completeCurve(member: RehearsalMember): void {
    try {
      this.source.addPoints(readMemberCurve(member))
    } catch (error) {
      this.#options.screen.print(`warning: the curve of ${member.name} may lack rounds: ${error}`)
    }
  }

  #printLogs(): void {
    for (const line of this.#logs.takeLines()) this.#options.screen.print(line)
  }
}

/** Waits until the member reports its network address. */
async function addressOf(member: RehearsalMember, signal: AbortSignal): Promise<string> {
  for (;;) {
    const address = (await currentStatus(member))?.addresses[0]
    signal.throwIfAborted()
    if (address !== undefined) return address
    // A swarm of one can finish between two questions.
    const report = await readMemberReport(member).catch(() => undefined)
    if (report !== undefined) return report.addresses[0] ?? ''
    await setTimeout(50)
  }
}

function failureOf({ name }: RehearsalMember, reason: string): Error {
  return commandError({ code: 'COMMAND_PEER_FAILED', peer: name, reason })
}
