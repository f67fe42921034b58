/** Connects the parts with which a member of local steps returns exactly, and helps others to. */

import type { Mesh, Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import { callTimeoutMs } from '../../peer/limits/requests.ts'
import type { Greeter } from '../../peer/messages/greeter.ts'
import type { Witnesses } from '../../peer/services/witnesses.ts'
import type { ReturnService } from '../../protocols/return-service.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { CommonBase, type HeldModel } from './common-base.ts'
import { chooseEntryRound, type EntryRequest, type EntryRules } from './entry-round.ts'
import { RecentRounds } from './recent-rounds.ts'

export interface ExactReturns {
  readonly rounds: Pick<RecentRounds, 'attest'>
  readonly base: Pick<CommonBase, 'unawareStep' | 'noteReturn'>
  readonly chooseRound: (request: EntryRequest) => Promise<Step | undefined>
  readonly service: Omit<ReturnService, 'onReplayed' | 'onDiverged'>
}

interface ExactReturnsOptions {
  readonly swarm: ResolvedSwarm
  readonly mesh: Pick<Mesh, 'members'>
  /** The number of changes of the roster so far. */
  readonly changes: number
  readonly witnesses: Witnesses
  readonly rules: EntryRules
  readonly greeter: Pick<Greeter, 'states'>
  /** The models that this member keeps for the downloads of returning members. */
  readonly served: { release(isDone: (peer: PeerId) => boolean): void }
  readonly ownModel: HeldModel
  /** How long a member may take to send a whole model. */
  readonly modelTimeoutMs: Milliseconds
}

export function openExactReturns(options: ExactReturnsOptions): ExactReturns {
  const { swarm, mesh, changes, witnesses, rules, served, ownModel } = options
  const { steps } = swarm.settings.training
  const members = mesh.members.map(({ peer }) => peer)
  const rounds = new RecentRounds(witnesses, changes, swarm.window)
  const base = new CommonBase({ ...witnesses, members, rounds, ownModel })
  const settlingMs = callTimeoutMs + options.modelTimeoutMs
  const isActive = (peer: PeerId) =>
    (options.greeter.states.get(peer)?.reached ?? 0) >= Math.max(1, rules.reached - 1)
  return {
    rounds,
    base,
    chooseRound: (request) => chooseEntryRound(request, { ...witnesses, steps, rules, settlingMs, isActive }),
    service: {
      noteInputs(step, inputs) {
        rounds.add(step, inputs)
        served.release((peer) => inputs.senders.includes(peer))
      },
      inputsOf: (step, signal, isEnding) => rounds.ofOthers(step, signal, isEnding),
      awaitContact: (step, signal, onCutOff) => rounds.awaitContact(step, signal, onCutOff),
      hasDivergedIn: (step, signal) => rounds.hasDivergedIn(step, signal),
      shouldRebase: (question) => base.shouldRebase(question),
    },
  }
}
