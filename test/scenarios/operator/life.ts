/** One sequence: its sites and processes, and the model, which is all that the test knows to have happened. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { killAll, Medoid } from '../../harness/medoid-process.ts'
import { counterSpeeds, type Speeds } from '../lost-training/counters.ts'
import { type HeldModel, HeldModels } from '../lost-training/held-models.ts'
import { folders, type Setup } from './setup.ts'
import { Site } from './site.ts'

/** What a seed draws: a swarm with f = 0, one with f = 1, or a study. */
export type Family = 'swarm' | 'tolerant' | 'study'

export interface Search {
  readonly cli: string
  readonly python: string
  readonly hangMs: number
  /** Whether to keep the files of each sequence. */
  readonly keepsFiles: boolean
  familyOf(seed: number): Family
  /** The invariant for which a sequence is shrunk. Its violation ends the sequence. */
  readonly target: string | undefined
  /** Whether `cli` has an option. An earlier release lacks some. */
  offers(command: string, option: string): boolean
  count(group: string, name: string): void
}

/** The rounds between `init` or `--rounds` and their end. */
export interface Run {
  /** The last round of the run before. */
  readonly after: number
  readonly rounds: number
  /** The id of its first `Start`. */
  readonly firstStart: number
  swarm?: string
  isFinished?: boolean
  /** A restart or a change of the members may skip rounds. */
  isDisturbed?: boolean
  /** A listed member that never starts. `Life.members` lacks it meanwhile. */
  absent?: Site
  /** The round in which the operators voted for the end. */
  endVotedIn?: number
  /** The members' `--epsilon`. */
  epsilon?: number
}

/** A violation after which the sequence cannot go on. */
export class DeadEnd extends Error {}

/** The password in the environment and in the command of a script. */
export const secret = 'hunter2-xyzzy'
const names = [
  'Aachen',
  'Bonn',
  'Cork',
  'Delft',
  'Essen',
  'Faro',
  'Gent',
  'Hull',
  'Jena',
  'Kiel',
  'Lund',
  'Metz',
]

export class Life {
  readonly search: Search
  readonly setup: Setup
  readonly root = realpathSync(mkdtempSync(join(tmpdir(), 'operator-')))
  readonly sites: Site[] = []
  /** The current roster. The others dial its first member. */
  members: Site[] = []
  /** The members of all finished runs behind the current model. */
  readonly contributors = new Set<Site>()
  run: Run = { after: 0, rounds: 0, firstStart: 0 }
  /** Scripts wait before this round. */
  gate = 0
  /** The speeds of the weights with which train.py counts its rounds. */
  readonly speeds: Speeds
  readonly heldModels: HeldModels
  /** The lines of trainings.jsonl that `heldModels` knows. */
  checkedTrainings = 0
  /** The model that the swarm has taken over by `init --from`. */
  firstModel: HeldModel | undefined
  readonly processes: Medoid[] = []
  /** All that the operator has done. */
  readonly transcript: string[] = []
  /** The first evidence against each invariant. */
  readonly violations = new Map<string, string>()
  readonly #servers: Server[] = []
  /** A script at the gate ends when this file is gone. */
  readonly #endScripts = () => rmSync(join(this.root, 'gate'), { force: true })

  constructor(search: Search, setup: Setup) {
    this.search = search
    this.setup = setup
    this.heldModels = new HeldModels(setup.f ?? 0, (kind) => search.count('kept training', kind))
    this.speeds = counterSpeeds(setup.encoding ?? 'exact')
    mkdirSync(join(this.root, 'tmp'))
    process.once('exit', this.#endScripts)
  }

  /** Any number names a member. */
  member(index: number): Site {
    return this.members.at(index % this.members.length) ?? assert.fail('there is no member')
  }

  get trainers(): Site[] {
    return this.members.filter(({ isEvaluator }) => !isEvaluator)
  }

  addSite(): Site {
    const name = names[this.sites.length] ?? `Site${this.sites.length}`
    const site = new Site(this.root, name, folders[this.setup.folder])
    writeFileSync(site.file('speeds.json'), JSON.stringify(this.speeds))
    this.sites.push(site)
    return site
  }

  has(habit: string): boolean {
    return this.setup.habits?.includes(habit) ?? false
  }

  expect(holds: unknown, invariant: string, evidence: string): void {
    if (holds || this.violations.has(invariant)) return
    this.violations.set(invariant, evidence)
    this.transcript.push(`# violated: ${invariant}`)
  }

  giveUp(invariant: string, evidence: string): never {
    this.expect(false, invariant, evidence)
    throw new DeadEnd()
  }

  /** Starts a command in a site's working directory. */
  spawn(site: Site, words: readonly string[], { elsewhere = false, variables = {} } = {}): Medoid {
    const command = words.slice(0, words[0] === 'study' ? 2 : 1).join(' ')
    for (const word of new Set([command, ...words.filter((word) => word.startsWith('--'))]))
      this.search.count(`medoid ${command}`, word)
    const typed = words.map((word) => (/[ '[]/.test(word) ? JSON.stringify(word) : word)).join(' ')
    this.transcript.push(`${site.name}${elsewhere ? ' (another machine)' : ''}$ medoid ${typed}`)
    const env = {
      PATH: process.env.PATH,
      NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE,
      HOME: site.home,
      TMPDIR: join(this.root, 'tmp'),
      MEDOID_LEDGERS: site.file('ledgers'),
      OPERATOR_START: `${this.processes.length}`,
      HF_TOKEN: secret,
      ...variables,
    }
    const nodeOptions = elsewhere ? ['--import', import.meta.resolve('./other-machine.ts')] : []
    const medoid = new Medoid(words, { cli: this.search.cli, cwd: site.home, env, nodeOptions })
    this.processes.push(medoid)
    return medoid
  }

  /** Runs a command to its end. */
  async type(...command: Parameters<Life['spawn']>) {
    const medoid = this.spawn(...command)
    await this.until(`${medoid.args[0]} ends`, () => medoid.hasEnded)
    return { code: await medoid.ended(), output: medoid.output, text: medoid.output + medoid.errors }
  }

  /** Runs a command that the manual allows now, and returns its output. */
  async must(site: Site, words: readonly string[]): Promise<string> {
    const { code, output, text } = await this.type(site, words)
    if (code !== 0) this.giveUp(`a valid ${words[0]} succeeds`, text)
    return output
  }

  async until(goal: string, isReached: () => unknown): Promise<void> {
    // Scripts wait for the test, but a built-in model must get its signal before its run ends.
    const pollMs = this.setup.kind === 'script' ? 100 : 25
    // Polls are counted, and not time, so that a stalled machine gets longer.
    for (let waitedMs = 0; !isReached(); waitedMs += pollMs) {
      if (waitedMs > this.search.hangMs)
        this.giveUp(
          `nothing hangs: ${goal}`,
          this.processes
            .filter(({ hasEnded }) => !hasEnded)
            .map(lastWords)
            .join('\n'),
        )
      await setTimeout(pollMs)
    }
  }

  /** Occupies a port with a server that hangs up. Returns the port. */
  async occupy(port = 0): Promise<number> {
    const server = createServer((socket) => socket.destroy()).listen(port, '127.0.0.1')
    this.#servers.push(server)
    try {
      await once(server, 'listening')
      return (server.address() as AddressInfo).port
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') return port
      throw error
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#endScripts()
    process.off('exit', this.#endScripts)
    await killAll(this.processes)
    for (const server of this.#servers) server.close()
    if (!this.search.keepsFiles) await rm(this.root, { recursive: true, maxRetries: 5 })
  }
}

export function lastWords({ output, errors }: Medoid): string {
  return [...output.trim().split('\n').slice(-2), ...errors.trim().split('\n').slice(-5)].join('\n')
}
