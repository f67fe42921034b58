/**
 * A returning member knows nobody's position. So in the round of its return, the others make their updates relative to
 * the model of that round, which it has downloaded.
 *
 * That is safe only if all have the same model. Otherwise each would have to download the positions of the rest, and an
 * attacker could bring that about at will: it splits the models, and then pretends to return. So a member first asks all
 * whose updates it has just used. Any one of them can object, which costs only the returning member.
 */
import type { PeerId, Step } from '../../mesh/mesh.ts'
import type { BaseQuestion } from '../../protocols/return-service.ts'
import { digestOfModel } from './handover.ts'
import type { StepModel } from './model-source.ts'
import { pollMembers } from './poll-members.ts'
import type { RecentRounds, Witnesses } from './recent-rounds.ts'

export interface CommonBaseOptions extends Witnesses {
  readonly members: readonly PeerId[]
  readonly rounds: Pick<RecentRounds, 'own'>
  readonly latestModel: () => StepModel
}

export class CommonBase {
  readonly #options: CommonBaseOptions
  #unawareStep: Step = 0

  constructor(options: CommonBaseOptions) {
    this.#options = options
  }

  /** The last round for which this member has fixed its update without knowing of a return. */
  get unawareStep(): Step {
    return this.#unawareStep
  }

  async shouldRebase(question: BaseQuestion): Promise<boolean> {
    const { members, firstStepOf } = this.#options
    const { step, usedStep } = question
    if (members.map(firstStepOf).some((first) => first > usedStep && first <= step))
      return this.#isModelCommon(question)
    this.#unawareStep = step
    return false
  }

  async #isModelCommon({ step, until, signal }: BaseQuestion): Promise<boolean> {
    const { self, members, trainers, rounds, ask, isConnected, firstStepOf, graceMs, clock } = this.#options
    const own = this.#options.latestModel()
    const { senders = trainers } = rounds.own(step - 1) ?? {}
    if (own.step !== step - 1) return false
    const peers = members.filter(
      (peer) => peer !== self && (senders.includes(peer) || !trainers.includes(peer)),
    )
    const digest = digestOfModel(own)
    return pollMembers({
      peers,
      // A member of 0.5.0 or earlier refuses the call, and cannot read such updates.
      ask: async (peer) => ((await ask(peer)) ?? { model: { step, digest: undefined } }).model,
      isFinal: (model) => model.digest === digest,
      decide(models, waitedMs) {
        const staying = peers.filter((peer) => isConnected(peer) && firstStepOf(peer) < step)
        const open = staying.filter((peer) => models.get(peer)?.digest !== digest)
        if (open.length === 0) return true
        if (open.some((peer) => (models.get(peer)?.step ?? 0) >= own.step)) return false
        return waitedMs < graceMs || clock.now() < until ? undefined : false
      },
      clock,
      signal,
    })
  }
}
