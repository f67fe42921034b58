/** Starts `medoid` as a process: for tests, benchmarks and scripts. */
import assert from 'node:assert/strict'
import { type ChildProcessWithoutNullStreams, type SpawnOptionsWithoutStdio, spawn } from 'node:child_process'
import { EventEmitter, once } from 'node:events'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'

export const builtCli = fileURLToPath(new URL('../../dist/cli.js', import.meta.url))
/** MEDOID_CLI names the bundles (test/harness/suites/run.ts) or an installed package. Without it, tests run the sources. */
export const testedCli = process.env.MEDOID_CLI ?? fileURLToPath(new URL('../../src/cli.ts', import.meta.url))

export const onLoopback = ['--listen', '/ip4/127.0.0.1/tcp/0']

export interface ProcessOptions extends Pick<SpawnOptionsWithoutStdio, 'cwd' | 'env'> {
  /** @default testedCli */
  readonly cli?: string
  readonly nodeOptions?: readonly string[]
  /** Starts the process elsewhere, such as in a network namespace. */
  readonly host?: {
    spawn(
      program: string,
      args: readonly string[],
      options: SpawnOptionsWithoutStdio,
    ): ChildProcessWithoutNullStreams
  }
  /** Gets each line of the log. `errors` then keeps only the last one. */
  readonly onLog?: (line: string) => void
}

const running = new Set<Medoid>()
process.once('exit', () => {
  for (const medoid of running) medoid.kill('SIGKILL')
})

export const runningIn = (directory: string): Medoid[] => [...running].filter(({ cwd }) => cwd === directory)

/** One `medoid` process. It is killed when this process exits. */
export class Medoid {
  readonly args: readonly string[]
  readonly cwd: ProcessOptions['cwd']
  readonly child: ChildProcessWithoutNullStreams
  readonly #ended: Promise<number | null>
  readonly #changes = new EventEmitter().setMaxListeners(0)
  #output = ''
  #errors = ''

  constructor(args: readonly string[], options: ProcessOptions = {}) {
    const { cli = testedCli, nodeOptions = [], host = { spawn }, onLog, ...place } = options
    this.args = args
    this.cwd = place.cwd
    this.child = host.spawn(process.execPath, [...nodeOptions, cli, ...args], place)
    running.add(this)
    const { stdin, stdout, stderr } = this.child
    stdin.end()
    stdout.setEncoding('utf8').on('data', (text: string) => {
      this.#output += text
      this.#changes.emit('change')
    })
    stderr.setEncoding('utf8').on('data', (text: string) => {
      if (onLog === undefined) this.#errors += text
      this.#changes.emit('change')
    })
    if (onLog !== undefined)
      createInterface(stderr).on('line', (line) => {
        this.#errors = line
        onLog(line)
      })
    // `close` comes after the last output, and `exit` may come before.
    this.#ended = once(this.child, 'close').then(([code]) => {
      running.delete(this)
      this.#changes.emit('change')
      return code as number | null
    })
  }

  get output(): string {
    return this.#output
  }

  /** What it logged. */
  get errors(): string {
    return this.#errors
  }

  get hasEnded(): boolean {
    return !running.has(this)
  }

  kill(signal: NodeJS.Signals): void {
    this.child.kill(signal)
  }

  /** Its exit code, null where a signal ended it. */
  ended(): Promise<number | null> {
    return this.#ended
  }

  /** Returns the output. Rejects if the command fails. */
  async succeeds(): Promise<string> {
    assert.equal(await this.#ended, 0, `${this.#errors}\n${this.#output}`)
    return this.#output
  }

  /** The first match in what it printed or logged, once it is there. */
  async says(pattern: RegExp): Promise<string> {
    for (;;) {
      const match = pattern.exec(`${this.#output}\n${this.#errors}`)
      if (match !== null) return match[1] ?? match[0]
      if (this.hasEnded)
        throw new Error(`it ended without saying ${pattern}:\n${this.#errors}\n${this.#output}`)
      await once(this.#changes, 'change')
    }
  }

  /** The options with which others join, without --dataset and --trainer: each peer has its own. */
  async invitation(): Promise<string[]> {
    const printed = await this.says(/ up (--join \S+ --swarm-id \S+(?: --outside-proof)?)/)
    return printed.replaceAll("'", '').split(' ')
  }
}

/** Returns `--set` before each setting. */
export const setFlags = (settings: readonly string[]): string[] =>
  settings.flatMap((setting) => ['--set', setting])

/** Kills the processes, and waits until they can write no more files. */
export async function killAll(processes: readonly Medoid[]): Promise<void> {
  for (const process of processes) process.kill('SIGKILL')
  for (const process of processes) await process.ended()
}
