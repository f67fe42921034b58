/** The real daemons of consortium.ts. The first ones are reachable, and the last ones attack. */
import { appendFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { getPriority, setPriority } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { keyPath } from '../../src/daemon/state/key-place.ts'
import { makeStateDirectory } from '../../src/daemon/state/state-directory.ts'
import { readOrCreateIdentity } from '../../src/peer/identity.ts'
import type { DaemonReport } from '../../src/results/status/status.ts'
import { builtCli, killAll, Medoid, onLoopback, setFlags } from '../../test/harness/medoid-process.ts'

export interface ConsortiumPlan {
  /** It gets the swarm file, the state directories and the logs. */
  readonly directory: string
  readonly n: number
  readonly reachable: number
  /** One for each attacker. */
  readonly attacks: readonly string[]
  /** Values of `medoid init --set`. */
  readonly set: readonly string[]
  trainerOf(member: number): string
}

export class ConsortiumSwarm implements AsyncDisposable {
  /** How often honest members have logged each code. */
  readonly codes = new Map<string, number>()
  /** For each round, how many updates each honest member that completed it has missed. */
  readonly missed = new Map<number, number[]>()
  readonly #plan: ConsortiumPlan
  readonly #daemons = new Map<number, Medoid>()
  readonly #peers: string[] = []
  #invitation: string[] = []

  constructor(plan: ConsortiumPlan) {
    this.#plan = plan
  }

  get honest(): number {
    return this.#plan.n - this.#plan.attacks.length
  }

  dataOf(member: number): string {
    return join(this.#plan.directory, `member-${member}`)
  }

  /** Writes the swarm file, starts the founder, and returns what `init` has printed. */
  async found(): Promise<string> {
    for (let member = 0; member < this.#plan.n; member++) {
      await makeStateDirectory(this.dataOf(member))
      this.#peers.push((await readOrCreateIdentity(keyPath(this.dataOf(member)))).peer)
    }
    const admit = ['--admit', this.#peers.slice(1).join()]
    const init = ['init', 'swarm.yaml', '--script', '--data', this.dataOf(0), ...admit]
    const printed = await this.run([...init, ...setFlags(this.#plan.set)]).succeeds()
    this.#invitation = await this.#up(0, ['--swarm', 'swarm.yaml']).invitation()
    return printed
  }

  async join(members: readonly number[]): Promise<void> {
    for (const member of members) {
      this.#up(member, this.#invitation)
      // All share this machine's cores, and a daemon needs about a second of them to start.
      await setTimeout(500)
    }
  }

  /** Waits until half of the honest members have completed `round`. */
  async untilRound(round: number): Promise<void> {
    const isComplete = ([step, members]: [number, number[]]) =>
      step >= round && 2 * members.length > this.honest
    while (!this.missed.entries().some(isComplete)) {
      for (const [member, { hasEnded, errors }] of this.#daemons)
        if (hasEnded) throw new Error(`member ${member} ended before round ${round}: ${errors}`)
      await setTimeout(200)
    }
  }

  async kill(member: number): Promise<void> {
    const daemon = this.#daemons.get(member)
    this.#daemons.delete(member)
    if (daemon !== undefined) await killAll([daemon])
  }

  /** Waits for the end of the run, and returns the reports of the honest members that are left. Rejects if one fails. */
  finish(): Promise<DaemonReport[]> {
    const reports = [...this.#daemons]
      .filter(([member]) => member < this.honest)
      .map(async ([member, daemon]) => {
        await daemon.succeeds()
        return JSON.parse(await readFile(join(this.dataOf(member), 'report.json'), 'utf8'))
      })
    return Promise.all(reports)
  }

  run(words: readonly string[]): Medoid {
    return new Medoid(words, { cli: builtCli, cwd: this.#plan.directory })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await killAll([...this.#daemons.values()])
  }

  #up(member: number, origin: readonly string[]): Medoid {
    const { directory, reachable, trainerOf } = this.#plan
    const data = this.dataOf(member)
    const words = [
      ...['up', '--data', data, ...origin, '--trainer', trainerOf(member), '--name', `site ${member}`],
      ...(member < reachable ? onLoopback : ['--dial-only']),
      ...this.#attackOf(member),
      ...['--report', join(data, 'report.json'), '--log', 'json', '--log-level', 'debug'],
      ...['--threads', '1', '--no-page', '--no-baseline'],
    ]
    const env = { ...process.env, OMP_NUM_THREADS: '1' }
    const daemon = new Medoid(words, { cli: builtCli, cwd: directory, env, onLog: this.#logOf(member) })
    // A relay does the work of dozens of members. With an equal share of this machine, it would be the slowest of all.
    if (member >= reachable && daemon.child.pid !== undefined)
      setPriority(daemon.child.pid, getPriority() + 15)
    this.#daemons.set(member, daemon)
    return daemon
  }

  #attackOf(member: number): string[] {
    const attack = this.#plan.attacks[member - this.honest]
    if (attack === undefined) return []
    const colluders = this.#peers.filter((_, other) => other >= this.honest && other !== member)
    return ['--attack', attack, ...(colluders.length > 0 ? ['--colluders', colluders.join()] : [])]
  }

  #logOf(member: number): (line: string) => void {
    return (line) => {
      appendFileSync(join(this.#plan.directory, `member-${member}.log`), `${line}\n`)
      if (member >= this.honest || !line.startsWith('{')) return
      const { msg, code, step, missing } = JSON.parse(line)
      if (code !== undefined) this.codes.set(code, (this.codes.get(code) ?? 0) + 1)
      if (msg === 'step complete') this.missed.set(step, [...(this.missed.get(step) ?? []), countOf(missing)])
    }
  }
}

const countOf = (missing: string | undefined): number => missing?.split(',').length ?? 0
