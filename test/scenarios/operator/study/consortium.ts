/** The sites of a study, and the model: all that the test knows to have been asked of them. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '../../../../src/lab/rehearsal/member-process.ts'
import { type Medoid, onLoopback, setFlags } from '../../../harness/medoid-process.ts'
import { setGate } from '../drive.ts'
import { readJson, readText } from '../files.ts'
import { type Life, lastWords, secret } from '../life.ts'
import type { Site } from '../site.ts'

/** A run that `study add` has accepted. */
export interface AddedRun {
  readonly number: number
  readonly config: { readonly lr: number; readonly mode: string }
  readonly from?: number | undefined
  /** The run whose model this one only evaluates. */
  readonly evaluates?: number
  readonly heldOut?: Site | undefined
  /** The version of the script that each site had frozen. */
  readonly versions: readonly number[]
  cancelledWhile?: 'queued' | 'running'
  isDisturbed?: boolean
  /** The site that has lost its files of this run, and so its own figures. */
  lostAt?: Site
}

/** A line that train.py has written. */
export interface StudyEvent {
  readonly kind: 'started' | 'waits' | 'trained' | 'evaluated'
  readonly run: number
  readonly config?: AddedRun['config']
  readonly version?: number
  readonly outputs?: readonly string[]
  readonly round?: number
  readonly weights?: readonly number[]
  readonly loss?: number
  readonly samples?: number
}

export const roundsOfRun = 6
export const maxRuns = 40
/** A value that the study allows. It must stay data, in a shell and in a spreadsheet. */
export const shellText = '=$(touch ~/owned)'
const openGate = 1e9

export const runFile = (site: Site, number: number, name = '') =>
  site.state(join('runs', `${number}`.padStart(3, '0'), name))

export function eventsOf(site: Site, kind: StudyEvent['kind'], run?: number): StudyEvent[] {
  const lines = readText(site.file('events.jsonl')).split('\n').slice(0, -1)
  return lines
    .map((line): StudyEvent => JSON.parse(line))
    .filter((event) => event.kind === kind && event.run === (run ?? event.run))
}

export function writeScript(site: Site, version: number): void {
  const text = readText(join(import.meta.dirname, 'train.py'))
  mkdirSync(site.file('code'), { recursive: true })
  writeFileSync(site.file('code/train.py'), text.replace('VERSION = 1', `VERSION = ${version}`))
}

export class Consortium {
  readonly life: Life
  readonly runs: AddedRun[] = []
  readonly frozenVersions = new Map<Site, number>()
  /** The digests of the files of ended runs, by path. */
  readonly keptFiles = new Map<string, string>()
  readonly #supervisors = new Map<Site, Medoid>()
  #address = ''

  constructor(life: Life) {
    this.life = life
  }

  async begin(): Promise<void> {
    const { life } = this
    life.members = Array.from({ length: life.setup.members }, () => life.addSite())
    for (const site of life.members) {
      site.peer = JSON.parse(await life.must(site, ['key', '--data', site.folder, '--json'])).peer
      writeScript(site, 1)
    }
    const founder = life.member(0)
    const names = Object.fromEntries(life.members.map(({ peer, name }) => [peer, name]))
    await life.must(founder, [
      ...['init', '../study.yaml', '--study', '--data', founder.folder],
      ...[
        '--admit',
        life.members
          .slice(1)
          .map(({ peer }) => peer)
          .join(),
      ],
      ...setFlags([
        `training.steps=${roundsOfRun}`,
        'f=0',
        'config.lr=1',
        'config.mode=plain',
        `membership.names=${JSON.stringify(names)}`,
      ]),
      ...setFlags([`study.runs=${maxRuns}`, 'study.pauseAfter=1', 'study.leaveOneOut.f=0']),
      ...['--vary', 'config.lr={min: -4, max: 4}', '--vary', `config.mode=[plain, crashes, "${shellText}"]`],
    ])
    this.#address = `/ip4/127.0.0.1/tcp/${await freePort()}`
    setGate(life, openGate)
    for (const site of life.members) await this.start(site)
  }

  upWords(site: Site): string[] {
    const { life } = this
    const joining = ['--join', this.#address, ...(life.setup.dialOnly ? ['--dial-only'] : onLoopback)]
    return [
      ...['study', 'up', '../study.yaml', '--data', site.folder, '--code', 'code', '--dataset', 'table.csv'],
      ...[
        '--trainer',
        `${life.search.python} -S train.py --token ${secret}`,
        '--threads',
        '1',
        '--disk',
        '1',
      ],
      ...(site === life.member(0) ? ['--listen', this.#address] : joining),
      ...(life.setup.keepsMetrics ? [] : ['--publish-metrics']),
    ]
  }

  async start(site: Site, options: readonly string[] = []): Promise<void> {
    const supervisor = this.life.spawn(site, [...this.upWords(site), ...options])
    this.#supervisors.set(site, supervisor)
    await this.until('study up accepts the study', () => /^study /m.test(supervisor.output))
  }

  async stop(site: Site, signal: NodeJS.Signals): Promise<void> {
    const supervisor = this.#supervisors.get(site)
    this.#supervisors.delete(site)
    this.life.transcript.push(`${site.name}$ kill -${signal}`)
    this.life.search.count('signals', signal)
    supervisor?.kill(signal)
    await this.life.until('a stopped supervisor ends', () => supervisor?.hasEnded)
  }

  /** Runs a command of the queue at the founder. */
  command(...words: string[]): Promise<string> {
    const founder = this.life.member(0)
    return this.life.must(founder, ['study', ...words, '--data', founder.folder])
  }

  async add(
    rates: readonly number[],
    options: { mode?: string; from?: number | undefined; folds?: boolean; holdOut?: Site } = {},
  ) {
    const { mode = 'plain', from, folds, holdOut } = options
    const { members } = this.life
    await this.command(
      'add',
      ...setFlags([`config.lr=[${rates}]`, `config.mode="${mode}"`]),
      ...(from === undefined ? [] : ['--from', `${from}`]),
      ...(folds ? ['--leave-one-out'] : []),
      ...(holdOut ? ['--hold-out', holdOut.name] : []),
    )
    const before = this.runs.length
    const versions = members.map((site) => this.frozenVersions.get(site) ?? 1)
    for (const lr of rates)
      for (const heldOut of folds ? members : [holdOut])
        this.runs.push({ number: this.runs.length + 1, config: { lr, mode }, from, heldOut, versions })
    return this.runs.slice(before)
  }

  async evaluate(source: AddedRun): Promise<void> {
    await this.command('add', '--evaluate', `${source.number}`)
    const { number: evaluates, config, heldOut } = source
    const versions = this.life.members.map((site) => this.frozenVersions.get(site) ?? 1)
    this.runs.push({ number: this.runs.length + 1, config, evaluates, heldOut, versions })
  }

  /** Adds runs, and waits until all scripts of the first stand at the gate. */
  async getUnderWay(rates: readonly number[]): Promise<AddedRun[]> {
    const number = this.runs.length + 1
    setGate(this.life, number)
    const added = await this.add(rates)
    await this.until('the sites train', () =>
      this.life.members.every((site) => eventsOf(site, 'waits', number).length > 0),
    )
    return added
  }

  hasEnded(number: number): boolean {
    return this.life.members.every((site) => {
      const { state = 'queued' } = readJson<{ state: string }>(runFile(site, number, 'run.json')) ?? {}
      return !['queued', 'waiting', 'running'].includes(state)
    })
  }

  async drain(): Promise<void> {
    setGate(this.life, openGate)
    for (const { number } of this.runs)
      await this.until('every run ends at every site', () => this.hasEnded(number))
  }

  until(goal: string, isReached: () => boolean): Promise<void> {
    return this.life.until(goal, () => {
      for (const [{ name }, supervisor] of this.#supervisors)
        if (supervisor.hasEnded)
          this.life.giveUp('a supervisor runs until it is stopped', `${name}: ${lastWords(supervisor)}`)
      return isReached()
    })
  }
}
