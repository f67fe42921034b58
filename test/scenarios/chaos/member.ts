/** One member under chaos: its host, its disk, and one process after another. */
import type { ChildProcessWithoutNullStreams } from 'node:child_process'
import { appendFileSync, existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import type { DaemonStatus } from '../../../src/results/status/status.ts'
import type { Repair } from '../hosts/link-faults.ts'
import type { Host, TestNetwork } from '../hosts/namespaces.ts'
import { readCheckpoint } from '../lost-training/read-checkpoint.ts'
import { type Backup, backUp, replaceState } from '../lost-training/state-loss.ts'
import type { Invariants } from './invariants.ts'
import type { MemberEvent, MemberOptions, MemberOrder } from './member-process.ts'
import { dimensionOf, isLiar, speedsOf, type Task } from './task.ts'

/** Room for the small files, and for eight models. */
const diskBytesOf = (task: Task) => (1 << 20) + 8 * 4 * dimensionOf(task)
const fillerPrefix = 'filler-'
const program = fileURLToPath(new URL('member-process.ts', import.meta.url))

/** What the members of a run share. */
export interface MemberContext {
  readonly task: Task
  readonly network: TestNetwork
  readonly invariants: Invariants
  /** The absolute path of the directory for logs. */
  readonly directory: string
  readonly attacker: () => string | undefined
  /** The addresses of all members but `member`, for `--join`. */
  readonly addressesFor: (member: Member) => string
}

/** Runs a daemon, starts it again after a fault as systemd would, and reports what it does to the invariants. */
export class Member {
  readonly name: string
  readonly ip: string
  readonly data: string
  readonly host: Host
  readonly isHonest: boolean
  /** The last status of any of its processes. */
  status: DaemonStatus | undefined
  /** The last step before the closing exchange in which this member used the vector of a peer. */
  readonly lastHeard = new Map<string, number>()
  readonly totals = { starts: 0, cpuSeconds: 0, maxRssBytes: 0, stepsTaken: 0 }
  isFinished = false
  /** The latest step for which the learner had to wait. */
  heldAtStep = 0
  readonly #context: MemberContext
  readonly #position: number
  readonly #gradientTags = new Set<string>()
  #child: ChildProcessWithoutNullStreams | undefined
  #backup: Backup = new Map()
  /** The files with which the next process starts, if it has lost its own. */
  #remains: Backup | undefined
  #allowedStep = 0
  /** The number of faults that keep a new process from starting. */
  #obstacles = 0
  #hadFullDisk = false
  #fillers = 0

  private constructor(context: MemberContext, position: number, host: Host) {
    this.#context = context
    this.#position = position
    this.host = host
    this.name = `member-${position}`
    this.ip = `192.0.2.${position + 1}`
    this.data = join(context.directory, 'disks', this.name)
    this.isHonest = !isLiar(context.task, position)
  }

  /** Creates the host and the disk of a member. */
  static async create(context: MemberContext, position: number): Promise<Member> {
    const member = new Member(context, position, await context.network.addHost())
    const { host, ip, data } = member
    await context.network.connect(host, { bridge: 'lan', addresses: [`${ip}/24`] })
    await host.run(
      `mkdir -p '${data}' && mount -t tmpfs -o size=${diskBytesOf(context.task)},mode=700 disk '${data}'`,
    )
    return member
  }

  /** The state directory, as this process reaches it. */
  get #files(): string {
    return this.host.path(this.data)
  }

  /** The status of the current process. */
  get liveStatus(): DaemonStatus | undefined {
    return this.status?.pid === this.#child?.pid ? this.status : undefined
  }

  /** Starts a process. Without `origin` it founds the swarm. */
  start(origin?: MemberOptions['origin']): void {
    const { task, directory, invariants } = this.#context
    const options: MemberOptions = { task, position: this.#position, data: this.data, ip: this.ip, origin }
    const child = this.host.spawn(process.execPath, [program, JSON.stringify(options)], {
      env: { NODE_COMPILE_CACHE: join(directory, 'disks', 'cache'), ...process.env },
    })
    this.#child = child
    this.#hadFullDisk = false
    if (this.isHonest) invariants.heldModels.starts(this.name, readCheckpoint(this.#files, speedsOf(task)))
    this.totals.starts += 1
    const earlierCpuSeconds = this.totals.cpuSeconds
    let reason = 'see its log'
    // A killed process leaves a broken pipe, and perhaps half a line.
    child.stdin.on('error', () => {})
    this.allow(this.#allowedStep)
    child.stderr.on('data', (text) => appendFileSync(join(directory, `${this.name}.log`), text))
    createInterface({ input: child.stdout }).on('line', (line) => {
      const event = parseEvent(line)
      if (event?.is === 'held') this.heldAtStep = event.step
      if (event?.is === 'loads') invariants.heldModels.loads(this.name, event.counts)
      if (event?.is === 'trains') invariants.trains(this.name, event)
      if (event?.is === 'failed') reason = event.reason
      if (event?.is === 'status') this.#takeStatus(event.status, earlierCpuSeconds + event.cpuSeconds)
      if (event?.is !== 'signed') return
      if (this.isHonest) invariants.signed(this.name, event.tag, event.digest)
      if (/gradient\/(update|value)/.test(event.tag))
        this.totals.stepsTaken = this.#gradientTags.add(event.tag).size
    })
    child.on('close', (code, signal) => {
      this.#child = undefined
      invariants.heldModels.stops(this.name)
      const wasKilled = signal === 'SIGKILL' && child.killed
      if (code === 0) this.isFinished = true
      else if (wasKilled || (this.#hadFullDisk && /ENOSPC/.test(reason))) this.#restart()
      else if (this.isHonest)
        invariants.violations.add(`${this.name} ended with ${code ?? signal}: ${reason}`)
    })
  }

  /** Lets the learner finish all steps up to `step`. */
  allow(step: number): void {
    this.#allowedStep = step
    this.send({ is: 'allow', step })
  }

  /** Sends an order to the current process, if there is one. */
  send(order: MemberOrder): void {
    this.#child?.stdin.write(`${JSON.stringify(order)}\n`)
  }

  /** Kills the process. The repair starts a new one. */
  kill(): Repair {
    this.#obstacles += 1
    this.#child?.kill('SIGKILL')
    this.#context.invariants.heldModels.stops(this.name)
    return async () => this.#removeObstacle()
  }

  /** Kills the process. The next one finds only its key. */
  loseDirectory(): Repair {
    this.#remains = new Map()
    return this.kill()
  }

  backUp(): void {
    this.#backup = new Map([...backUp(this.#files)].filter(([path]) => !path.startsWith(fillerPrefix)))
  }

  /** Kills the process. The next one finds the files of the last backup. */
  restoreBackup(): Repair {
    this.#remains = this.#backup
    return this.kill()
  }

  /** Halts the process, as a laptop does whose lid is closed. */
  stop(): Repair {
    const child = this.#child
    child?.kill('SIGSTOP')
    return async () => child?.kill('SIGCONT')
  }

  /** Fills the disk. A daemon that cannot reserve its next steps must end, so the repair may start a new one. */
  fillDisk(): Repair {
    const filler = join(this.#files, `${fillerPrefix}${this.#fillers++}`)
    this.#obstacles += 1
    this.#hadFullDisk = true
    // Again and again, because the daemon frees a block whenever it replaces a file.
    const filling = setInterval(() => fill(filler, diskBytesOf(this.#context.task)), 200).unref()
    return async () => {
      clearInterval(filling)
      rmSync(filler, { force: true })
      this.#removeObstacle()
    }
  }

  #removeObstacle(): void {
    this.#obstacles -= 1
    this.#restart()
  }

  #restart(): void {
    if (this.#obstacles > 0 || this.#child !== undefined || this.isFinished) return
    if (this.#remains !== undefined) replaceState(this.#files, this.#remains)
    this.#remains = undefined
    const knowsSwarm = existsSync(join(this.#files, 'swarm.json'))
    this.start(knowsSwarm ? { kind: 'resume' } : { kind: 'join', address: this.#context.addressesFor(this) })
  }

  #takeStatus(status: DaemonStatus, cpuSeconds: number): void {
    const { invariants, attacker, task } = this.#context
    this.status = status
    this.totals.cpuSeconds = cpuSeconds
    this.totals.maxRssBytes = Math.max(this.totals.maxRssBytes, status.rssBytes)
    if (this.isHonest) invariants.blamed(this.name, status.faults, attacker())
    for (const { peer, lastHeardStep } of status.members)
      if (lastHeardStep < task.steps) this.lastHeard.set(peer, lastHeardStep)
  }
}

function fill(file: string, bytes: number): void {
  try {
    appendFileSync(file, Buffer.alloc(bytes))
  } catch {
    // The disk is full.
  }
}

function parseEvent(line: string): MemberEvent | undefined {
  try {
    return JSON.parse(line)
  } catch {
    return undefined
  }
}
