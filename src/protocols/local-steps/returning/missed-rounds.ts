/**
 * Lets a member compute rounds exactly as the others did, although it was cut off, late, or downloading their model.
 *
 * Its own view of such a round is no guide: it has updates that came too late for the others. So it asks them for
 * the round's inputs. Among f + 1 equal answers, one is an honest member's.
 */

import { waitingCallback } from '../../../agreement/step-report.ts'
import type { PeerId, Step } from '../../../messaging/mesh.ts'
import { withChildSignal } from '../../../util/signal.ts'
import type { ReturnService, RoundInputs } from '../../return-service.ts'
import { agreeIfDue, approachOthers, type LocalStepsRun, loadModel } from '../stages.ts'
import { updateTags } from '../updates/positions.ts'

export class MissedRounds {
  readonly #run: LocalStepsRun
  readonly #returns: ReturnService | undefined
  /** The members to which a connection has ended in the current round, or has returned in it. */
  readonly #unsteady = new Set<PeerId>()
  /** Whether the others may have completed rounds that this member has not seen. */
  #mayBeBehind: boolean
  /** The trainers whose update this member has lacked in its previous round. */
  #missing: readonly PeerId[] = []
  /** The latest round at whose end this member has had no contact with the others. */
  #cutOffStep: Step | undefined

  /** Follows the connections until `signal` aborts. */
  constructor(run: LocalStepsRun, signal: AbortSignal) {
    const { returns, rule, firstStep = 1 } = run.options
    this.#run = run
    // A rule that remembers rounds has another result at each member anyway.
    this.#returns = rule.withRound ? undefined : returns
    this.#mayBeBehind = firstStep > 1
    if (this.#returns) this.#followConnections(signal).catch(() => {})
  }

  /**
   * A link can fail after a quorum of updates has arrived. The others may then use more updates than this member has, so
   * it must not end the round by itself. Returns whether it has had to wait.
   */
  async waitIfCutOff(step: Step): Promise<boolean> {
    const { positions, options } = this.#run
    const arrived = positions.movedIn(step).map(({ peer }) => peer)
    const missing = positions.trainers.filter(
      (peer) => !arrived.includes(peer) || !positions.entersRule(peer, step),
    )
    const hasLostUpdate = missing.some((peer) => !this.#missing.includes(peer))
    this.#missing = missing
    // After the last round, the closing agreement removes the difference.
    if (!hasLostUpdate || step === options.steps) return false
    const { onWaiting } = waitingCallback(options.onProgress, { ...updateTags, step })
    await this.#returns?.awaitContact(step, options.signal, (silent) => {
      this.#cutOffStep = step
      onWaiting?.(silent, true)
    })
    return this.#cutOffStep === step
  }

  /**
   * Call this after the exchange of `step`. Returns the inputs of the others, if this member has reason to doubt its own.
   *
   * @param w the model before that round
   */
  async inputsIfInDoubt(step: Step, w: Float32Array): Promise<RoundInputs | undefined> {
    const { mesh, positions, options } = this.#run
    if (this.#returns === undefined) return undefined
    const isLate = positions.trainers.includes(mesh.self) && !positions.entersRule(mesh.self, step)
    const wasCutOff = this.#cutOffStep === step
    // Attackers alone cannot raise a doubt, so they cannot delay a member in this way.
    this.#mayBeBehind =
      isLate || wasCutOff || step === options.resumed?.step || this.#unsteady.size > options.f
    const inputs = this.#mayBeBehind ? await this.#ask(step, isLate) : await this.#inputsIfFewer(step)
    if (inputs !== undefined) await this.#leaveIfDiverged(step - 1)
    this.#unsteady.clear()
    return inputs && (await this.#gather(step, w, inputs)) ? inputs : undefined
  }

  /**
   * Computes the rounds from `first` on that the others have completed. Returns the next round and its model.
   *
   * @param isBehind whether the others are known to have completed `first`
   */
  async replay(
    first: Step,
    own: Float32Array,
    isBehind: boolean,
  ): Promise<{ readonly step: Step; readonly w: Float32Array }> {
    const run = this.#run
    const { mesh, exchange, optimiser, store, options } = run
    // The last round ends with the closing agreement, so this member takes it itself.
    const inputsOf = async (step: Step) => (step < options.steps ? this.#ask(step) : undefined)
    let [step, w] = [first, own]
    let inputs = isBehind || this.#mayBeBehind ? await inputsOf(step) : undefined
    if (inputs !== undefined) await this.#leaveIfDiverged(step - 1)
    while (inputs !== undefined && (await this.#gather(step, w, inputs))) {
      const round = await approachOthers(run, step, w, { inputs })
      w = await optimiser.apply(step, round, round.after)
      inputs = await inputsOf(step + 1)
      // The others may still be waiting for this member in the agreement after that round.
      if (inputs === undefined && exchange.reached <= step) w = (await agreeIfDue(run, step, w))?.after ?? w
      await loadModel(run, w)
      store.models.report(w)
      await this.#returns?.onReplayed({ step, parameters: w, ...optimiser.report() })
      step += 1
      mesh.advance(step)
    }
    return { step, w }
  }

  /**
   * A member that has revealed late also waits longer, and can get an update that the others have given up. Returns
   * their inputs if it has all of them and more. So it never waits for an update that an attacker withholds.
   */
  async #inputsIfFewer(step: Step): Promise<RoundInputs | undefined> {
    const { positions, exchange } = this.#run
    const inputs = exchange.isSettled(step) ? await this.#ask(step) : undefined
    if (inputs === undefined) return undefined
    const own = positions.movedIn(step).flatMap(({ peer }) => (positions.entersRule(peer, step) ? peer : []))
    const isFewer = inputs.senders.length < own.length && inputs.senders.every((peer) => own.includes(peer))
    return isFewer ? inputs : undefined
  }

  /**
   * A link can fail during this member's upload. It has then ended `step` with an update that the others never got,
   * and only a download gives it their model. Call this only if they have gone on, so that they can spare it.
   */
  async #leaveIfDiverged(step: Step): Promise<void> {
    const { timer, options } = this.#run
    const returns = this.#returns
    if (returns === undefined || this.#unsteady.size <= options.f) return
    if (await timer.exchange(() => returns.hasDivergedIn(step, options.signal))) returns.onDiverged()
    options.signal.throwIfAborted()
  }

  async #ask(step: Step, isEnding = false): Promise<RoundInputs | undefined> {
    const { timer, options } = this.#run
    const returns = this.#returns
    return returns && timer.exchange(() => returns.inputsOf(step, options.signal, isEnding))
  }

  /** Returns whether the senders' positions have reached `step` in time, and are those that the others have used. */
  async #gather(step: Step, w: Float32Array, { senders, digest }: RoundInputs): Promise<boolean> {
    const { mesh, positions, exchange, timer, options } = this.#run
    const giveUp = async (signal: AbortSignal) => {
      await mesh.clock.sleep(exchange.missedUpdatesMs, { signal })
      await Promise.race([
        positions.waitForDownloads(step, senders, signal),
        mesh.clock.sleep(exchange.catchUpMs - exchange.missedUpdatesMs, { signal }),
      ])
    }
    positions.setStartModel(w)
    try {
      await timer.exchange(() =>
        withChildSignal(options.signal, (waiting) =>
          Promise.race([
            positions.reach(step, senders, { waiting, signal: options.signal }),
            giveUp(waiting),
          ]),
        ),
      )
      const moved = positions.movedIn(step).flatMap(({ peer }) => (senders.includes(peer) ? peer : []))
      return positions.digestOf(moved) === digest && (await positions.haveTrueDigests(moved))
    } finally {
      positions.setStartModel(undefined)
    }
  }

  async #followConnections(signal: AbortSignal): Promise<void> {
    const { mesh } = this.#run
    let before: ReadonlySet<PeerId> | undefined
    for await (const connected of mesh.presence({ signal })) {
      for (const { peer } of mesh.members)
        if (before !== undefined && before.has(peer) !== connected.has(peer)) this.#unsteady.add(peer)
      before = new Set(connected)
    }
  }
}
