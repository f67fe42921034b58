/** An honest process under one roster. It follows `RecoveryRules`, and learns in between. */
import { type RecoveryAction, RecoveryRules } from '../../../../src/daemon/recovery/recovery-rules.ts'
import { mergeReservations, stepToResumeAfter } from '../../../../src/daemon/state/reservation.ts'
import type { ChangedRoster } from '../../../../src/peer/membership/roster-history.ts'
import { toHex } from '../../../../src/util/digest.ts'
import type { Disk, Files } from './disk.ts'
import { deadlineMs, type Id, type MeshMessage, type Vector, type World } from './world.ts'

const saveEverySteps = 6

/** What a participant uses of its machine. */
export interface Surroundings {
  readonly id: Id
  readonly disk: Disk
  readonly isAwake: boolean
  /** How far the machine's clock is ahead of the true time. */
  readonly clockOffset: number
  /** The last step of which the machine published a message, in any process. */
  lastPublished: number
  /** The machine may repeat steps up to this one, because its disk and the other members have forgotten them. */
  readonly forgottenUntil: number
}

export class Participant {
  readonly rules: RecoveryRules
  /** The start of the roster's digest. */
  readonly roster: string
  model: Files['model']
  hasEnded = false
  readonly #world: World
  readonly #machine: Surroundings
  readonly #members: readonly Id[]
  readonly #quorum: number
  readonly #changes: number
  /** The value towards which this peer's data pull the model. */
  readonly #target: number
  readonly #greeted = new Set<Id>()
  readonly #received = new Map<string, Map<Id, Vector>>()
  /** The latest step of each member of which this peer holds a message. */
  readonly #shown = new Map<Id, number>()
  #isWriting = false
  #horizon = 0
  #alarmAt = 0
  // The exchange under way.
  #step = 0
  #exchange = 0
  #theta = 0
  #beganAt = 0
  #computedAt = 0
  #hasPublished = false

  constructor(
    world: World,
    machine: Surroundings,
    { members, f, digest, changes }: ChangedRoster,
    model: Files['model'],
  ) {
    this.#world = world
    this.#machine = machine
    this.#members = members.map(({ peer }) => peer)
    this.#quorum = members.length - f
    this.#target = Number(machine.id.slice(1)) / 10
    this.roster = toHex(digest).slice(0, 8)
    this.model = model
    this.#changes = world.omission === 'rosters' ? 0 : changes
    const { window, blockSteps } = world
    this.rules = new RecoveryRules(
      {
        ...{ self: machine.id, members: this.#members, quorum: this.#quorum, window, blockSteps },
        f: world.omission === 'join' ? f - 1 : f,
        ...{ deadlineMs, steps: Number.POSITIVE_INFINITY, readyTimeoutMs: 4 * deadlineMs },
        ...(world.followsPace && { entersInAnyStep: true, areStepsLong: () => world.chance() < 0.7 }),
      },
      { floor: stepToResumeAfter(machine.disk.files.reserved, changes, model.step), modelStep: model.step },
    )
    if (world.omission === 'leave') this.rules.setRoundMs(Number.MAX_SAFE_INTEGER)
    this.#follow(this.rules.start())
    this.#sendToAll({ is: 'again', roster: this.roster })
  }

  shownStep(peer: Id): number {
    return this.#shown.get(peer) ?? 0
  }

  connect(peer: Id): void {
    this.#hello(peer)
    this.#sendAgain(peer)
  }

  disconnect(peer: Id): void {
    this.#greeted.delete(peer)
  }

  receive(sender: Id, message: MeshMessage): void {
    if (message.roster !== this.roster || !this.#members.includes(sender)) return
    if (message.is === 'again') this.#sendAgain(sender)
    else if (message.is === 'vector') this.#take(message)
    else {
      if (!this.#greeted.has(sender) && this.#world.omission !== 'answer') this.#hello(sender)
      this.#greeted.add(sender)
      this.rules.heardHello(sender, message.from, message.shown)
      this.look()
    }
  }

  #take(vector: Vector): void {
    const { origin, step, exchange } = vector
    const { window, attackers, cut } = this.#world
    this.rules.heardStep(origin, step)
    this.#shown.set(origin, Math.max(step, this.shownStep(origin)))
    if (Math.abs(step - this.#horizon) <= window) {
      const vectors = this.#vectorsOf(step, exchange)
      if (vectors.has(origin)) return
      vectors.set(origin, vector)
      // Members forward what its origin may not have sent to everybody.
      if (attackers.includes(origin) || cut.size > 0) this.#sendToAll(vector)
    }
    this.look()
  }

  #hello(peer: Id): void {
    const shown = this.#world.omission === 'shown' ? 0 : this.shownStep(peer)
    this.#world.send(this.#machine.id, peer, {
      is: 'hello',
      roster: this.roster,
      from: this.rules.from,
      shown,
    })
  }

  #sendAgain(peer: Id): void {
    for (const vectors of this.#received.values())
      for (const vector of vectors.values()) this.#world.send(this.#machine.id, peer, vector)
  }

  #sendToAll(message: MeshMessage): void {
    for (const peer of this.#members) this.#world.send(this.#machine.id, peer, message)
  }

  get #now(): number {
    return this.#world.timers.now + this.#machine.clockOffset
  }

  #vectorsOf(step: number, exchange: number): Map<Id, Vector> {
    const key = `${step}/${exchange}`
    const vectors = this.#received.get(key) ?? new Map<Id, Vector>()
    this.#received.set(key, vectors)
    return vectors
  }

  #moveWindow(step: number): void {
    if (step <= this.#horizon) return
    const isJump = step > this.#horizon + 1
    this.#horizon = step
    for (const key of this.#received.keys())
      if (Number.parseInt(key, 10) < step - this.#world.window) this.#received.delete(key)
    if (isJump) this.#sendToAll({ is: 'again', roster: this.roster })
  }

  /** Does everything that is due. */
  look(): void {
    while (!this.hasEnded && this.#machine.isAwake && this.#world.violation === undefined) {
      this.rules.setPresent(this.#greeted)
      const decision = this.rules.decide(this.#now, this.#latestModels())
      if (decision.is !== 'pause') {
        this.#follow(decision)
        continue
      }
      if (decision.until !== undefined) this.#wakeAt(decision.until)
      if (this.rules.mode !== 'LEARN' || !this.#learn()) return
    }
  }

  #follow(decision: RecoveryAction): void {
    switch (decision.is) {
      case 'wait':
        for (const peer of this.#members) this.#hello(peer)
        return
      case 'adopt':
        this.#world.counts.adoptions++
        this.model = { step: decision.step, theta: this.#combine(decision.step, this.#world.exchanges - 1) }
        this.#complete()
        return
      case 'learn':
        this.#theta = this.model.theta
        this.#beginExchange(decision.step, 0)
        return
      case 'pause':
        return
      default:
        decision satisfies never
    }
  }

  #latestModels(): number {
    if (this.rules.mode === 'LEARN') return 0
    this.#moveWindow(this.rules.reached)
    const { omission, f, exchanges } = this.#world
    const needed = omission === 'quorum' ? f + 1 : this.#quorum
    let latest = 0
    for (const [key, vectors] of this.#received) {
      const [step = 0, exchange] = key.split('/').map(Number)
      if (exchange === exchanges - 1 && vectors.size >= needed) latest = Math.max(latest, step)
    }
    return latest
  }

  #beginExchange(step: number, exchange: number): void {
    this.#step = step
    this.#exchange = exchange
    this.#beganAt = this.#now
    this.#computedAt = this.#now + 5 + 15 * this.#world.chance()
    this.#hasPublished = false
    this.rules.setAwaitingVectors(false)
    this.#moveWindow(step)
  }

  /** Goes on with the exchange under way. Returns whether the rules must be asked again. */
  #learn(): boolean {
    const { exchanges } = this.#world
    const now = this.#now
    if (now < this.#computedAt) return this.#wakeAt(this.#computedAt)
    if (this.#isWriting) return false
    if (!this.#hasPublished) {
      const floor = this.rules.reserve(this.#step)
      if (floor !== undefined) {
        this.#save(floor)
        if (this.#world.omission !== 'sync') return false
      }
      this.#publish()
      this.rules.setAwaitingVectors(true)
      return true
    }
    const vectors = this.#vectorsOf(this.#step, this.#exchange)
    if (vectors.size < this.#quorum) return false
    const isAwaited = (peer: Id) =>
      this.#greeted.has(peer) && this.rules.isAwaited(peer) && !vectors.has(peer)
    if (now < this.#beganAt + deadlineMs && this.#members.some(isAwaited))
      return this.#wakeAt(this.#beganAt + deadlineMs)
    this.#theta = this.#combine(this.#step, this.#exchange)
    if (this.#exchange + 1 < exchanges) this.#beginExchange(this.#step, this.#exchange + 1)
    else {
      this.model = { step: this.#step, theta: this.#theta }
      this.#complete()
      this.#beginExchange(this.#step + 1, 0)
    }
    return true
  }

  #complete(): void {
    this.rules.completed(this.model.step)
    if (this.model.step % saveEverySteps === 0) this.#machine.disk.write({ model: this.model })
  }

  #save(floor: number): void {
    this.#isWriting = true
    const { disk } = this.#machine
    const reserved = mergeReservations(disk.files.reserved, { floor, changes: this.#changes })
    disk.write(this.#world.omission === 'reservation' ? {} : { reserved }, () => {
      this.#isWriting = false
      this.look()
    })
  }

  #publish(): void {
    const { published, omission } = this.#world
    if (!this.rules.mayPublish(this.#step)) this.#world.fail(`${this.#machine.id} must be silent`)
    const value = this.#theta + 0.3 * (this.#target - this.#theta) + 0.01 * this.#world.chance()
    const vector: Vector = {
      is: 'vector',
      roster: this.roster,
      origin: this.#machine.id,
      step: this.#step,
      exchange: this.#exchange,
      value,
    }
    const key = `${this.roster}/${this.#step}/${this.#exchange}`
    const values = published.get(key) ?? new Map<Id, number>()
    published.set(key, values)
    const isRepeated = values.has(this.#machine.id)
    if (isRepeated && this.#step > this.#machine.forgottenUntil)
      this.#world.fail(`${this.#machine.id} published two messages under ${key}`)
    if (omission === undefined && this.#step > this.#machine.disk.synced.reserved.floor)
      this.#world.fail(`${this.#machine.id} published ${key}, which is not reserved on disk`)
    values.set(isRepeated ? `${values.size}` : this.#machine.id, value)
    this.#hasPublished = true
    this.#machine.lastPublished = Math.max(this.#machine.lastPublished, this.#step)
    this.rules.published(this.#step)
    this.#vectorsOf(this.#step, this.#exchange).set(this.#machine.id, vector)
    this.#sendToAll(vector)
  }

  /** The trimmed mean of the received values. It must lie between values that honest members published. */
  #combine(step: number, exchange: number): number {
    const values = [...this.#vectorsOf(step, exchange).values()]
      .map(({ value }) => value)
      .sort((a, b) => a - b)
    const trim = Math.min(this.#world.f, (values.length - 1) >> 1)
    const kept = values.slice(trim, values.length - trim)
    const mean = kept.reduce((sum, value) => sum + value, 0) / kept.length
    const honest = [...(this.#world.published.get(`${this.roster}/${step}/${exchange}`)?.values() ?? [])]
    if (mean < Math.min(...honest) - 1e-9 || mean > Math.max(...honest) + 1e-9)
      this.#world.fail(`${this.#machine.id} left the honest range in step ${step}`)
    return mean
  }

  /** Returns false, for callers that wait until the machine's clock shows `ownTime`. */
  #wakeAt(ownTime: number): false {
    const time = ownTime - this.#machine.clockOffset
    const { timers } = this.#world
    if (this.#alarmAt > timers.now && this.#alarmAt <= time) return false
    this.#alarmAt = time
    timers.after(time - timers.now + 0.01, () => this.look())
    return false
  }
}
