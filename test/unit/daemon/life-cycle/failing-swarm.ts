/**
 * A simulated swarm whose members crash between any two writes, lose power and renames, sleep, are cut off, restore old
 * copies, see their clocks jump, and are added, removed and replaced. Attackers send whatever may do harm. One seed
 * determines everything.
 *
 * The members run the daemon's state machines: `RecoveryRules`, `RosterHistory` and `RosterVotes`. Sockets, files and
 * the protocol are models. Admission is left out: every machine that runs receives and forwards changes.
 */
import type { Proposal } from '../../../../src/peer/membership/roster-change.ts'
import { hasMember } from '../../../../src/peer/membership/roster-history.ts'
import { accomplice, attack, farStep } from './attacker.ts'
import { Machine } from './machine.ts'
import { type Id, linkOf, type Omission, World } from './world.ts'

export interface Outcome extends Pick<World, 'violation' | 'counts'> {
  /** The time from the end of all failures until all honest members have learnt two more blocks together. */
  readonly settledMs: number | undefined
}

/** The time after which a swarm that stands still has failed. */
const patienceMs = 20_000

/** Runs one swarm through half a second to two seconds of failures, and then until it has recovered. */
export function runFailingSwarm(seed: number, omission?: Omission): Outcome {
  return new FailingSwarm(seed, omission).run()
}

class FailingSwarm extends World {
  readonly #machines: Machine[] = []
  readonly #proposals: Proposal[] = []
  #settledMs: number | undefined

  run(): Outcome {
    const { timers } = this
    const quietAt = 500 + 1500 * this.chance()
    for (const id of this.ids) {
      if (this.attackers.includes(id)) timers.after(1, () => attack(this, id, this.#machines))
      else this.#addMachine(id)
    }
    timers.after(150, () => this.#cause(quietAt))
    if (this.chance() < 0.5) timers.after(quietAt + 500, () => this.#cutPower())
    timers.after(quietAt + 900, () => this.#watchRecovery())
    while (this.#settledMs === undefined && this.violation === undefined && timers.tick());
    return { violation: this.violation, counts: this.counts, settledMs: this.#settledMs }
  }

  #addMachine(id: Id): Id {
    const machine = new Machine(this, id, () => this.#excuseRestoredCopies())
    this.#machines.push(machine)
    for (const proposal of this.#proposals) machine.request(proposal)
    this.timers.after(50 * this.chance(), () => this.#start(machine))
    return id
  }

  /** Causes a random failure, again and again until `quietAt`. Each failure ends within 800 ms. */
  #cause(quietAt: number): void {
    if (this.timers.now > quietAt) return
    this.timers.after(140 * this.chance(), () => this.#cause(quietAt))
    const machine = this.pick(this.#machines)
    const kind = this.chance()
    if (kind < 0.15) for (const one of this.#machines) one.copy ??= one.disk.files
    else if (kind < 0.4) this.#restart(machine)
    else if (kind < 0.48) this.#cutPower()
    else if (kind < 0.63) this.#sleep(machine)
    else if (kind < 0.82) this.#partition()
    else if (kind < 0.92) this.#jumpClock(machine)
    else this.#propose()
  }

  #start(machine: Machine): void {
    machine.start()
    for (const other of this.#machines) {
      other.connect(machine.id)
      machine.connect(other.id)
    }
    machine.participant?.look()
  }

  #crash(machine: Machine, isPowerCut: boolean): void {
    machine.crash(isPowerCut)
    for (const { participant } of this.#machines) participant?.disconnect(machine.id)
  }

  #restart(machine: Machine): void {
    this.#crash(machine, this.chance() < 0.5)
    this.timers.after(400 * this.chance(), () => {
      if (machine.copy !== undefined && this.#isRemembered(machine) && this.chance() < 0.5) {
        machine.disk.restore(machine.copy)
        machine.wasRestored = true
        this.counts.restoredCopies++
      }
      this.#start(machine)
    })
  }

  /** Whether more than f honest members have one of the last two messages of a stopped member; under LEARN, the last. */
  #isRemembered({ id, votes, lastPublished }: Machine): boolean {
    const remembers = ({ participant }: Machine) =>
      (participant?.shownStep(id) ?? 0) >= Math.max(1, lastPublished - (this.followsPace ? 0 : 1))
    return votes === undefined && this.#machines.filter(remembers).length > this.f
  }

  /** Nothing is promised for a restored copy if members forget its messages before it has reserved a new block. */
  #excuseRestoredCopies(): void {
    for (const machine of this.#machines)
      if (machine.wasRestored && machine.disk.synced.reserved.floor < machine.lastPublished)
        machine.forgottenUntil = machine.lastPublished
  }

  #cutPower(): void {
    for (const machine of this.#machines) {
      this.#crash(machine, true)
      this.timers.after(300 * this.chance(), () => this.#start(machine))
    }
  }

  #sleep(machine: Machine): void {
    machine.isAsleep = true
    this.timers.after(800 * this.chance(), () => {
      machine.isAsleep = false
      this.#start(machine)
    })
  }

  #partition(): void {
    const everybody = [...this.attackers, ...this.endpoints.keys()]
    const side = new Set(everybody.filter(() => this.chance() < 0.3))
    for (const { id, participant } of this.#machines)
      for (const other of everybody)
        if (side.has(id) !== side.has(other)) {
          this.cut.add(linkOf(id, other))
          participant?.disconnect(other)
        }
    this.timers.after(600 * this.chance(), () => {
      const links = new Set(this.cut)
      this.cut.clear()
      for (const machine of this.#machines)
        for (const { id } of this.#machines) if (links.has(linkOf(machine.id, id))) machine.connect(id)
    })
  }

  #jumpClock(machine: Machine): void {
    machine.clockOffset += this.pick([-500, 500, 3_600_000]) * this.chance()
    this.counts.clockJumps++
    machine.participant?.look()
  }

  /** All honest operators vote for a change, each at another time. The swarm keeps at least 3f + 1 members. */
  #propose(): void {
    const everybody = [...this.attackers, ...this.endpoints.keys()]
    const removals = this.#proposals.filter((proposal) => proposal.in === undefined).length
    const mayShrink = this.ids.length - removals > 3 * this.f + 1
    const kind = this.pick(['add', 'replace', mayShrink ? 'remove' : 'replace'])
    const proposal = {
      out: kind === 'add' ? undefined : this.pick(everybody),
      in: kind === 'remove' ? undefined : this.#addMachine(`p${everybody.length}`),
    }
    this.#proposals.push(proposal)
    for (const machine of this.#machines)
      this.timers.after(200 * this.chance(), () => machine.request(proposal))
  }

  /** All failures have ended. Now the honest members must learn together under one roster; attackers go on. */
  #watchRecovery(): void {
    const since = this.timers.now
    const stepOf = ({ participant }: Machine) => participant?.model.step ?? 0
    const goal = Math.max(...this.#machines.map(stepOf)) + 2 * this.blockSteps
    const watch = () => {
      const { current, changes } = this.historyOf(this.#machines.flatMap(({ changes }) => changes))
      this.counts.changes = changes.length
      const members = this.#machines.filter(({ id }) => hasMember(current, id))
      const steps = members.map(stepOf)
      const fail = (what: string) => this.fail(`${what}: ${members.map((one) => one.describe()).join('; ')}`)
      const hasOneRoster = new Set(members.map(({ participant }) => participant?.roster)).size === 1
      const isClose = Math.max(...steps) - Math.min(...steps) <= this.window + this.blockSteps
      const takePart = members.every(({ lastPublished }) => lastPublished > goal)
      if (hasMember(current, accomplice)) fail('attackers have changed the roster')
      else if (Math.max(...steps) >= farStep) fail('attackers have moved the step')
      else if (hasOneRoster && isClose && takePart && Math.min(...steps) > goal)
        this.#settledMs = this.timers.now - since
      else if (this.timers.now > since + patienceMs) fail('the swarm does not recover')
      else this.timers.after(50, watch)
    }
    watch()
  }
}
