/** Daemons in the process of a test: real sockets and files, and a model of a few parameters. */
import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { TestContext } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import { runDaemon } from '../../../src/daemon/daemon.ts'
import type { SwarmOrigin } from '../../../src/daemon/membership/find-swarm.ts'
import type { DaemonOptions } from '../../../src/daemon/start/options.ts'
import type { Learner } from '../../../src/model/learner.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import type { DaemonStatus } from '../../../src/results/status/status.ts'
import type { SwarmInput } from '../../../src/settings/swarm-file/swarm-schema.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { createLog } from '../../../src/util/log.ts'
import { initSwarm, likeScript } from '../../harness/init-swarm.ts'

const dimension = 8
/** A gradient takes this long, so that a swarm does not use a whole processor while a test waits. */
const gradientMs = 60
/** After this time a wait fails and prints the logs. */
const hangMs = 180_000

/** One call of `runDaemon`. Its model moves from 0 towards 1. */
export class LocalPeer {
  readonly data: string
  /** For each gradient, its step and the first parameter of the model. */
  readonly gradients: { readonly step: number; readonly x: number }[] = []
  readonly ended: Promise<void>
  /** `done`, `stopped`, or the code of the error. Undefined while the peer runs. */
  outcome: string | undefined
  log = ''
  beforeGradient = async () => {}
  readonly #stop = new AbortController()
  #status: (() => DaemonStatus) | undefined

  constructor(options: DaemonOptions) {
    this.data = options.data
    const write = (line: string) => {
      this.log += `${line}\n`
    }
    this.ended = runDaemon({
      ...{ listen: ['/ip4/127.0.0.1/tcp/0'], learner: this.#learner(), rules: { threads: 1 } },
      log: createLog({ level: 'info', format: 'text', write }),
      onRunning: (status) => {
        this.#status = status
      },
      signal: this.#stop.signal,
      ...options,
    }).then(
      () => {
        this.outcome = 'done'
      },
      (error: Error) => {
        write(`${error.stack}`)
        this.outcome = isCodedError(error) ? error.code : error.message
      },
    )
  }

  get isStarting(): boolean {
    return this.#status === undefined && this.outcome === undefined
  }

  get status(): DaemonStatus {
    assert.ok(this.#status, this.log)
    return this.#status()
  }

  get id(): string {
    return this.status.peer
  }

  /** The origin of a peer that joins through this one. */
  get invitation(): SwarmOrigin {
    return { kind: 'join', address: this.status.addresses[0] ?? '' }
  }

  stop(): Promise<void> {
    this.#stop.abort(new Error('stopped'))
    return this.ended
  }

  #learner(): Learner {
    const center = new Float32Array(dimension).fill(1)
    // With noise, a step that is taken twice is an equivocation.
    const noise = { deviation: 0.001, seed: 1, member: processes++ }
    const learner = quadraticLearner({ center, noise, schedule: { kind: 'constant', rate: 0.5 } })
    return {
      ...learner,
      gradient: async (options) => {
        this.gradients.push({ step: options.step, x: (await learner.parameters())[0] ?? 0 })
        await this.beforeGradient()
        await setTimeout(gradientMs)
        return learner.gradient(options)
      },
    }
  }
}

let processes = 0

/** A swarm that trains until its test ends, unless the settings say otherwise. */
export class LocalSwarm {
  readonly directory: string
  /** All peers that were started, the founder first. */
  readonly peers: LocalPeer[] = []

  private constructor(directory: string) {
    this.directory = directory
  }

  static async create(t: TestContext): Promise<LocalSwarm> {
    const swarm = new LocalSwarm(await mkdtemp(join(tmpdir(), 'medoid-local-')))
    t.after(async () => {
      await Promise.all(swarm.peers.map((peer) => peer.stop()))
      await rm(swarm.directory, { recursive: true, force: true })
    })
    return swarm
  }

  /** Starts a founder and n - 1 joiners. `optionsOf` gets the position of each. */
  async gather(
    settings: SwarmInput & { readonly n: number },
    optionsOf: (i: number) => Partial<DaemonOptions> = () => ({}),
  ): Promise<LocalPeer[]> {
    const founder = await this.start(founding(settings), optionsOf(0))
    for (let i = 1; i < settings.n; i++) await this.start(founder.invitation, optionsOf(i))
    return [...this.peers]
  }

  async start(origin: SwarmOrigin, options: Partial<DaemonOptions> = {}): Promise<LocalPeer> {
    const peer = new LocalPeer({
      data: join(this.directory, `peer-${this.peers.length}`),
      origin,
      ...options,
    })
    this.peers.push(peer)
    await this.until(() => !peer.isStarting)
    return peer
  }

  resume({ data }: Pick<LocalPeer, 'data'>): Promise<LocalPeer> {
    return this.start({ kind: 'resume' }, { data })
  }

  async until(holds: () => unknown): Promise<void> {
    const since = performance.now()
    while (!holds()) {
      if (performance.now() - since > hangMs)
        assert.fail(
          `never true: ${holds}\n${this.peers.map(({ data, log }) => `${data}\n${log}`).join('\n')}`,
        )
      await setTimeout(25)
    }
  }

  /** Returns how `peer` has ended. */
  async outcomeOf(peer: LocalPeer): Promise<string | undefined> {
    await this.until(() => peer.outcome)
    return peer.outcome
  }

  /** Waits until all `peers` have the same roster, and each has combined a new vector of each of them. */
  async learnTogether(peers: readonly LocalPeer[]): Promise<void> {
    const after = Math.max(...peers.map(({ status }) => status.step)) + 1
    const ids = peers.map(({ id }) => id)
    await this.until(() => {
      for (const { outcome, log } of peers) assert.equal(outcome, undefined, log)
      const statuses = peers.map(({ status }) => status)
      const hasHeardAll = ({ members }: DaemonStatus) =>
        ids.every((id) => members.some(({ peer, lastHeardStep }) => peer === id && lastHeardStep > after))
      return new Set(statuses.map(({ roster }) => roster?.digest)).size === 1 && statuses.every(hasHeardAll)
    })
  }
}

/** The origin of a founder. Apart from `settings`, its swarm is that of `medoid init`. */
export function founding(settings: SwarmInput): SwarmOrigin {
  return { kind: 'found', swarm: initSwarm(likeScript(dimension), settings) }
}

export function assertNobodyBlamed(peers: readonly LocalPeer[]): void {
  assert.deepEqual(
    peers.flatMap(({ status }) => status.faults.map(({ code, peer }) => `${code} by ${peer}`)),
    [],
  )
}
