/** A process in virtual time. Everything that can wake it is an event: a timer, a packet, or the end of a disk operation. */
import { AsyncLocalStorage } from 'node:async_hooks'
import type { ScheduledEvent, VirtualClock } from '../../src/lab/simulator/virtual-clock.ts'
import type { Random } from '../../src/util/prng.ts'
import type { IdleTime } from './idle-time.ts'

const running = new AsyncLocalStorage<VirtualProcess>()

/** The process whose code runs now. Undefined outside the simulation. */
export const currentProcess = (): VirtualProcess | undefined => running.getStore()

/** What the processes of one machine share. */
export interface Host {
  readonly ip: string
  isPowered: boolean
  /** The error of the calendar clock. The monotonic clock jumps only while a process sleeps. */
  clockOffsetMs: number
  readonly idleTime?: IdleTime
}

export class VirtualProcess {
  readonly clock: VirtualClock
  readonly host: Host
  readonly random: Random
  readonly startedAt: number
  /** What the operating system releases when the process ends. */
  readonly resources = new Set<() => void>()
  hasEnded = false
  /** The events that came during sleep. Undefined while the process is awake. */
  #missed: (() => void)[] | undefined

  constructor(clock: VirtualClock, host: Host, random: Random) {
    this.clock = clock
    this.host = host
    this.random = random
    this.startedAt = clock.now()
  }

  /** Calls `run` as code of this process after `ms`, or when the process wakes up. */
  after(ms: number, run: () => void): ScheduledEvent {
    const event = this.clock.after(ms, () => this.enter(() => event.cancelled || run()))
    return event
  }

  /** Like `after`, without delay. */
  enter(run: () => unknown): void {
    if (this.hasEnded) return
    if (this.#missed === undefined) running.run(this, run)
    else this.#missed.push(run)
  }

  /** Like SIGSTOP. */
  get isAwake(): boolean {
    return this.#missed === undefined
  }

  sleep(): void {
    this.#missed ??= []
  }

  wake(): void {
    this.clock.after(0, () => {
      const missed = this.#missed ?? []
      this.#missed = undefined
      for (const run of missed) this.enter(run)
    })
  }

  /** Like SIGKILL: no further event reaches the process. */
  kill(): void {
    this.hasEnded = true
    for (const release of this.resources) release()
    this.resources.clear()
  }
}

/** The result of `setTimeout`, `setInterval` and `setImmediate`. */
export class VirtualTimer {
  readonly #start: () => ScheduledEvent
  #event: ScheduledEvent

  constructor(process: VirtualProcess, ms: number, run: () => void, isRepeated = false) {
    const schedule = (delayMs: number) =>
      process.after(delayMs, () => {
        if (isRepeated) this.refresh()
        run()
      })
    this.#start = () => process.host.idleTime?.start(ms, schedule) ?? schedule(ms)
    this.#event = this.#start()
  }

  refresh(): this {
    this.close()
    this.#event = this.#start()
    return this
  }

  close(): void {
    this.#event.cancelled = true
  }

  ref(): this {
    return this
  }

  unref(): this {
    return this
  }
}

/** An error like those of system calls. */
export function systemError(code: string, subject: string): Error {
  return Object.assign(new Error(`${code}: ${subject}`), { code })
}
