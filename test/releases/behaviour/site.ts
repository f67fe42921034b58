/** A temporary directory in which a probe uses one build of medoid as a program would, and notes what it sees. */
import { once } from 'node:events'
import {
  copyFileSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { killAll, Medoid, onLoopback } from '../../harness/medoid-process.ts'
import { folderOf, readRecord } from '../releases.ts'
import type { WayBack } from './exceptions.ts'
import { columnsOf, curvesOf, type Fact, type Facts, metricsOf, shapeOf, withoutIds } from './facts.ts'

export interface Probe {
  /** A command with flags, such as `up --trainer`. A release without them has no recording of this probe. */
  readonly needs?: string
  /** The release's file or folder from which it starts. Only releases that share this file share a run. */
  readonly startsFrom?: string
  /** Programs of releases before the contradiction get this way back. */
  readonly wayBack?: WayBack
  run(site: Site): Promise<void>
}

export interface Visit {
  /** The built clone that runs. */
  readonly clone: string
  /** The release for which the program was written. */
  readonly release: string
  /** The clone is that release. Commands that it lacks are left out. */
  readonly isRecording: boolean
  readonly wayBack?: WayBack | undefined
}

export const python = process.env.PYTHON ?? 'python3'

/** Ends a probe that waits for something that never comes. */
const limitMs = 180_000

/** Splits at spaces outside double quotes. */
const split = (command: string) =>
  (command.match(/"[^"]*"|\S+/g) ?? []).map((word) => word.replaceAll('"', ''))

export function offers(release: string, command: string): boolean {
  const [first, ...words] = split(command)
  const name = first === 'study' ? `${first} ${words[0]}` : first
  const known = readRecord(release).commands.map((one) => one.replace(/ VALUE$/, ''))
  const flags = words.filter((word) => word.startsWith('--'))
  return ['', ...flags].every((flag) => known.includes(`medoid ${name} ${flag}`.trim()))
}

export const jsonLines = (text: string) =>
  text
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line))

/** Turns the standard output of a command into facts. */
type Reader = (output: string) => Fact
const oneJson: Reader = (output) => shapeOf(JSON.parse(output))

export class Site {
  readonly visit: Visit
  readonly facts: Record<string, Fact> = {}
  readonly #root = mkdtempSync(join(tmpdir(), 'medoid-replay-'))
  readonly #started: Medoid[] = []
  readonly #waiting: Socket[] = []
  readonly #gate = createServer((socket) => this.#waiting.push(socket.on('error', () => {}).resume()))

  private constructor(visit: Visit) {
    this.visit = visit
    cpSync(join(import.meta.dirname, 'programs'), this.#root, { recursive: true })
    copyFileSync(folderOf('c2db4067', 'stored/table.csv'), this.path('table.csv'))
    mkdirSync(this.path('node_modules'))
    symlinkSync(visit.clone, this.path('node_modules/medoid'))
  }

  /** Runs the probe in a new site. */
  static async observe(probe: Probe, visit: Visit): Promise<Facts> {
    const site = new Site(visit)
    const overdue = Promise.withResolvers<never>()
    const timer = setTimeout(() => overdue.reject(new Error(`no end after ${limitMs} ms`)), limitMs)
    try {
      await once(site.#gate.listen(0, '127.0.0.1'), 'listening')
      await Promise.race([probe.run(site), overdue.promise])
      return site.facts
    } catch (cause) {
      const last = site.#started
        .slice(-2)
        .map(({ args, errors }) => `$ ${args.join(' ')}\n${errors.slice(-1500)}`)
      throw new Error(`${cause}\n${last.join('\n')}`, { cause })
    } finally {
      clearTimeout(timer)
      site.openGate()
      site.#gate.close()
      await killAll(site.#started)
      rmSync(site.#root, { recursive: true })
    }
  }

  path(name: string): string {
    return join(this.#root, name)
  }

  read(name: string): string {
    return readFileSync(this.path(name), 'utf8')
  }

  write(name: string, text: string): void {
    writeFileSync(this.path(name), text)
  }

  has(command: string): boolean {
    return !this.visit.isRecording || offers(this.visit.release, command)
  }

  note(label: string, fact: Fact): void {
    if (label in this.facts) throw new Error(`two observations are called "${label}"`)
    this.facts[label] = fact
  }

  /** Where processes run. They inherit no variable that changes what medoid does. */
  get place() {
    const { PATH, TMPDIR, NODE_COMPILE_CACHE } = process.env
    const env = {
      ...{ PATH, TMPDIR, NODE_COMPILE_CACHE, HOME: this.#root, MEDOID_COMPAT: this.visit.wayBack },
      ...{ OMP_NUM_THREADS: '1', ORT_DISABLE_TELEMETRY: '1', PYTHONDONTWRITEBYTECODE: '1' },
      ...{ PYTHON: python, GATE: `${(this.#gate.address() as AddressInfo).port}` },
    }
    return { cwd: this.#root, env }
  }

  /** Starts a command of medoid, or a program whose name ends in .mjs. */
  start(command: string): Medoid {
    const [name = '', ...words] = split(command)
    if (name === 'up' || name === 'doctor') words.push(...onLoopback)
    if (name === 'up') words.push('--threads', '1')
    const started = name.endsWith('.mjs')
      ? new Medoid(words, { ...this.place, cli: name })
      : new Medoid([name, ...words], { ...this.place, cli: join(this.visit.clone, 'dist/cli.js') })
    this.#started.push(started)
    return started
  }

  /** Runs a command, and notes its end under its words. A comment after ` # ` tells equal commands apart. */
  async see(line: string, read?: Reader): Promise<string> {
    const [command = ''] = line.split(' # ')
    if (!command.includes('.mjs') && !this.has(command)) return ''
    const started = this.start(command)
    const label = withoutIds(line.replace(/--join \S+/, '--join ADDRESS'))
    await this.seeEnd(label, started, read ?? (command.endsWith('--json') ? oneJson : undefined))
    return started.output
  }

  async seeEnd(label: string, started: Medoid, read?: Reader): Promise<void> {
    const exit = await started.ended()
    const { output, errors } = started
    const code =
      exit === 0 || exit === 130 ? undefined : errors.match(/\b(?!MEDOID_)[A-Z]{3,}(?:_[A-Z]+)+\b/g)?.at(-1)
    this.note(label, { exit, code, output: read && (output === '' ? 'none' : read(output)) })
  }

  /** Notes the form of files, by their extensions. A name that ends in / is listed. */
  seeFiles(...names: string[]): void {
    for (const name of names) if (existsSync(this.path(name))) this.note(name, this.#formOf(name))
  }

  #formOf(name: string): Fact {
    if (name.endsWith('/'))
      return globSync('**/*', { cwd: this.path(name), exclude: ['**/*.lock'] })
        .map(withoutIds)
        .sort()
    if (name.endsWith('.json')) return oneJson(this.read(name))
    if (name.endsWith('.jsonl')) return shapeOf(jsonLines(this.read(name)))
    if (name.endsWith('.csv')) return columnsOf(this.read(name))
    if (!name.endsWith('.safetensors')) return 'exists'
    const bytes = readFileSync(this.path(name))
    const { __metadata__ = {}, ...tensors } = JSON.parse(bytes.toString('utf8', 8, 8 + bytes.readUInt32LE()))
    const forms = Object.keys(tensors).map(
      (key) => `${key} ${tensors[key].dtype} ${tensors[key].shape.join('x')}`,
    )
    return { metadata: Object.keys(__metadata__).sort(), tensors: forms }
  }

  /** Notes routes of the page whose address `server` prints. Ask for `events` first: that makes it store its run. */
  async seeRoutes(label: string, server: Medoid, routes: readonly string[]): Promise<void> {
    const page = await server.says(/http:\/\/127\.0\.0\.1:\d+\/\w+\//)
    for (const route of routes) {
      const response = await fetch(page + route)
      const type = response.headers.get('content-type')?.split(';')[0]
      const body = response.ok ? await bodyOf(route, response) : undefined
      this.note(`GET /${route} # ${label}`, { status: response.status, type, body })
    }
  }

  /** Waits until the script of each peer stands at the gate. */
  async atGate(...peers: Medoid[]): Promise<void> {
    while (this.#waiting.length < peers.length) {
      if (peers.some(({ hasEnded }) => hasEnded)) throw new Error('a peer ended before the gate')
      await Promise.race([once(this.#gate, 'connection'), ...peers.map((peer) => peer.ended())])
    }
  }

  openGate(): void {
    for (const socket of this.#waiting.splice(0)) socket.destroy()
  }
}

async function bodyOf(route: string, response: Response): Promise<Fact | undefined> {
  if (route === 'events') return firstEvent(response)
  const text = await response.text()
  if (route === 'metrics') return metricsOf(text)
  if (route.endsWith('.csv')) return curvesOf(text)
  return route.startsWith('runs/') ? oneJson(text) : undefined
}

async function firstEvent({ body }: Response): Promise<Fact> {
  let text = ''
  for await (const chunk of body?.pipeThrough(new TextDecoderStream()) ?? []) {
    text += chunk
    const [, name, data = ''] = /^event: (\w+)\ndata: (.*)\n\n/m.exec(text) ?? []
    if (name !== undefined) return { [name]: oneJson(data) }
  }
  return 'none'
}
