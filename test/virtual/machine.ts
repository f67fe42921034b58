/** A virtual machine with one state directory, on which one daemon after another runs. */
import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { type Attack, parseAttack } from '../../src/attack/parse-attack.ts'
import { members } from '../../src/cli/swarm/members.ts'
import { runDaemon } from '../../src/daemon/daemon.ts'
import type { SwarmOrigin } from '../../src/daemon/membership/find-swarm.ts'
import type { DaemonOptions } from '../../src/daemon/start/options.ts'
import type { VirtualClock } from '../../src/lab/simulator/virtual-clock.ts'
import type { Tag } from '../../src/messaging/mesh.ts'
import { type Learner, wrapLearner } from '../../src/model/learner.ts'
import type { DaemonStatus } from '../../src/results/status/status.ts'
import { isCodedError } from '../../src/util/coded-error.ts'
import { createLog } from '../../src/util/log.ts'
import { type Random, seededRandom } from '../../src/util/prng.ts'
import { exitCodeOf } from '../../src/util/terminal/exit-codes.ts'
import { VirtualDisk } from './disk.ts'
import type { IdleTime } from './idle-time.ts'
import { type Host, VirtualProcess } from './process.ts'

/** What a machine uses of its swarm. */
export interface Surroundings {
  readonly clock: VirtualClock
  readonly idleTime: IdleTime
  readonly random: Random
  /** Returns the learner of a new process. */
  readonly createLearner: () => Learner
  readonly note: (line: string) => void
  readonly observer: ModelObserver | undefined
}

/** Sees each model that a machine loads, and each from which it begins to train. */
export interface ModelObserver {
  onLoad(machine: Machine, model: Float32Array): void
  onTraining(machine: Machine, step: number, model: Float32Array): void
}

/** One process of the daemon. */
export class Life {
  readonly process: VirtualProcess
  readonly learner: Learner
  /** For each gradient: its step, the time at which it began, and the model. */
  readonly gradients: { readonly step: number; readonly atMs: number; readonly model: Float32Array }[] = []
  /** The messages of steps that the process has signed. */
  readonly signed: (Tag & { readonly payload: Uint8Array })[] = []
  /** `done`, `killed`, or the code of the error. Undefined while the process runs. */
  outcome: string | undefined
  log = ''
  readStatus: (() => DaemonStatus) | undefined

  constructor(process: VirtualProcess, learner: Learner) {
    this.process = process
    this.learner = learner
  }

  /** Whether the process can answer others. */
  get isActive(): boolean {
    return this.outcome === undefined && this.process.isAwake
  }

  end(outcome: string): void {
    this.outcome ??= outcome
    this.process.kill()
  }
}

export class Machine implements Host {
  readonly name: string
  readonly ip: string
  readonly id: string
  readonly disk: VirtualDisk
  readonly idleTime: IdleTime
  readonly lives: Life[] = []
  isPowered = true
  clockOffsetMs = 0
  /** A text is parsed as for `--attack`. */
  attack: Attack | string | undefined
  /** Whether the test itself changes this member's messages. */
  isHostile = false
  /** The virtual time of a gradient. */
  gradientMs = 80
  /** The number of records that the learner claims. */
  size = 100
  /** Returns further options for a new process, which has `learner`. */
  optionsFor: (learner: Learner) => Partial<DaemonOptions> = (learner) => ({ learner })
  readonly #swarm: Surroundings

  constructor(swarm: Surroundings, position: number, id: string) {
    this.#swarm = swarm
    this.name = `m${position}`
    this.ip = `127.0.1.${position + 1}`
    this.id = id
    this.idleTime = swarm.idleTime
    this.disk = new VirtualDisk(`/virtual/${this.name}`)
  }

  /** The latest process. */
  get life(): Life {
    return this.lives.at(-1) ?? assert.fail(`${this.name} was never started`)
  }

  get status(): DaemonStatus | undefined {
    return this.life.readStatus?.()
  }

  /** The step of the last message that the latest process has signed. */
  get step(): number {
    return this.life.signed.at(-1)?.step ?? 0
  }

  /** The origin of a peer that joins through this one. */
  get invitation(): SwarmOrigin {
    return { kind: 'join', address: `/ip4/${this.ip}/tcp/4001/p2p/${this.id}` }
  }

  /** Without `origin`, like `medoid up --data DIR`. */
  start(origin: SwarmOrigin = { kind: 'resume' }): void {
    const { clock, random, createLearner, note } = this.#swarm
    this.isPowered = true
    const life = new Life(
      new VirtualProcess(clock, this, seededRandom(random.below(2 ** 30))),
      createLearner(),
    )
    this.lives.push(life)
    const write = (line: string) => {
      life.log += `${line}\n`
      note(`${this.name} ${line}`)
    }
    write('starts')
    life.process.after(0, async () => {
      try {
        const kind = typeof this.attack === 'string' ? parseAttack(this.attack) : this.attack
        const { failure } = await runDaemon({
          ...{ origin, data: this.disk.directory, listen: [`/ip4/${this.ip}/tcp/4001`], outsideProof: true },
          admitAnyone: true,
          attack: kind && { kind, colluders: [] },
          ...this.optionsFor(this.#paced(life)),
          rules: { threads: 1, kernels: 'reference' },
          log: createLog({ level: 'debug', format: 'text', write }),
          onRunning: (readStatus) => Object.assign(life, { readStatus }),
        })
        life.end(failure?.code ?? 'done')
      } catch (error) {
        write(isCodedError(error) ? error.message : `${(error as Error).stack}`)
        life.end(isCodedError(error) ? error.code : `${error}`)
      }
    })
  }

  kill(): void {
    this.#swarm.note(`${this.name} ${this.isPowered ? 'is killed' : 'loses power'}`)
    this.life.end('killed')
  }

  /** Unlike after `kill`, other members are not told that their connections have ended. */
  cutPower(): void {
    this.isPowered = false
    this.kill()
    this.disk.cutPower(this.#swarm.random)
  }

  /** Runs `medoid members`. Returns the output, or the exit code and the error. */
  async members(...words: string[]): Promise<string> {
    const lines: string[] = []
    const flags = { data: this.disk.directory, json: false, outsideProof: true }
    await members(words, flags, (line) => lines.push(line)).catch((error: Error) =>
      lines.push(`exit ${exitCodeOf(error)}: ${error.message}`),
    )
    return lines.join('\n')
  }

  #paced({ learner, gradients }: Life): Learner {
    return wrapLearner(learner, {
      size: () => this.size,
      load: (model, options) => {
        this.#swarm.observer?.onLoad(this, model)
        return learner.load(model, options)
      },
      gradient: async (options) => {
        const model = await learner.parameters()
        this.#swarm.observer?.onTraining(this, options.step, model)
        gradients.push({ step: options.step, atMs: this.#swarm.clock.now(), model })
        await setTimeout(this.gradientMs)
        return learner.gradient(options)
      },
    })
  }
}
