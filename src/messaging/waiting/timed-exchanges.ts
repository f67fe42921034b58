/**
 * Lets LEARN with a timetable wait by the rules of round-wait.ts. Each step is a training, and then a series of
 * exchanges among all members. One `RoundWait` decides all exchanges of a step.
 *
 * A vector of the step's first exchange shows that its sender has trained. Any later vector shows that it has closed.
 *
 * No exchange ends without a quorum of valid vectors. With one, it ends when no member is awaited (member-table.ts), or:
 * - the first exchange: L + `firstLagMs` after all honest members have begun to train, or delta after f + 1 have closed;
 * - the k-th exchange after it: X + k Y after n - f members have closed.
 */

import { abortable, withChildSignal } from '../../util/signal.ts'
import type { ExchangeOptions, ExchangeResult } from '../exchange.ts'
import { askDirectly, gatherValues } from '../gather-values.ts'
import type { Delivery, Mesh, Milliseconds, PeerId, Step, Tag, TagPattern } from '../mesh.ts'
import { quorumsOf } from '../quorums.ts'
import type { Standing } from '../standing.ts'
import { Alarm } from './alarm.ts'
import type { RoundWaiting } from './interfaces.ts'
import { MemberTable, never } from './member-table.ts'
import { RoundPace } from './round-pace.ts'
import { type RoundRules, RoundWait, type Stage, type Wait } from './round-wait.ts'
import { firstLagMs, probationMs, type WaitTimes } from './wait-times.ts'

export interface TimedExchangesOptions {
  readonly waiting: RoundWaiting
  readonly times: WaitTimes
  readonly f: number
  /** The number of vectors that an exchange needs. */
  readonly quorum: number
  /** @default every vector counts */
  readonly standingOf?: (peer: PeerId, tag: Tag) => Standing
  readonly signal: AbortSignal
}

interface StepState {
  readonly step: Step
  readonly wait: RoundWait
  readonly since: Milliseconds
  /** Whether the previous step had only one exchange, so that it started no timetable. */
  readonly followsSingleExchange: boolean
  /** `training` is the first exchange. `closing` is the second, until n - f members have closed. */
  stage: Extract<Stage, 'training' | 'closing' | 'exchange'>
}

interface OpenExchange {
  readonly tag: Tag
  readonly received: ReadonlyMap<PeerId, unknown>
  readonly invalid: ReadonlySet<PeerId>
  readonly onWaiting: ExchangeOptions<unknown>['onWaiting']
  /** Returns whether the vector is valid. */
  readonly add: (delivery: Delivery) => boolean
  readonly end: () => void
  readonly fail: (error: unknown) => void
  /** Aborts after the exchange. */
  readonly signal: AbortSignal
  awaited: readonly PeerId[]
}

/**
 * Returns the members that have sent in more than one exchange of `step`, and so have closed it.
 *
 * @param announced the sender of each message of `step` that the mesh has not downloaded
 */
export async function findClosedMembers(
  mesh: Mesh,
  step: Step,
  announced: readonly PeerId[],
  parent: AbortSignal,
): Promise<PeerId[]> {
  const senders = [...announced]
  await withChildSignal(parent, (signal) => {
    const read = async () => {
      for await (const { from } of mesh.listen({ step }, { signal })) senders.push(from)
    }
    return Promise.race([read(), mesh.clock.sleep(1, { signal })])
  })
  return [...new Set(senders.filter((peer, i) => senders.indexOf(peer) < i))]
}

export class TimedExchanges {
  readonly #mesh: Mesh
  readonly #waiting: RoundWaiting
  readonly #standingOf: (peer: PeerId, tag: Tag) => Standing
  readonly #pace: RoundPace
  readonly #rules: RoundRules
  readonly #alarm: Alarm
  readonly #signal: AbortSignal
  /** The time by which all honest members have begun their next training. */
  #startedBy: Milliseconds
  /** The time at which the latest exchange has ended here. */
  #endedAt: Milliseconds
  /** The part of `RoundWaiting.loadingMs` that belongs to earlier steps. */
  #earlierLoadingMs: Milliseconds
  #current: StepState | undefined
  #open: OpenExchange | undefined

  /**
   * Call this just before the first training. Follows the other members until `options.signal` aborts.
   *
   * delta must also cover the work between two exchanges: the rule, and in a simulation twice `workMs`.
   */
  constructor(
    mesh: Mesh,
    { waiting, times, f, quorum, standingOf = () => 'counts', signal }: TimedExchangesOptions,
  ) {
    const quorums = quorumsOf(mesh.members, { f })
    const pace = new RoundPace(waiting, times, quorums)
    const members = new MemberTable({
      quorums,
      statementOf: (peer, step) => {
        const open = this.#open
        if (open && (open.invalid.has(peer) || standingOf(peer, open.tag) === 'left-out')) return 'skips'
        if (this.#returnsTooLate(peer)) return 'skips'
        return (peer !== mesh.self && waiting.statementOf?.(peer, step)) || 'working'
      },
      graceMs: times.graceMs,
      silenceMs: () => pace.silenceMs,
    })
    // After a power cut of all, the first members that are back must not go on without the rest.
    members.setConnected(new Set(waiting.earlier?.()?.members), mesh.clock.now())
    this.#mesh = mesh
    this.#waiting = waiting
    this.#standingOf = standingOf
    this.#pace = pace
    this.#rules = {
      self: mesh.self,
      quorums,
      members,
      times,
      updateQuorum: quorum,
      modelQuorum: quorum,
      // A large vector can take longer than any margin that an operator adds to the limit.
      limitMs: () => pace.limitMs + firstLagMs(times) + this.#loadingMs - this.#earlierLoadingMs,
      takesEveryStep: true,
    }
    this.#earlierLoadingMs = this.#loadingMs
    this.#endedAt = mesh.clock.now()
    this.#startedBy = this.#endedAt + times.updatesMs + (waiting.startSpreadMs ?? 0)
    const failure = new AbortController()
    const fail = (error: unknown) => failure.abort(error)
    this.#signal = AbortSignal.any([signal, failure.signal])
    this.#alarm = new Alarm(mesh.clock, (now) => this.#proceed(now), { fail, signal: this.#signal })
    waiting.watch?.(() => this.#alarm.ringSoon(), this.#signal)
    this.#followPresence().catch(fail)
  }

  /** Publishes `own` under `tag`, and gathers the vectors of all members. */
  async exchange<T>(
    tag: Tag,
    own: T,
    { codec, onWaiting }: Pick<ExchangeOptions<T>, 'codec' | 'onWaiting'>,
  ): Promise<ExchangeResult<T>> {
    const mesh = this.#mesh
    await mesh.publish(tag, codec.encode(own))
    const current = this.#beginExchange(tag.step)
    const { received, invalid, add, resultOf } = gatherValues(mesh, codec)

    await withChildSignal(this.#signal, (signal) => {
      const { promise, resolve: end, reject: fail } = Promise.withResolvers<void>()
      const open: OpenExchange = { tag, received, invalid, add, onWaiting, end, fail, signal, awaited: [] }
      this.#open = open
      this.#receive(current, open).catch(fail)
      this.#askIfLost(open).catch(fail)
      return abortable(promise, signal)
    }).finally(() => {
      this.#open = undefined
      this.#waiting.onWait?.(undefined)
    })

    this.#endExchange(current)
    if (received.keys().some((peer) => this.#standingOf(peer, tag) === 'on-probation'))
      await mesh.clock.sleep(probationMs(this.#rules.times), { signal: this.#signal })
    return resultOf(this.#rules.quorums.members)
  }

  get #loadingMs(): Milliseconds {
    return this.#waiting.loadingMs?.() ?? 0
  }

  /** A member that has missed the first exchange, and is not back yet, will find the step closed and let it pass. */
  #returnsTooLate(peer: PeerId): boolean {
    if (this.#current?.stage !== 'exchange') return false
    return !this.#current.wait.hasTrained(peer) && !this.#rules.members.isConnected(peer)
  }

  #beginExchange(step: Step): StepState {
    const now = this.#mesh.clock.now()
    const current = this.#current?.step === step ? this.#current : this.#beginStep(step, now)

    if (current.stage === 'exchange') current.wait.awaitExchange(false, now)
    // In the second exchange this member has closed, so the same call waits for the others to close.
    else current.wait.awaitTraining(this.#startedByBeforeQuorum(current), now)
    return current
  }

  /**
   * Before the quorum, a deadline ends nothing, and only decides when a stall is reported. Unused limits must not delay
   * that report, but the others may still spend one limit in the previous step.
   */
  #startedByBeforeQuorum({ followsSingleExchange, since }: StepState): Milliseconds {
    const { times, limitMs } = this.#rules
    if (!followsSingleExchange) return this.#startedBy
    return Math.min(this.#startedBy, since + times.updatesMs + limitMs())
  }

  #beginStep(step: Step, now: Milliseconds): StepState {
    const { members, limitMs } = this.#rules
    const previous = this.#current
    if (previous !== undefined) {
      members.forgetSilent(now)
      this.#pace.addRound(this.#endedAt - previous.since)
    }

    // Attackers can hold an honest member until the previous step's limit, and a stall can hold all beyond it.
    const followsSingleExchange = previous?.stage === 'closing'
    if (followsSingleExchange) {
      const dueAt = Math.max(this.#startedBy, members.resumedAt) + limitMs()
      this.#startedBy = Math.max(dueAt, this.#endedAt)
    }

    const wait = new RoundWait(step, this.#rules)
    this.#current = { step, wait, since: this.#endedAt, followsSingleExchange, stage: 'training' }
    return this.#current
  }

  #endExchange(current: StepState): void {
    this.#endedAt = this.#mesh.clock.now()
    this.#earlierLoadingMs = this.#loadingMs
    const timetableEnd = current.wait.end(this.#endedAt)
    if (current.stage === 'training') current.stage = 'closing'
    else this.#startedBy = timetableEnd
  }

  async #receive(current: StepState, open: OpenExchange): Promise<void> {
    for await (const delivery of this.#mesh.listen(open.tag, { signal: open.signal })) {
      if (this.#open !== open) return

      if (open.add(delivery)) {
        this.#addVector(current, delivery.from)
        if (current.stage === 'training' && open.received.size === this.#rules.updateQuorum)
          this.#onQuorumTrained(current, open)
      }
      this.#alarm.ringSoon()
    }
  }

  #addVector({ step, wait, stage }: StepState, sender: PeerId): void {
    const { members } = this.#rules
    const now = this.#mesh.clock.now()
    members.addSignOfLife(sender, now)
    members.addTrained(sender, step)

    if (stage === 'training') wait.addTrained(sender)
    else if (stage === 'closing') wait.addClosed(sender, now)
    else wait.accept(sender)
  }

  #onQuorumTrained({ step, wait, followsSingleExchange }: StepState, open: OpenExchange): void {
    // Following the others ends this exchange, so it must not begin before the quorum.
    // If the step has no second exchange, only the next step's first vectors show that they have closed.
    const { phase, round } = open.tag
    for (const pattern of [{ step }, { step: step + 1, phase, round }])
      this.#followOthers(wait, pattern, open).catch(open.fail)

    // Without timetables, `#startedBy` grows by a whole limit in each step, and a silent member could use up that sum.
    // But this quorum has f + 1 honest members, whom all others follow out of the previous step within X.
    // The earlier time holds only for this step, because attackers can give another member its quorum much later.
    if (followsSingleExchange) {
      const now = this.#mesh.clock.now()
      wait.awaitTraining(Math.min(this.#startedBy, now + this.#rules.times.updatesMs), now)
    }
  }

  /** Carries out all decisions that are due. Returns the time of the next one. */
  #proceed(now: Milliseconds): Milliseconds {
    const [current, open] = [this.#current, this.#open]
    const { members } = this.#rules
    for (const peer of this.#waiting.measuring?.() ?? []) members.addSignOfLife(peer, now)
    members.readStatements(current?.step ?? 0, now)
    if (current === undefined || open === undefined) return never

    const decision = current.wait.decide(now)
    if (decision.is === 'wait') this.#report(decision, open)
    if (decision.is !== 'go') return decision.until

    // The second exchange goes on, now with a deadline.
    if (decision.to === 'start-timetable') {
      current.stage = 'exchange'
      current.wait.awaitExchange(false, now)
      for (const peer of open.received.keys()) current.wait.accept(peer)
      return this.#proceed(now)
    }

    // `close` ends the first exchange, and `aggregate` any other.
    this.#open = undefined
    open.end()
    return never
  }

  #report(wait: Wait, open: OpenExchange): void {
    const { peers, isStalled, quorum } = wait
    open.awaited = peers
    this.#waiting.onWait?.(wait)
    open.onWaiting?.(peers, isStalled, isStalled ? quorum : undefined)
  }

  /** Counts f + 1 members that have closed. n - f would start the timetable before the missing vectors can arrive. */
  async #followOthers(wait: RoundWait, pattern: TagPattern, first: OpenExchange): Promise<void> {
    const mesh = this.#mesh
    for await (const { from, tag } of mesh.listen(pattern, { signal: first.signal })) {
      if (wait.isClosing) return
      if (isSameExchange(tag, first.tag)) continue

      wait.addClosed(from, mesh.clock.now())
      this.#alarm.ringSoon()
    }
  }

  /** Asks for the vectors that are still missing after a while, in case gossip has lost them. */
  async #askIfLost(open: OpenExchange): Promise<void> {
    const { signal } = open
    const { graceMs, updatesMs } = this.#rules.times
    await this.#mesh.clock.sleep(Math.min(graceMs, updatesMs) / 2, { signal })
    const missing = open.awaited.filter((peer) => !open.received.has(peer))
    if (!signal.aborted) askDirectly(this.#mesh, open.tag, missing, signal)
  }

  async #followPresence(): Promise<void> {
    for await (const connected of this.#mesh.presence({ signal: this.#signal })) {
      this.#rules.members.setConnected(connected, this.#mesh.clock.now())
      this.#alarm.ringSoon()
    }
  }
}

function isSameExchange(one: Tag, other: Tag): boolean {
  return one.step === other.step && one.phase === other.phase && one.round === other.round
}
