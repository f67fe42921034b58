/** Real daemons that a benchmark or a test stops, kills and restarts, each with any build of medoid. */
import { readdir, readFile, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import type { DaemonReport } from '../../src/results/status/status.ts'
import { killAll, Medoid, onLoopback, setFlags } from './medoid-process.ts'

export interface SwarmPlan {
  /** An empty directory. It gets the swarm file and the state directories. */
  readonly directory: string
  /** The build with which all members begin, as the path of its `bin/medoid.js`. */
  readonly cli: string
  readonly n: number
  /** The words of `init` beside `n`. */
  readonly init: readonly string[]
  /** The options of every `up`. */
  readonly up: readonly string[]
  /** Further options of one member's `up`. */
  readonly upOf?: (member: number) => readonly string[]
}

/** A line of a daemon's log. */
export interface LogEntry {
  readonly member: number
  readonly msg: string
  readonly [field: string]: unknown
}

const pollMs = 20

export class RestartableSwarm implements AsyncDisposable {
  /** The members' positions. The founder is 0. */
  readonly members: readonly number[]
  /** All members' log lines, in the order of their arrival. */
  readonly log: LogEntry[] = []
  readonly #plan: SwarmPlan
  readonly #daemons = new Map<number, Medoid>()
  readonly #clis: string[]
  #invitation: string[] = []

  constructor(plan: SwarmPlan) {
    this.#plan = plan
    this.members = Array.from({ length: plan.n }, (_, member) => member)
    this.#clis = this.members.map(() => plan.cli)
  }

  dataOf(member: number): string {
    return join(this.#plan.directory, `member-${member}`)
  }

  /** Runs `init`, and starts all members. Only the founder's first `up` gets `options`. */
  async found(options: readonly string[] = []): Promise<void> {
    const { cli, directory: cwd, n, init } = this.#plan
    const words = ['init', 'swarm.yaml', '--data', this.dataOf(0), ...setFlags([`n=${n}`]), ...init]
    await new Medoid(words, { cli, cwd }).succeeds()
    this.#invitation = await this.#up(0, '--swarm', 'swarm.yaml', ...options, ...onLoopback).invitation()
    for (const member of this.members.slice(1)) this.#up(member, ...this.#invitation, ...onLoopback)
  }

  /** SIGINT lets a daemon save its model, and SIGKILL does not. */
  async stop(members: readonly number[], signal: 'SIGINT' | 'SIGKILL'): Promise<void> {
    const daemons = members.flatMap((member) => this.#daemons.get(member) ?? [])
    for (const member of members) this.#daemons.delete(member)
    for (const daemon of daemons) daemon.kill(signal)
    for (const daemon of daemons) await daemon.ended()
  }

  /** Chooses the build with which these members start the next time. */
  install(members: readonly number[], cli: string): void {
    for (const member of members) this.#clis[member] = cli
  }

  /** Suspends a daemon for `ms`. Its sockets stay open, as when a VPN drops, and its script runs on. */
  async freeze(member: number, ms: number): Promise<void> {
    this.#daemons.get(member)?.kill('SIGSTOP')
    await setTimeout(ms)
    this.#daemons.get(member)?.kill('SIGCONT')
  }

  /** @param cli the build that these members use from now on */
  restart(members: readonly number[], cli?: string): void {
    if (cli !== undefined) this.install(members, cli)
    for (const member of members) this.#up(member)
  }

  /** Deletes all files of a stopped member except its key, and lets it join again. */
  async rejoinWithOnlyKey(member: number): Promise<void> {
    const data = this.dataOf(member)
    for (const name of await readdir(data))
      if (!['identity.key', 'medoid-key.txt'].includes(name)) await rm(join(data, name), { recursive: true })
    this.#up(member, ...this.#invitation, ...onLoopback)
  }

  /** Returns the rounds that at least `witnesses` members have completed, in ascending order. */
  completedRounds(witnesses: number): number[] {
    const byRound = Map.groupBy(this.log.filter(isCompletion), ({ step }) => Number(step))
    return [...byRound]
      .filter(([, entries]) => new Set(entries.map(({ member }) => member)).size >= witnesses)
      .map(([round]) => round)
      .sort((a, b) => a - b)
  }

  /** Whether a member has warned that the swarm's model lacks this round. */
  isReportedLost(round: number): boolean {
    return this.log.some(({ code, msg }) => {
      if (code !== 'DAEMON_ROUNDS_LOST') return false
      const [, first, last = first] = /\((\d+)(?: to (\d+))?\)/.exec(msg) ?? []
      return Number(first) <= round && round <= Number(last)
    })
  }

  /** Waits until every member has completed a further round, at least `round`, with the updates of all. */
  async untilAllTrain(round = 0): Promise<void> {
    const since = this.log.length
    const isFull = (entry: LogEntry) =>
      isCompletion(entry) && entry.missing === undefined && Number(entry.step) >= round
    for (;;) {
      const full = this.log.slice(since).filter(isFull)
      if (new Set(full.map(({ member }) => member)).size === this.members.length) return
      this.#requireRunning('all trained together')
      await setTimeout(pollMs)
    }
  }

  /** Waits until `member` has completed `round`, or a later one. */
  async untilCompleted(member: number, round: number): Promise<void> {
    const isReached = (entry: LogEntry) =>
      entry.member === member && isCompletion(entry) && Number(entry.step) >= round
    while (!this.log.some(isReached)) {
      this.#requireRunning(`round ${round} was complete`)
      await setTimeout(pollMs)
    }
  }

  /** Waits for the end of the run, and returns the members' reports. Rejects if a member fails. */
  async finish(): Promise<DaemonReport[]> {
    await Promise.all([...this.#daemons.values()].map((daemon) => daemon.succeeds()))
    const read = (member: number) => readFile(join(this.dataOf(member), 'report.json'), 'utf8')
    return Promise.all(this.members.map(async (member) => JSON.parse(await read(member))))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await killAll([...this.#daemons.values()])
  }

  #requireRunning(goal: string): void {
    for (const [member, { hasEnded, output, errors }] of this.#daemons)
      if (hasEnded) throw new Error(`member ${member} ended before ${goal}:\n${errors}\n${output}`)
  }

  #up(member: number, ...origin: readonly string[]): Medoid {
    const data = this.dataOf(member)
    const output = [
      '--report',
      join(data, 'report.json'),
      '--log',
      'json',
      '--log-level',
      'debug',
      '--no-page',
    ]
    const options = [...this.#plan.up, ...(this.#plan.upOf?.(member) ?? [])]
    const daemon = new Medoid(['up', '--data', data, ...origin, ...output, ...options], {
      cli: this.#clis[member] ?? this.#plan.cli,
      cwd: this.#plan.directory,
      onLog: (line) => this.log.push({ ...parseLine(line), member }),
    })
    this.#daemons.set(member, daemon)
    return daemon
  }
}

const isCompletion = ({ msg }: LogEntry): boolean => msg === 'step complete'

/** Errors that end a daemon, and the warnings of Node.js, are plain text. */
function parseLine(line: string): { msg: string } {
  return line.startsWith('{') ? JSON.parse(line) : { msg: line }
}
