/** A site's machine: one process of `medoid up` with its own state directory. */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { setTimeout } from 'node:timers/promises'
import { askStatus, type DaemonReport, type DaemonStatus } from 'medoid'

const pollMs = 1000

export class Machine {
  readonly name: string
  /** The state directory. Log and report lie beside it. */
  readonly data: string
  /** The last known status. */
  status: DaemonStatus | undefined
  readonly #options: readonly string[]
  #child: ChildProcess | undefined
  #running = Promise.resolve()

  /** Starts `medoid up` with `options`. The process ends at the latest when this one does. */
  constructor(name: string, data: string, options: readonly string[]) {
    this.name = name
    this.data = data
    this.#options = options
    this.start()
  }

  /** If the process fails, the rejection of `#running` ends the example. */
  start(): void {
    const log = openSync(`${this.data}.log`, 'a')
    // Eight peers share this machine, so none needs threads of its own for the rule, or a GPU.
    const modest = ['--threads', '1', '--backend', 'cpu']
    const words = ['up', '--data', this.data, '--report', `${this.data}.json`, ...modest, ...this.#options]
    this.#child = fork(new URL('unreliable-medoid.ts', import.meta.url), words, {
      stdio: ['ignore', log, log, 'ipc'],
    })
    closeSync(log)
    this.#running = this.#follow(this.#child)
  }

  async kill(): Promise<void> {
    this.#child?.kill('SIGKILL')
    await this.#running
  }

  loseNetwork(ms: number): void {
    // The callback takes the error if the process has finished its run.
    this.#child?.send(ms, () => {})
  }

  /** Resolves when the peer answers and has completed `step`. */
  async reaches(step: number): Promise<DaemonStatus> {
    while (this.status === undefined || this.status.step < step) await setTimeout(50)
    return this.status
  }

  /** Resolves when the peer has finished its run. */
  async report(): Promise<DaemonReport> {
    await this.#running
    return JSON.parse(await readFile(`${this.data}.json`, 'utf8'))
  }

  async #follow(child: ChildProcess): Promise<void> {
    const ended = once(child, 'exit')
    while (!(await Promise.race([ended, setTimeout(pollMs, false)]))) {
      // A peer does not answer while it starts.
      const status = await askStatus(this.data).catch(() => undefined)
      this.status = status ?? this.status
    }
    if (child.killed) return
    if (child.exitCode !== 0) throw new Error(`${this.name} failed. Its log is ${this.data}.log`)
    this.status = JSON.parse(await readFile(`${this.data}.json`, 'utf8'))
  }
}
