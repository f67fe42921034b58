/** The other members, as those whom a member asks about models and rounds. */
import type { Clock, Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import type { AskForAttestation, AttestationAnswer, AttestationQuestion } from './attestations.ts'
import { type Poll, pollMembers } from './poll-members.ts'

export interface Witnesses {
  readonly self: PeerId
  /** The members whose answers count, in the order of the roster. An evaluator must not shape the model. */
  readonly trainers: readonly PeerId[]
  /** The largest number of attackers among `trainers`. */
  readonly f: number
  /** The number of trainers that a round needs, this member included. */
  readonly quorum: number
  readonly ask: AskForAttestation
  readonly isConnected: (peer: PeerId) => boolean
  /** Returns the first round in which a member takes part, according to its hello; 0 without one. */
  readonly firstStepOf: (peer: PeerId) => Step
  /** The time that a connected member gets to answer, if it may be an attacker. */
  readonly graceMs: Milliseconds
  readonly clock: Clock
}

export const otherTrainers = ({ self, trainers }: Witnesses): PeerId[] =>
  trainers.filter((peer) => peer !== self)

interface WitnessPoll<Result> extends Omit<Poll<AttestationAnswer, Result>, 'peers' | 'ask' | 'clock'> {
  /** @default the other trainers */
  readonly peers?: readonly PeerId[]
  /** @default which model a member holds */
  readonly question?: AttestationQuestion
}

/** Like `pollMembers`, for attestations. */
export function pollWitnesses<Result>(witnesses: Witnesses, poll: WitnessPoll<Result>): Promise<Result> {
  const ask = (peer: PeerId) => witnesses.ask(peer, poll.question)
  return pollMembers({ peers: otherTrainers(witnesses), ask, clock: witnesses.clock, ...poll })
}
