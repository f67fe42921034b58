/** One member of the benchmark: its host, its daemon across restarts, and what that has used. */
import { appendFileSync, readFileSync } from 'node:fs'
import { askStatus } from '../../../src/daemon/status/control-socket.ts'
import type { DaemonStatus } from '../../../src/results/status/status.ts'
import { killAll, Medoid, type ProcessOptions } from '../../../test/harness/medoid-process.ts'
import type { Host } from '../../../test/scenarios/hosts/namespaces.ts'
import { peakMemory, usedDisk } from './usage.ts'

export interface SiteOptions {
  /** The state directory. The log, the report and the samples lie beside it. */
  readonly data: string
  readonly host: Host
  /** The options of `up` and `doctor`, without those that name the swarm. */
  readonly flags: readonly string[]
  readonly process: ProcessOptions
}

export class Site {
  readonly data: string
  readonly peaks = { memory: 0, disk: 0 }
  /** The latest status of the present daemon. */
  status: DaemonStatus | undefined
  daemon: Medoid | undefined
  readonly #options: SiteOptions
  #earlierTraffic = { received: 0, sent: 0 }

  constructor(options: SiteOptions) {
    this.data = options.data
    this.#options = options
  }

  /** The last complete round. */
  get step(): number {
    return this.status?.step ?? 0
  }

  /** The bytes on the sockets of all of this site's daemons. */
  get traffic(): { received: number; sent: number } {
    const { received, sent } = this.#earlierTraffic
    return { received: received + (this.status?.bytesIn ?? 0), sent: sent + (this.status?.bytesOut ?? 0) }
  }

  run(words: readonly string[]): Medoid {
    const { host, flags, process } = this.#options
    return new Medoid([...words, '--data', this.data, ...flags], { ...process, host })
  }

  start(origin: readonly string[]): Medoid {
    this.daemon = this.run(['up', ...origin, '--no-page', '--report', `${this.data}.json`])
    const { stdout, stderr } = this.daemon.child
    for (const stream of [stdout, stderr])
      stream.on('data', (text) => appendFileSync(`${this.data}.log`, text))
    return this.daemon
  }

  async kill(): Promise<void> {
    await this.refresh()
    const { daemon } = this
    this.daemon = undefined
    if (daemon) await killAll([daemon])
    this.#earlierTraffic = this.traffic
    this.status = undefined
  }

  /** Drops every packet from and to other hosts, or stops that. */
  setLinkDown(isDown: boolean): Promise<void> {
    const chains = `chain incoming { type filter hook input priority 0; iifname "eth0" drop; }
      chain outgoing { type filter hook output priority 0; oifname "eth0" drop; }`
    return this.#options.host.setTable('inet outage', isDown ? chains : '')
  }

  /** A daemon that is starting or has ended gives no status. */
  async refresh(): Promise<void> {
    const { daemon } = this
    const status = daemon && (await askStatus(this.data).catch(() => undefined))
    if (status && daemon === this.daemon) this.status = status
  }

  sampleUsage(): void {
    const pid = this.daemon?.child.pid
    if (pid === undefined || this.daemon?.hasEnded) return
    const [memory, disk] = [peakMemory(pid), usedDisk(pid, this.data)]
    this.peaks.memory = Math.max(this.peaks.memory, memory)
    this.peaks.disk = Math.max(this.peaks.disk, disk)
    const sample = { at: new Date(), step: this.step, memory, disk, ...this.traffic }
    appendFileSync(`${this.data}.samples`, `${JSON.stringify(sample)}\n`)
  }

  async finish(): Promise<void> {
    await this.daemon?.succeeds()
    this.status = JSON.parse(readFileSync(`${this.data}.json`, 'utf8'))
  }

  /** Returns the checksum of the model from which the script has trained, for each round. */
  startModels(): Map<number, string | undefined> {
    const lines = readFileSync(`${this.data}.log`, 'utf8').matchAll(/trained round (\d+) from model (\d+)/g)
    return new Map(lines.map(([, round, checksum]) => [Number(round), checksum]))
  }

  /** Returns the rounds that this site has completed with an update of `other`. */
  roundsWith(other: Site): number[] {
    const recent = this.status?.members.find(({ peer }) => peer === other.status?.peer)?.history?.recent ?? ''
    return [...recent].flatMap((mark, index) => (mark === 'm' ? [] : [this.step - recent.length + index + 1]))
  }
}
