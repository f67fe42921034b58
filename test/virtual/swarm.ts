/**
 * Whole daemons in virtual time: `runDaemon` with libp2p and all its code, on simulated clocks, sockets and disks. One
 * seed determines everything. test/scenarios/life-cycle/daemon-life-cycle.ts says what is real.
 */
import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { generateKeyPairFromSeed, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import type { SwarmOrigin } from '../../src/daemon/membership/find-swarm.ts'
import { VirtualClock } from '../../src/lab/simulator/virtual-clock.ts'
import { formatTag } from '../../src/messaging/tag.ts'
import type { Learner } from '../../src/model/learner.ts'
import { quadraticLearner } from '../../src/model/quadratic-learner.ts'
import { memberCount } from '../../src/peer/membership/roster.ts'
import { type Publication, Publisher } from '../../src/peer/messages/publications.ts'
import type { SwarmInput } from '../../src/settings/swarm-file/swarm-schema.ts'
import { toHex } from '../../src/util/digest.ts'
import { type Random, seededRandom } from '../../src/util/prng.ts'
import { loadBytes } from '../../src/util/stored-data.ts'
import { initSwarm, likeScript } from '../harness/init-swarm.ts'
import type { VirtualDisk } from './disk.ts'
import { IdleTime } from './idle-time.ts'
import { Machine, type ModelObserver } from './machine.ts'
import { VirtualNetwork } from './network.ts'
import { currentProcess, VirtualProcess } from './process.ts'
import { installSystem, type SystemOptions } from './system.ts'

export const deadlineMs = 2_000
/** For tests that count deadlines. Those of `medoid init` adapt. */
export const fixedDeadline = { synchrony: { deadlineMs } } satisfies SwarmInput
export const underLearn = { ...fixedDeadline, agreement: { protocol: 'learn' } } satisfies SwarmInput

export const dimension = 8
/** The virtual time after which a wait fails. */
export const patienceMs = 180_000

/** Plays a scenario. Rejects if an honest member equivocates, or blames an honest member. */
export async function simulateDaemons(
  seed: number,
  scenario: (swarm: VirtualSwarm) => Promise<void>,
  options: SystemOptions = {},
): Promise<void> {
  const swarm = new VirtualSwarm(seed)
  const uninstall = installSystem(swarm, options)
  const { publish, publishAnswer } = Publisher.prototype
  const recording = (sign: typeof publish): typeof publish =>
    async function (this: Publisher, tag, payload) {
      const publication = await sign.call(this, tag, payload)
      swarm.recordSignature(publication, loadBytes(payload))
      return publication
    }
  Object.assign(Publisher.prototype, { publish: recording(publish), publishAnswer: recording(publishAnswer) })
  const operator = new VirtualProcess(
    swarm.clock,
    { ip: '', isPowered: true, clockOffsetMs: 0 },
    swarm.random,
  )
  try {
    await swarm.clock.until(new Promise((resolve) => operator.enter(() => resolve(scenario(swarm)))))
    swarm.assertNoMisconduct()
  } finally {
    Object.assign(Publisher.prototype, { publish, publishAnswer })
    uninstall()
  }
}

/** The origin of a founder. Apart from `settings`, its swarm is that of `medoid init`, and trains until the scenario ends. */
export function founding(settings: SwarmInput): Extract<SwarmOrigin, { kind: 'found' }> {
  return { kind: 'found', swarm: initSwarm(likeScript(dimension), settings) }
}

export class VirtualSwarm {
  readonly clock = new VirtualClock()
  readonly idleTime = new IdleTime(this.clock)
  readonly network = new VirtualNetwork()
  readonly disks: VirtualDisk[] = []
  readonly machines: Machine[] = []
  readonly random: Random
  /** With noise, a step that is taken twice is an equivocation. */
  noise = 0.001
  observer: ModelObserver | undefined
  /** Each entry fails the scenario. */
  readonly violations: string[] = []
  readonly #digests = new Map<string, string>()

  constructor(seed: number) {
    this.random = seededRandom(seed, 'virtual swarm')
  }

  /** By default the model moves from 0 towards 1, by a tenth of the distance in each step. */
  createLearner = (): Learner =>
    quadraticLearner({
      center: new Float32Array(dimension).fill(1),
      noise: { deviation: this.noise, seed: this.random.below(2 ** 30), member: 0 },
      schedule: { kind: 'constant', rate: 0.1 },
    })

  /** Prints a line of the common log, if the environment has `LOG=1`. */
  readonly note = (line: string): void => {
    this.idleTime.stayAwake()
    if (!process.env.LOG) return
    const named = this.machines.reduce((text, { id, name }) => text.replaceAll(id, name), line)
    console.log(`${(this.clock.now() / 1000).toFixed(3)} ${named}`)
  }

  get honest(): Machine[] {
    return this.machines.filter(({ attack, isHostile }) => attack === undefined && !isHostile)
  }

  at(position: number): Machine {
    return this.machines.at(position) ?? assert.fail(`there is no machine ${position}`)
  }

  /** Adds a machine that has only a key. */
  async add(): Promise<Machine> {
    const seed = Uint8Array.from({ length: 32 }, () => this.random.below(256))
    const key = await generateKeyPairFromSeed('Ed25519', seed)
    const machine = new Machine(this, this.machines.length, peerIdFromPrivateKey(key).toString())
    machine.disk.restore([['identity.key', Buffer.from(privateKeyToProtobuf(key))]])
    this.machines.push(machine)
    this.disks.push(machine.disk)
    this.network.hosts.set(machine.ip, machine)
    return machine
  }

  /** Starts all members, one after another, so the servers come first. The last member runs `attack`. */
  async gather(settings: SwarmInput = {}, attack?: string): Promise<Machine[]> {
    const origin = founding(settings)
    const count = memberCount(origin.swarm.roles)
    for (let i = 0; i < count; i++) {
      const machine = await this.add()
      if (i === count - 1) machine.attack = attack
      machine.start(i === 0 ? origin : this.at(0).invitation)
      await setTimeout(100)
    }
    return [...this.machines]
  }

  /** Cuts `side` off from all other machines. Returns the function that ends the partition. */
  partition(side: readonly Machine[]): () => void {
    const hosts = new Set(side)
    const names = side.map(({ name }) => name)
    this.note(`${names} cut off`)
    this.network.partitions.add(hosts)
    return () => {
      this.note(`${names} reachable again`)
      this.network.partitions.delete(hosts)
    }
  }

  /** Waits until `holds` is true. Fails after `limitMs` of virtual time. */
  async until(holds: () => unknown, limitMs = patienceMs): Promise<void> {
    for (const since = this.clock.now(); !holds(); await setTimeout(20)) {
      assert.ok(this.violations.length === 0, this.violations.join('; '))
      if (this.clock.now() - since <= limitMs) continue
      const states = this.machines.map(
        ({ name, life, status }) => `${name} after step ${status?.step}: ${life.outcome ?? status?.doing}`,
      )
      assert.fail(`not within ${limitMs} ms: ${holds}\n${states.join('\n')}`)
    }
  }

  /** Waits until all `machines` have signed messages of a step that nobody has begun yet. */
  async learnTogether(machines: readonly Machine[], limitMs?: number): Promise<void> {
    const after = Math.max(...machines.map(({ step }) => step))
    await this.until(() => machines.every(({ step }) => step > after), limitMs)
  }

  /** Waits until all `machines` have ended without an error, and with a model file. */
  async finish(machines: readonly Machine[] = this.honest, limitMs?: number): Promise<void> {
    await this.until(() => machines.every(({ life }) => life.outcome !== undefined), limitMs)
    for (const { name, life, disk } of machines) {
      assert.equal(life.outcome, 'done', `${name} has ended with ${life.outcome}`)
      assert.ok(disk.backUp().has('model.safetensors'), `${name} has no model`)
    }
  }

  /** Members notice equivocation only within their window of steps. This record covers the whole run. */
  recordSignature({ envelope: { from, tag, digest, rosterDigest } }: Publication, payload: Uint8Array): void {
    this.idleTime.stayAwake()
    const machine = currentProcess()?.host
    // An offered position is the latest one, whatever its tag.
    if (!(machine instanceof Machine) || tag.kind === 'position') return
    const key = `${from} ${toHex(rosterDigest)} ${formatTag(tag)}`
    const before = this.#digests.get(key)
    this.#digests.set(key, toHex(digest))
    if (before === undefined) machine.life.signed.push({ ...tag, payload: payload.slice() })
    else if (before !== toHex(digest) && this.honest.includes(machine))
      this.violations.push(`equivocation: ${machine.name} signed two messages under ${formatTag(tag)}`)
  }

  assertNoMisconduct(): void {
    const blames = this.honest.flatMap(({ name, lives }) =>
      lives
        .flatMap((life) => life.readStatus?.().faults ?? [])
        .filter(({ peer }) => this.honest.some(({ id }) => id === peer))
        .map(({ code }) => `${name} blames an honest member for ${code}`),
    )
    const all = [...this.violations, ...blames]
    assert.ok(all.length === 0, all.join('; '))
  }
}
