/**
 * Lets a protocol without commitments wait by the rules of round-wait.ts. Each of its steps must be a training and then
 * a series of exchanges among all members, as under LEARN.
 *
 * A vector of the step's first exchange takes the place of a commitment, and one of the second that of a closing. From
 * n - f closings on, the second and all later exchanges follow the timetable for models.
 */

import type { ExchangeOptions, ExchangeResult } from '../messaging/exchange.ts'
import { askDirectly, gatherValues } from '../messaging/gather-values.ts'
import type { Mesh, Milliseconds, PeerId, Step, Tag } from '../messaging/mesh.ts'
import { quorumsOf } from '../messaging/quorums.ts'
import { abortable, withChildSignal } from '../util/signal.ts'
import { Alarm } from './alarm.ts'
import type { RoundWaiting } from './interfaces.ts'
import { MemberTable, never } from './member-table.ts'
import { RoundPace } from './round-pace.ts'
import { type RoundRules, RoundWait, type Wait } from './round-wait.ts'
import { lagDelays, type WaitTimes } from './wait-times.ts'

export interface TimedExchangesOptions {
  readonly waiting: RoundWaiting
  readonly times: WaitTimes
  readonly f: number
  /** The number of vectors that an exchange needs. */
  readonly quorum: number
  readonly signal: AbortSignal
}

interface Round {
  readonly step: Step
  readonly wait: RoundWait
  readonly since: Milliseconds
  /** What the current exchange gathers. */
  stage: 'commitments' | 'closings' | 'models'
}

interface OpenExchange {
  readonly tag: Tag
  readonly received: ReadonlyMap<PeerId, unknown>
  readonly invalid: ReadonlySet<PeerId>
  readonly onWaiting: ExchangeOptions<unknown>['onWaiting']
  readonly end: () => void
  awaited: readonly PeerId[]
}

/** Returns the members whose closings of `step` have arrived. Each has sent in more than one exchange. */
export async function findClosings(mesh: Mesh, step: Step, parent: AbortSignal): Promise<PeerId[]> {
  const senders: PeerId[] = []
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
  readonly #pace: RoundPace
  readonly #rules: RoundRules
  readonly #alarm: Alarm
  readonly #signal: AbortSignal
  /** The time by which all honest members have begun their next training. */
  #startedBy: Milliseconds
  /** The time at which the latest exchange has ended here. */
  #endedAt: Milliseconds
  #round: Round | undefined
  #open: OpenExchange | undefined

  /**
   * Call this just before the first training. Follows the other members until `options.signal` aborts.
   *
   * delta must also cover the work between two exchanges: the rule, and in a simulation twice `workMs`.
   */
  constructor(mesh: Mesh, { waiting, times, f, quorum, signal }: TimedExchangesOptions) {
    const quorums = quorumsOf(mesh.members, { f })
    const pace = new RoundPace(waiting, times, quorums)
    const members = new MemberTable({
      quorums,
      statementOf: (peer, step) => {
        if (this.#open?.invalid.has(peer) || this.#returnsTooLate(peer)) return 'skips'
        return (peer !== mesh.self && waiting.statementOf?.(peer, step)) || 'working'
      },
      graceMs: times.graceMs,
      silenceMs: () => pace.silenceMs,
    })
    // After a power cut of all, the first members that are back must not go on without the rest.
    members.setConnected(new Set(waiting.earlier?.()?.members), mesh.clock.now())
    this.#mesh = mesh
    this.#waiting = waiting
    this.#pace = pace
    this.#rules = {
      quorums,
      members,
      times,
      updateQuorum: quorum,
      modelQuorum: quorum,
      // A large vector can take longer than any margin that an operator adds to the limit.
      limitMs: () => pace.limitMs + lagDelays * times.messageMs,
      takesEveryStep: true,
    }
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
    const round = this.#beginExchange(tag.step)
    const { received, invalid, add, resultOf } = gatherValues(mesh, codec)
    await withChildSignal(this.#signal, (signal) => {
      const { promise, resolve, reject } = Promise.withResolvers<void>()
      const receive = async () => {
        for await (const delivery of mesh.listen(tag, { signal })) {
          if (this.#open !== open) return
          if (add(delivery)) {
            this.#addVector(round, delivery.from)
            // Without a quorum, this member could not follow the others.
            if (round.stage === 'commitments' && received.size === this.#rules.updateQuorum)
              this.#followClosings(round, tag, signal).catch(reject)
          }
          this.#alarm.ringSoon()
        }
      }
      const open: OpenExchange = { tag, received, invalid, onWaiting, end: resolve, awaited: [] }
      this.#open = open
      receive().catch(reject)
      this.#askIfLost(open, signal).catch(reject)
      return abortable(promise, signal)
    }).finally(() => {
      this.#open = undefined
      this.#waiting.onWait?.(undefined)
    })
    this.#endExchange(round)
    return resultOf(this.#rules.quorums.members)
  }

  /** A member that has missed the first exchange, and is not back yet, will find the step closed and let it pass. */
  #returnsTooLate(peer: PeerId): boolean {
    if (this.#round?.stage !== 'models') return false
    return !this.#round.wait.hasCommitted(peer) && !this.#rules.members.isConnected(peer)
  }

  #beginExchange(step: Step): Round {
    const now = this.#mesh.clock.now()
    const round = this.#round?.step === step ? this.#round : this.#beginRound(step, now)
    if (round.stage === 'models') round.wait.awaitModels(false, now)
    else round.wait.awaitCommitments(this.#startedBy, now)
    return round
  }

  #beginRound(step: Step, now: Milliseconds): Round {
    if (this.#round !== undefined) {
      this.#rules.members.forgetSilent(now)
      this.#pace.addRound(this.#endedAt - this.#round.since)
      // A step with only one exchange has no closings, so its deadline is all that the members have in common.
      if (this.#round.stage === 'closings') this.#startedBy += this.#rules.limitMs()
    }
    this.#round = { step, wait: new RoundWait(step, this.#rules), since: this.#endedAt, stage: 'commitments' }
    return this.#round
  }

  #endExchange(round: Round): void {
    this.#endedAt = this.#mesh.clock.now()
    const timetableEnd = round.wait.end(this.#endedAt)
    if (round.stage === 'commitments') round.stage = 'closings'
    else this.#startedBy = timetableEnd
  }

  #addVector({ step, wait, stage }: Round, sender: PeerId): void {
    const { members } = this.#rules
    const now = this.#mesh.clock.now()
    members.addSignOfLife(sender, now)
    members.addCommitment(sender, step)
    if (stage === 'commitments') wait.addCommitment(sender)
    else if (stage === 'closings') wait.addClosing(sender, now)
    else wait.accept(sender)
  }

  /** Carries out all decisions that are due. Returns the time of the next one. */
  #proceed(now: Milliseconds): Milliseconds {
    const [round, open] = [this.#round, this.#open]
    const { members } = this.#rules
    for (const peer of this.#waiting.measuring?.() ?? []) members.addSignOfLife(peer, now)
    members.readStatements(round?.step ?? 0, now)
    if (round === undefined || open === undefined) return never
    const decision = round.wait.decide(now)
    if (decision.is === 'wait') this.#report(decision, open)
    if (decision.is !== 'go') return decision.until
    if (decision.to === 'reveal') {
      round.stage = 'models'
      round.wait.awaitModels(false, now)
      for (const peer of open.received.keys()) round.wait.accept(peer)
      return this.#proceed(now)
    }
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

  /** Counts the f + 1 closings that end the first exchange. More would end it before the missing vectors can arrive. */
  async #followClosings({ step, wait }: Round, first: Tag, signal: AbortSignal): Promise<void> {
    const mesh = this.#mesh
    for await (const { from, tag } of mesh.listen({ step }, { signal })) {
      if (wait.isClosing) return
      if (tag.phase === first.phase && tag.round === first.round) continue
      wait.addClosing(from, mesh.clock.now())
      this.#alarm.ringSoon()
    }
  }

  /** Asks for the vectors that are still missing after a while, in case gossip has lost them. */
  async #askIfLost(open: OpenExchange, signal: AbortSignal): Promise<void> {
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
