/** One run under chaos: gather the members, warm up, inject the faults, and let the swarm finish in calm. */
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Repair } from '../hosts/link-faults.ts'
import { disturbsLinks, type Fault, faultKinds } from './faults.ts'
import { Member, type MemberContext } from './member.ts'
import { calmSteps } from './task.ts'

/** Steps before the first fault. */
export const warmUpSteps = 2

/** A swarm without faults counts as stuck if it does not reach its next goal in this time. It normally needs seconds. */
const stuckMs = 300_000

/** In the calm, a step waits this long for members that have not taken the one before. They may need it to return. */
const returnMs = 5_000

/** The course of the disturbed part of a run. */
export interface Timing {
  readonly ticks: number
  readonly tickMs: number
  /** Whether a tick also waits for its step, so that faults last for steps. Ticks go on slowly in a stalled swarm. */
  readonly followsSteps: boolean
  /** The number of members that are lost and replaced, at equal intervals. */
  readonly replaced: number
}

/** Drives the members. Its methods reject at the first violation. */
export class ChaosRun {
  /** The current members. */
  readonly members: Member[] = []
  readonly #context: MemberContext
  #allowedStep = 0
  #replacements = Promise.resolve()
  #isDisturbed = false

  constructor(context: Omit<MemberContext, 'attacker' | 'addressesFor'>) {
    this.#context = {
      ...context,
      attacker: () => this.members.find(({ isHonest }) => !isHonest)?.status?.peer,
      addressesFor: (member) =>
        this.members
          .flatMap((other) => (other === member ? [] : (other.status?.addresses[0] ?? [])))
          .join(','),
    }
  }

  get honest(): Member[] {
    return this.members.filter(({ isHonest }) => isHonest)
  }

  /** The last step that any honest member has completed. */
  get step(): number {
    return Math.max(...this.honest.map(({ status }) => status?.step ?? 0))
  }

  /** Starts the members, and waits until all of them learn. */
  async gather(): Promise<void> {
    for (let i = 0; i < this.#context.task.n; i++) this.members.push(await Member.create(this.#context, i))
    const [founder, ...joiners] = this.members
    founder?.start()
    await this.#until('the founder listens', () => founder?.status !== undefined)
    for (const joiner of joiners) joiner.start({ kind: 'join', address: founder?.status?.addresses[0] ?? '' })
    this.#allow(warmUpSteps)
    await this.#until('all members learn', () => this.members.every(({ status }) => Number(status?.step) > 0))
  }

  /** Injects and repairs `faults`, and allows one more step in each of the `ticks`. */
  async disturb(faults: readonly Fault[], { ticks, tickMs, replaced, followsSteps }: Timing): Promise<void> {
    const actions = Array.from({ length: ticks }, (_, i) => ({
      at: i + 1,
      act: async () => this.#allow(warmUpSteps + i + 1),
    }))
    for (const fault of faults) {
      const { kind, victims, from, until, strength } = fault
      const chosen = () => this.members.filter((_, i) => victims.includes(i))
      let reconnections: (() => void)[] = []
      let repairs: Repair[] = []
      const inject = async () => {
        this.#note(`${kind} of ${victims} begins`)
        if (disturbsLinks(fault))
          reconnections = chosen().map(({ name }) => this.#context.invariants.heldModels.disturbs(name))
        repairs = await Promise.all(faultKinds[kind].inject(chosen(), this.members, strength))
      }
      const repair = async () => {
        await Promise.all(repairs.map((repair) => repair()))
        for (const reconnect of reconnections) reconnect()
        this.#note(`${kind} of ${victims} ends`)
      }
      const backUp = async () => {
        for (const member of chosen()) member.backUp()
      }
      if (kind === 'old backup') actions.push({ at: from * (1 - strength), act: backUp })
      actions.push({ at: from, act: inject }, { at: until, act: repair })
    }
    for (let i = 0; i < replaced; i++) {
      const act = async () => {
        this.#replacements = this.#replacements
          .then(() => this.#replace(i))
          .catch((error) => void this.#context.invariants.violations.add(error.message))
      }
      actions.push({ at: (ticks * (i + 1)) / (replaced + 1), act })
    }
    this.#isDisturbed = true
    const startedAt = performance.now()
    for (const { at, act } of actions.sort((a, b) => a.at - b.at)) {
      await sleep(Math.max(0, startedAt + at * tickMs - performance.now()))
      const patientUntil = performance.now() + (followsSteps ? returnMs : 0)
      await this.#until('the next tick', () => this.step >= at - 1 || performance.now() >= patientUntil)
      this.#stopIfViolated()
      await act()
    }
    this.#isDisturbed = false
    await this.#replacements
  }

  /** Kills a member for good. The others vote for a newcomer, while the faults go on. */
  async #replace(position: number): Promise<void> {
    const old = this.members[position]
    old?.kill()
    this.#note(`member ${position} is gone`)
    const newcomer = await Member.create(this.#context, this.#context.task.n + position)
    newcomer.start({ kind: 'join', address: this.honest.at(-1)?.status?.addresses[0] ?? '' })
    await this.#until('the newcomer has reached a member', () => newcomer.status !== undefined)
    const change = { out: old?.status?.peer ?? '', in: newcomer.status?.peer ?? '' }
    const voting = setInterval(() => {
      for (const member of this.honest) member.send({ is: 'vote', change })
    }, 3000).unref()
    await this.#until('the newcomer is admitted', () => newcomer.status?.phase !== 'admission')
    clearInterval(voting)
    this.members[position] = newcomer
    newcomer.allow(this.#allowedStep)
    this.#note(`member ${position} is replaced`)
  }

  /** Takes the remaining steps at the pace of the slowest member, so that a busy machine loses nobody. */
  async finish(): Promise<void> {
    const { task, invariants } = this.#context
    const { honest } = this
    await this.#until('all honest members are connected again', () => this.#areConnected())
    this.#note('all are connected')
    for (let { step } = this; step < this.#allowedStep && !this.#isHeldBack(); { step } = this)
      await this.#until(`step ${step + 1} ends`, () => this.step > step || this.#isHeldBack())
    while (this.#allowedStep < task.steps) {
      const patientUntil = performance.now() + returnMs
      await this.#until(`step ${this.#allowedStep} ends`, () => {
        if (honest.every(({ status }) => Number(status?.step) >= this.#allowedStep)) return true
        return performance.now() > patientUntil && (this.step >= this.#allowedStep || this.#isHeldBack())
      })
      this.#allow(this.#allowedStep + 1)
    }
    await this.#until('all honest members finish', () => honest.every(({ isFinished }) => isFinished))
    for (const member of honest) {
      const steps = honest.map(
        ({ name, status }) => [name, member.lastHeard.get(status?.peer ?? '') ?? 0] as const,
      )
      invariants.heard(member.name, new Map(steps), task.steps - calmSteps)
    }
  }

  /** Whether a member has skipped to a step that is not allowed yet. */
  #isHeldBack(): boolean {
    return this.honest.some(({ heldAtStep }) => heldAtStep > this.#allowedStep)
  }

  #areConnected(): boolean {
    const attacker = this.#context.attacker()
    return this.honest.every(
      ({ liveStatus: status }) =>
        (status?.phase === 'ready' || status?.phase === 'learning') &&
        status.members.every(({ peer, connected }) => connected || peer === attacker),
    )
  }

  #allow(step: number): void {
    this.#allowedStep = step
    for (const member of this.members) member.allow(step)
  }

  async #until(goal: string, holds: () => boolean): Promise<void> {
    // Counts pauses instead of reading a clock, so the limit grows on a machine that is too busy to run this process.
    for (let waitedMs = 0; !holds(); waitedMs += this.#isDisturbed ? 0 : 50) {
      this.#stopIfViolated()
      if (waitedMs > stuckMs) throw new Error(`the swarm is stuck before this goal: ${goal}`)
      await sleep(50)
    }
  }

  #stopIfViolated(): void {
    const [violation] = this.#context.invariants.violations
    if (violation !== undefined) throw new Error(violation)
  }

  #note(event: string): void {
    const steps = this.members.map(({ liveStatus }) => liveStatus?.step ?? '-').join(' ')
    const line = `${new Date().toISOString().slice(11, 19)} ${event}; steps ${steps} of ${this.#allowedStep}\n`
    appendFileSync(join(this.#context.directory, 'faults.log'), line)
  }
}
