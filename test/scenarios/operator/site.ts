/** One member's working directory, and the test's knowledge of that member. */
import { copyFileSync, existsSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import fc from 'fast-check'
import type { DaemonReport } from '../../../src/results/status/status.ts'
import type { Medoid } from '../../harness/medoid-process.ts'
import { folderOf } from '../../releases/releases.ts'
import { readJson, readModel, readText } from './files.ts'

export const spellings = fc.constantFrom('plain', 'slash', 'dot', 'dots', 'absolute', 'link', 'link/')
export type Spelling = typeof spellings extends fc.Arbitrary<infer Value> ? Value : never

/** A line that train.py has written. */
export interface ScriptEvent {
  readonly kind: 'waits' | 'trained' | 'evaluated' | 'voted'
  readonly start: number
  readonly round?: number
  readonly gate?: number
  readonly head?: number
  readonly loss?: number
  readonly score?: number
}

/** One `medoid up` of a member. */
export interface Start {
  readonly id: number
  readonly process: Medoid
  /** The value of `--best` that holds, typed or remembered. */
  readonly best: string | undefined
}

/** The user's own files in the state directory. Some have names like medoid's. */
export const userFiles = [
  'notes.txt',
  'plots/loss.svg',
  'draft.tmp',
  'model.pt',
  'round-12/minutes.txt',

  'best-score.old/why.txt',
]

export class Site {
  readonly name: string
  readonly home: string
  /** The state directory, relative to `home`. */
  folder: string
  peer = ''
  address = ''
  isEvaluator = false
  /** The address at which it has last met the first member. */
  dialled = ''
  /** The options that bring it into the current run. Undefined for a member that joins by invitation. */
  origin: readonly string[] | undefined
  /** Whether its directory knows the current run, so that `--data` suffices. */
  hasJoined = false
  /** `--from` with its earlier directory, if it has one. */
  from: readonly string[] = []
  starts: Start[] = []
  /** The value of `--best` in its directory. */
  rememberedBest: string | undefined
  /** The id of the first start after each loss of its state directory. */
  readonly losses: number[] = []
  /** Whether the test has damaged the checkpoint, and the member has not recovered yet. */
  hasDamagedCheckpoint = false
  /** Its files at the last check. */
  seen = { belongings: [] as string[], step: 0 }
  /** The epsilon of each private run behind its model, by the swarm's id. */
  readonly epsilons = new Map<string, { limit: number; spent: number }>()

  constructor(root: string, name: string, folder: string) {
    this.name = name
    this.home = join(root, name)
    this.folder = folder
    mkdirSync(dirname(this.state()), { recursive: true })
    copyFileSync(join(import.meta.dirname, 'train.py'), this.file('train.py'))
    copyFileSync(folderOf('c2db4067', 'stored/table.csv'), this.file('table.csv'))
  }

  file(name: string): string {
    return join(this.home, name)
  }

  state(name = ''): string {
    return join(this.home, this.folder, name)
  }

  /** Returns a way to type the path of the state directory. */
  spell(spelling: Spelling): string {
    const { folder } = this
    if (spelling === 'link' || spelling === 'link/') {
      if (!existsSync(this.state())) mkdirSync(this.state(), { mode: 0o700 })
      const link = `link-to-${basename(folder)}`
      if (!existsSync(this.file(link))) symlinkSync(folder, this.file(link))
      return spelling.replace('link', link)
    }
    const dots = `../${this.name}//${folder}/.`
    return { plain: folder, slash: `${folder}/`, dot: `./${folder}`, dots, absolute: this.state() }[spelling]
  }

  /** Leaves the state directory for one of a new swarm. */
  beginAnew(folder: string): void {
    this.folder = folder
    this.origin = undefined
    this.hasJoined = false
    this.starts = []
    this.rememberedBest = undefined
    this.seen.step = 0
  }

  /** The test itself has removed or replaced the files of the state directory. */
  noteLoss(nextStart: number): void {
    this.losses.push(nextStart)
    this.hasJoined = false
    this.seen = { belongings: [], step: 0 }
    this.addUserFiles()
  }

  addUserFiles(): void {
    for (const name of userFiles) {
      mkdirSync(dirname(this.state(name)), { recursive: true })
      writeFileSync(this.state(name), `${name} of ${this.name}`)
    }
  }

  forgetReport(): void {
    rmSync(this.state('report.json'), { force: true })
  }

  get process(): Medoid | undefined {
    return this.starts.at(-1)?.process
  }

  get isRunning(): boolean {
    return this.process?.hasEnded === false
  }

  get model() {
    return readModel(this.state('model.safetensors'))
  }

  /** The report of the last start, if that has reached its end. */
  get report() {
    return readJson<DaemonReport & { ownModel?: { path: string } }>(this.state('report.json'))
  }

  events(kind: ScriptEvent['kind']): ScriptEvent[] {
    const lines = readText(this.file('events.jsonl')).split('\n').slice(0, -1)
    return lines
      .map((line): ScriptEvent => JSON.parse(line))
      .filter((event) => event.kind === kind && this.starts.some(({ id }) => id === event.start))
  }
}
