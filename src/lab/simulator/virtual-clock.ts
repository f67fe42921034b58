/**
 * A clock of virtual time. It counts whole ticks, so that rounding never decides the order of events.
 *
 * Events run in the order of their ticks. Events of the same tick run in the order in which they were scheduled.
 *
 * Simulated members are async functions that await these events. After the events of a tick, the clock waits for one
 * turn of Node's event loop. In that turn, every woken member runs on and schedules its next events. Only then does
 * time move on. Nothing reads the machine's clock, so the same events give the same run.
 */
import type { Clock, Milliseconds } from '../../messaging/mesh.ts'
import { simError } from './errors.ts'

export interface ScheduledEvent {
  cancelled: boolean
}

/** A sequence of events, sorted by time. The whole sequence takes only one entry in the clock's event queue. */
export interface EventSeries {
  readonly length: number
  /** Returns the delay of event `i` in ticks, counted from when the series was scheduled. Delays must not decrease. */
  delayOf(i: number): number
  run(i: number): void
}

interface Entry extends ScheduledEvent {
  tick: number
  readonly number: number
  /**
   * Runs this entry at the tick `now`. An entry is a single event, or a whole `EventSeries` that runs piece by piece.
   * Returns the tick at which the entry must run again, or undefined if it is finished.
   */
  readonly run: (now: number) => number | undefined
}

interface Hold {
  readonly member: number
  readonly number: number
  readonly settled: Promise<unknown>
  readonly release: () => void
}

export interface ProcessState {
  hasEnded: boolean
}

export interface VirtualClockOptions {
  /** Times are rounded to 1/ticksPerMs ms. Fewer ticks mean fewer turns of the event loop. @default 1000 */
  readonly ticksPerMs?: number
}

export class VirtualClock {
  readonly #ticksPerMs: number
  #tick = 0
  #scheduled = 0
  #eventCount = 0
  readonly #agenda = new Heap<Entry>((a, b) => a.tick < b.tick || (a.tick === b.tick && a.number < b.number))
  #holds: Hold[] = []
  #atEnd: (() => void)[] = []

  constructor({ ticksPerMs = 1000 }: VirtualClockOptions = {}) {
    this.#ticksPerMs = ticksPerMs
  }

  now(): Milliseconds {
    return this.#tick / this.#ticksPerMs
  }

  ticksIn(ms: Milliseconds): number {
    return Math.max(0, Math.round(ms * this.#ticksPerMs))
  }

  get eventCount(): number {
    return this.#eventCount
  }

  after(ms: Milliseconds, run: () => void): ScheduledEvent {
    if (ms === Number.POSITIVE_INFINITY) return { cancelled: true }
    return this.#schedule(this.#tick + this.ticksIn(ms), () => {
      this.#eventCount += 1
      run()
      return undefined
    })
  }

  series(series: EventSeries): void {
    if (series.length === 0) return
    const start = this.#tick
    let i = 0
    this.#schedule(start + series.delayOf(0), (now) => {
      for (; i < series.length; i++) {
        const due = start + series.delayOf(i)
        if (due > now) return due
        this.#eventCount += 1
        series.run(i)
      }
      return undefined
    })
  }

  /** Calls `run` after all events at the current virtual time, but before the members woken by those events resume. */
  atEndOfInstant(run: () => void): void {
    this.#atEnd.push(run)
  }

  /**
   * Returns the clock for one member.
   *
   * A member awaits real work, such as computing a gradient, through this clock's method `hold`. The work takes
   * `workMs()` of virtual time, however long it really runs. If several members start equally long work at the same
   * tick, they continue in the order of the member list.
   *
   * @param workMs called once for each piece of work. @default 0
   */
  forMember(
    member: number,
    process: ProcessState = { hasEnded: false },
    workMs: () => Milliseconds = () => 0,
  ): Clock {
    const sleep: Clock['sleep'] = (ms, { signal } = {}) =>
      new Promise((resolve) => {
        if (signal?.aborted) return resolve()
        const wake = () => {
          signal?.removeEventListener('abort', wake)
          event.cancelled = true
          if (!process.hasEnded) resolve()
        }
        const event = this.after(ms, wake)
        signal?.addEventListener('abort', wake, { once: true })
      })
    return {
      now: () => this.now(),
      sleep,
      hold: async (work) => {
        const { promise, resolve } = Promise.withResolvers<void>()
        const release = () => {
          if (!process.hasEnded) resolve()
        }
        this.#holds.push({ member, number: this.#scheduled++, settled: work.then(ignore, ignore), release })
        await promise
        const ms = workMs()
        if (ms > 0) await sleep(ms)
        return work
      },
    }
  }

  /**
   * Lets virtual time pass until the promise `run` settles, and returns the result of `run`.
   *
   * @throws SIM_STALLED if no event is left, SIM_TOO_LONG after `maxEvents`
   */
  async until<T>(run: Promise<T>, { maxEvents = Number.POSITIVE_INFINITY } = {}): Promise<T> {
    let over = false
    const end = () => {
      over = true
    }
    run.then(end, end)
    const last = this.#eventCount + maxEvents
    await turn()
    while (!over) {
      if (this.#holds.length > 0) await this.#releaseHolds()
      else this.#nextInstant()
      if (this.#eventCount > last)
        throw simError({ code: 'SIM_TOO_LONG', atMs: this.now(), events: this.#eventCount })
      await turn()
    }
    return run
  }

  /** Waits for the real work that members hold after a run. Virtual time does not pass, so they stay suspended. */
  async finishWork(): Promise<void> {
    await turn()
    await Promise.all(this.#holds.map(({ settled }) => settled))
  }

  #nextInstant(): void {
    const agenda = this.#agenda
    while (agenda.peek()?.cancelled) agenda.pop()
    const first = agenda.peek()
    if (first === undefined) throw simError({ code: 'SIM_STALLED', atMs: this.now() })
    this.#tick = first.tick
    for (let entry = agenda.peek(); entry?.tick === this.#tick; entry = agenda.peek()) {
      agenda.pop()
      if (entry.cancelled) continue
      const next = entry.run(this.#tick)
      if (next === undefined) continue
      entry.tick = next
      agenda.push(entry)
    }
    const ending = this.#atEnd
    this.#atEnd = []
    for (const run of ending) run()
  }

  /**
   * Waits until the real work of all members is done, such as computing gradients (`Clock.hold`). Virtual time stands
   * still meanwhile.
   *
   * The members then continue in the order of the member list, not in the order in which their work ended. So the
   * machine's speed has no effect on the run.
   */
  async #releaseHolds(): Promise<void> {
    const holds = this.#holds
    this.#holds = []
    await Promise.all(holds.map(({ settled }) => settled))
    holds.sort((a, b) => a.member - b.member || a.number - b.number)
    for (const { release } of holds) release()
  }

  #schedule(tick: number, run: Entry['run']): Entry {
    const entry = { tick, number: this.#scheduled++, run, cancelled: false }
    this.#agenda.push(entry)
    return entry
  }
}

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}

function ignore(): void {}

export class Heap<T> {
  readonly #items: T[] = []
  readonly #before: (a: T, b: T) => boolean

  constructor(before: (a: T, b: T) => boolean) {
    this.#before = before
  }

  peek(): T | undefined {
    return this.#items[0]
  }

  push(item: T): void {
    const items = this.#items
    let i = items.push(item) - 1
    while (i > 0) {
      const parent = (i - 1) >> 1
      const above = items[parent] as T
      if (!this.#before(item, above)) break
      items[i] = above
      i = parent
    }
    items[i] = item
  }

  pop(): T | undefined {
    const items = this.#items
    const top = items[0]
    const last = items.pop()
    if (items.length === 0 || last === undefined) return top
    let i = 0
    for (;;) {
      const left = 2 * i + 1
      if (left >= items.length) break
      const right = left + 1
      const child = right < items.length && this.#before(items[right] as T, items[left] as T) ? right : left
      const below = items[child] as T
      if (!this.#before(below, last)) break
      items[i] = below
      i = child
    }
    items[i] = last
    return top
  }
}
