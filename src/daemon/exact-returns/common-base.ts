/**
 * A returning member knows nobody's position. So in the round of its return, the others make their updates relative to
 * the model of that round, which it has downloaded.
 *
 * That is safe only if all have the same model. Otherwise each would have to download the positions of the rest, and an
 * attacker could bring that about at will: it splits the models, and then pretends to return. So a member first asks all
 * that stay. Any one of them can object, and the returning member then downloads positions.
 */

import type { PeerId, Step } from '../../messaging/mesh.ts'
import { pollWitnesses, type Witnesses } from '../../peer/services/witnesses.ts'
import type { BaseQuestion } from '../../protocols/return-service.ts'
import type { RecentRounds } from './recent-rounds.ts'

/** The model after this member's last complete round, at the time of each call. */
export interface HeldModel {
  step(): Step
  /** Returns the digest by which members attest it. */
  digest(): Promise<string>
}

export interface CommonBaseOptions extends Witnesses {
  readonly members: readonly PeerId[]
  readonly rounds: Pick<RecentRounds, 'own'>
  readonly ownModel: HeldModel
}

export class CommonBase {
  readonly #options: CommonBaseOptions
  /** The latest round that each member has named for its return. */
  readonly #entries = new Map<PeerId, Step>()
  #unawareStep: Step = 0

  constructor(options: CommonBaseOptions) {
    this.#options = options
  }

  /** The last round for which this member has fixed its update without knowing of a return. */
  get unawareStep(): Step {
    return this.#unawareStep
  }

  noteReturn(peer: PeerId, step: Step): void {
    this.#entries.set(peer, Math.max(step, this.#entries.get(peer) ?? 0))
  }

  async shouldRebase(question: BaseQuestion): Promise<boolean> {
    const { members, firstStepOf } = this.#options
    const { step, usedStep } = question
    for (const peer of members) this.noteReturn(peer, firstStepOf(peer))
    if (this.#entries.values().some((first) => first > usedStep && first <= step))
      return this.#isModelCommon(question)
    this.#unawareStep = step
    return false
  }

  async #isModelCommon({ step, until, signal }: BaseQuestion): Promise<boolean> {
    const { self, members, trainers, rounds, ownModel, isConnected, firstStepOf, graceMs, clock } =
      this.#options
    const ownStep = ownModel.step()
    const { senders = trainers } = rounds.own(step - 1) ?? {}
    if (ownStep !== step - 1) return false
    const isStaying = (peer: PeerId) =>
      isConnected(peer) && Math.max(firstStepOf(peer), this.#entries.get(peer) ?? 0) < step
    const peers = members.filter((peer) => peer !== self)
    const digest = await ownModel.digest()
    return pollWitnesses<boolean>(this.#options, {
      peers,
      isFinal: ({ model }) => model?.digest === digest,
      decide(answers, waitedMs) {
        const modelOf = (peer: PeerId) => answers.get(peer)?.model
        const open = peers.filter((peer) => isStaying(peer) && modelOf(peer)?.digest !== digest)
        if (open.some((peer) => (modelOf(peer)?.step ?? 0) >= ownStep)) return false
        // The round would wait for these members anyway.
        if (open.some((peer) => senders.includes(peer)))
          return waitedMs < graceMs || clock.now() < until ? undefined : false
        return open.every(modelOf) || waitedMs >= graceMs ? true : undefined
      },
      signal,
    })
  }
}
