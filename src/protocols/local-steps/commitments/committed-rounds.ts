/**
 * The rounds of a swarm with commitments. A member follows the commitments and closings of all rounds in the background,
 * because it must also close those in which it does not wait.
 */

import type { ExchangeVectors } from '../../../agreement/averaging-agreement.ts'
import { fallbackRule } from '../../../agreement/guard.ts'
import { waitingCallback } from '../../../agreement/step-report.ts'
import type { Bits } from '../../../gar/kernels/quantisation.ts'
import type { Mesh, Milliseconds, PeerId, Step, Tag } from '../../../messaging/mesh.ts'
import { quorumsOf } from '../../../messaging/quorums.ts'
import { Alarm } from '../../../messaging/waiting/alarm.ts'
import type { RoundWaiting } from '../../../messaging/waiting/interfaces.ts'
import { MemberTable } from '../../../messaging/waiting/member-table.ts'
import { RoundPace } from '../../../messaging/waiting/round-pace.ts'
import type { Wait } from '../../../messaging/waiting/round-wait.ts'
import { abortable } from '../../../util/signal.ts'
import type { RunOptions } from '../../protocol.ts'
import { catchUpMs } from '../plain-rounds.ts'
import type { Agree, RoundExchange, SealedUpdate, WaitIfCutOff } from '../round-exchange.ts'
import { type PublishedPositions, updateTags, updateWindow } from '../updates/positions.ts'
import { CommitReveal, type RoundContext } from './commit-reveal.ts'
import { closingTags, commitTags } from './commitment-messages.ts'
import { commitmentFor, type OwnUpdate } from './revealed-updates.ts'
import { roundTimes, waitingOf } from './round-times.ts'

const leftBehind = new DOMException('the others have moved on', 'AbortError')

export class CommittedRounds implements RoundExchange {
  readonly #options: RunOptions
  readonly #waiting: RoundWaiting
  readonly #pace: RoundPace
  readonly #members: MemberTable
  readonly #context: RoundContext
  readonly #alarm: Alarm
  readonly #rounds = new Map<Step, CommitReveal>()
  #step: Step
  /** This member sends nothing in earlier steps. */
  #oldestStep: Step
  /** The time by which all honest members have begun to train for the current step. */
  #startedBy: Milliseconds | undefined
  #roundSince: Milliseconds = 0
  #commitment = Promise.withResolvers<void>()

  /** Follows the other members until `options.signal` aborts. */
  constructor(mesh: Mesh, positions: PublishedPositions, options: RunOptions & { readonly bits: Bits }) {
    const { f, rule, bits, firstStep = 1 } = options
    const waiting = waitingOf(options.wait)
    const quorums = quorumsOf(mesh.members, options)
    const times = roundTimes(waiting.settings, options, bits)
    const pace = new RoundPace(waiting, times, quorums)
    const failure = new AbortController()
    const signal = AbortSignal.any([options.signal, failure.signal])
    this.#options = options
    this.#waiting = waiting
    this.#pace = pace
    this.#step = firstStep
    this.#oldestStep = firstStep
    this.#members = new MemberTable({
      quorums,
      statementOf: (peer, step) => (peer !== mesh.self && waiting.statementOf?.(peer, step)) || 'working',
      graceMs: times.graceMs,
      silenceMs: () => pace.silenceMs,
      isStarting: (peer) => peer !== mesh.self && waiting.measuring?.().includes(peer) === true,
    })
    if (options.resumed) {
      // After a power cut of all, the first members that are back must not go on without the rest.
      const { senders } = options.resumed
      const expected =
        senders.length > 0 ? senders : quorums.trainers.filter((peer) => !options.isAbsent?.(peer))
      this.#members.setConnected(new Set(expected), mesh.clock.now())
    }
    this.#context = {
      mesh,
      positions,
      rules: {
        self: mesh.self,
        quorums,
        members: this.#members,
        times,
        updateQuorum: quorums.forRule(rule.minimum(f)),
        modelQuorum: quorums.forRule(fallbackRule.minimum(f)),
        limitMs: () => pace.limitMs,
      },
      onChange: () => this.#alarm.ringSoon(),
      onWait: (wait, tag) => this.#report(wait, tag),
      hasSpoilt: (peer, step) => waiting.hasSpoilt?.(peer, step) === true,
      onFalseSkip: (peer, step) => waiting.skips?.refute(peer, { ...commitTags, step }),
      fail: (error) => failure.abort(error),
      signal,
    }
    this.#alarm = new Alarm(mesh.clock, (now) => this.#proceed(now), this.#context)
    waiting.watch?.(this.#context.onChange, signal)
    signal.addEventListener('abort', () => pace.work.cancel())
    for (const task of [this.#followPresence(), this.#followCommitments(), this.#followClosings()])
      task.catch(this.#context.fail)
  }

  get reached(): Step {
    return this.#members.reached
  }

  isSettled(step: Step): boolean {
    return this.#members.isSettled(step)
  }

  get neededPositions(): number {
    return this.#context.rules.updateQuorum
  }

  get spareUntil(): Milliseconds {
    return this.#startedBy ?? 0
  }

  get missedUpdatesMs(): Milliseconds {
    return Math.max(catchUpMs, this.#context.rules.times.updatesMs)
  }

  get catchUpMs(): Milliseconds {
    return Math.max(this.missedUpdatesMs, this.#context.rules.times.modelsMs)
  }

  async waitForStep(step: Step, signal: AbortSignal): Promise<void> {
    while (this.reached < step) await abortable(this.#commitment.promise, signal)
  }

  beginTraining(step: Step, joined: Step | undefined): boolean {
    const { mesh, rules } = this.#context
    const now = mesh.clock.now()
    this.#step = step
    this.#context.onChange()
    this.#oldestStep = Math.max(this.#oldestStep, step - updateWindow)
    for (const old of this.#rounds.keys()) if (old < this.#oldestStep) this.#rounds.delete(old)
    // Without the previous reveal, this member's own start takes its place.
    if (this.#startedBy === undefined || joined !== undefined) {
      this.#startedBy = now + rules.times.updatesMs + (this.#waiting.startSpreadMs ?? 0)
      this.#roundSince = now
      this.#pace.work.start(now)
    }
    const { wait } = this.#roundOf(step)
    this.#waiting.onRound?.(wait)
    return !wait.isClosing
  }

  endTraining(): void {
    this.#pace.work.finish(this.#context.mesh.clock.now())
  }

  async seal(step: Step, update: Uint8Array): Promise<SealedUpdate> {
    const { mesh, signal } = this.#context
    const skipping = this.#waiting.skips?.of(step + 1) ?? []
    const commitment = await commitmentFor(mesh, update, mesh.self, step)
    signal.throwIfAborted()
    return {
      messages: [
        { tag: { ...commitTags, step }, bytes: commitment, isOffer: false },
        { tag: { ...updateTags, step }, bytes: update, isOffer: false },
      ],
      commit: () => mesh.publish({ ...commitTags, step }, commitment, { commitsTo: update }),
      reveal: (waitIfCutOff) => this.#reveal(step, { update, commitment }, skipping, waitIfCutOff),
    }
  }

  /** @param skipping the members that had said before this member's commitment that they skip the next round */
  async #reveal(
    step: Step,
    own: OwnUpdate,
    skipping: readonly PeerId[],
    waitIfCutOff: WaitIfCutOff,
  ): Promise<boolean> {
    const { clock } = this.#context.mesh
    const startedBy = this.#startedBy ?? clock.now()
    const isComplete = await this.#waitIn(step, (round) =>
      round.reveal(own, startedBy, () => {
        this.#waiting.onWait?.(undefined)
        return waitIfCutOff()
      }),
    )
    if (isComplete && this.#hasCommittedFirst(step)) this.#roundOf(step + 1).expectSkips(skipping)
    const now = clock.now()
    this.#members.forgetSilent(now)
    // The rest of a resumed round would make this member give up others long before the rest of the swarm does.
    if (step !== this.#options.resumed?.step) this.#pace.addRound(now - this.#roundSince)
    this.#roundSince = now
    return isComplete
  }

  async agreeAfter<T>(step: Step, agree: Agree<T>): Promise<T | undefined> {
    const isLast = step === this.#options.steps
    const exchange: ExchangeVectors = async (mesh, tag, own, codec) => {
      await mesh.publish(tag, codec.encode(own))
      const models = await this.#waitIn(step, (round) => round.collectModels(mesh, tag, codec, isLast))
      if (models === undefined) throw leftBehind
      return models
    }
    try {
      return await agree({ exchange, signal: this.#context.signal })
    } catch (error) {
      if (error !== leftBehind) throw error
      return undefined
    }
  }

  async #waitIn<T>(step: Step, wait: (round: CommitReveal) => Promise<T>): Promise<T> {
    const round = this.#roundOf(step)
    this.#pace.work.cancel()
    const result = await wait(round).finally(() => this.#waiting.onWait?.(undefined))
    const now = this.#context.mesh.clock.now()
    this.#startedBy = round.wait.end(now)
    this.#pace.work.start(now)
    return result
  }

  /**
   * Whether this process has committed in `step` before any honest member revealed (closings.ts). An earlier hello is then
   * older than every honest commitment of the next round, in whichever order the two arrive.
   */
  #hasCommittedFirst(step: Step): boolean {
    const { mesh, positions, rules } = this.#context
    const { firstStep = 1 } = this.#options
    // A restarted member may repeat the commitments of its first two rounds.
    const mayRepeat = step <= firstStep + 1
    return !mayRepeat && rules.quorums.isTrainer(mesh.self) && positions.isSettled(mesh.self)
  }

  #proceed(now: Milliseconds): Milliseconds {
    for (const peer of this.#waiting.measuring?.() ?? []) this.#members.addSignOfLife(peer, now)
    this.#members.readStatements(this.#step, now)
    return Math.min(...Array.from(this.#rounds.values(), (round) => round.proceed(now)))
  }

  #report(wait: Wait, tag: Tag): void {
    const { peers, isStalled, quorum } = wait
    this.#waiting.onWait?.(wait)
    waitingCallback(this.#options.onProgress, tag).onWaiting?.(
      peers,
      isStalled,
      isStalled ? quorum : undefined,
    )
  }

  #roundOf(step: Step): CommitReveal {
    const round = this.#rounds.get(step) ?? new CommitReveal(step, this.#context)
    this.#rounds.set(step, round)
    return round
  }

  async #followPresence(): Promise<void> {
    const { mesh, onChange, signal } = this.#context
    for await (const connected of mesh.presence({ signal })) {
      this.#members.setConnected(connected, mesh.clock.now())
      onChange()
    }
  }

  async #followCommitments(): Promise<void> {
    const { mesh, onChange, signal } = this.#context
    for await (const delivery of mesh.listen(commitTags, { signal })) {
      const { from, tag } = delivery
      this.#members.addTrained(from, tag.step)
      this.#receivingRound(from, tag.step)?.addCommitment(delivery)
      this.#commitment.resolve()
      this.#commitment = Promise.withResolvers()
      onChange()
    }
  }

  async #followClosings(): Promise<void> {
    const { mesh, onChange, signal } = this.#context
    for await (const delivery of mesh.listen(closingTags, { signal })) {
      this.#receivingRound(delivery.from, delivery.tag.step)?.addClosing(delivery)
      onChange()
    }
  }

  /** An old message is no sign of life, because members send such messages again after a restart. */
  #receivingRound(sender: PeerId, step: Step): CommitReveal | undefined {
    if (step < this.#oldestStep) return undefined
    this.#members.addSignOfLife(sender, this.#context.mesh.clock.now())
    return this.#roundOf(step)
  }
}
