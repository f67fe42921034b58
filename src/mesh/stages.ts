/**
 * An exchange in two stages: members first send commitments, close that stage, and then send their values.
 *
 * The first stage contains the wait for the others' computing, and the second one the transfer. Both are one exchange
 * for the accounts. A member has one deadline for both, so the second stage gives it the time that it has not used in
 * the first, and a *margin* for the additional messages. docs/reference/PROOFS.md 6 has the bounds.
 */
import type { Milliseconds, PeerId, Tag } from './mesh.ts'

export type Stage = 'first' | 'second'

/** The kind of the message by which a member says that it has ended the first stage. */
export const closingKind = 'close'

/** The margin under a fixed deadline, which must be at least eight message delays long. */
export function fixedMarginMs(deadlineMs: Milliseconds): Milliseconds {
  return deadlineMs / 8
}

/** What the second stage must know of the first. */
export interface FirstStage {
  readonly tag: Tag
  readonly beganAt: Milliseconds
  readonly quorumAt: Milliseconds
  readonly endedAt: Milliseconds
  readonly arrivals: ReadonlyMap<PeerId, Milliseconds>
  /** The members that have sent a valid value, and were connected throughout. */
  readonly answered: readonly PeerId[]
  /** The members whose attendance in this exchange is already recorded. */
  readonly recorded: ReadonlySet<PeerId>
}

/** Carries a completed first stage to its second one. */
export class Stages {
  #first: FirstStage | undefined

  /** `FirstStage.answered`, between the two stages. */
  get answered(): readonly PeerId[] {
    return this.#first?.answered ?? []
  }

  /** Returns the first stage that the exchange continues. A second stage without one is an ordinary exchange. */
  begin({ step, phase, round }: Tag, stage: Stage | undefined): FirstStage | undefined {
    const first = this.#first
    this.#first = undefined
    if (stage !== 'second' || first === undefined) return undefined
    return first.tag.step === step && first.tag.phase === phase && first.tag.round === round
      ? first
      : undefined
  }

  endFirst(first: FirstStage): void {
    this.#first = first
  }
}

/** Returns the time at which an exchange with a fixed deadline stops waiting for the members `awaited`. */
export function fixedEnd(
  deadlineMs: Milliseconds,
  { beganAt, quorumAt }: Pick<FirstStage, 'beganAt' | 'quorumAt'>,
  awaited: readonly PeerId[],
  first: FirstStage | undefined,
): Milliseconds {
  // A quorum overtakes the members that attackers hold up. These then need time to finish and to send.
  const [afterStart, afterQuorum] = [beganAt + deadlineMs, quorumAt + 0.75 * deadlineMs]
  if (first === undefined) return Math.max(afterStart, afterQuorum)
  const arrivedAt = Math.min(
    first.endedAt,
    ...awaited.map((peer) => first.arrivals.get(peer) ?? first.endedAt),
  )
  const lateMs = Math.max(0, arrivedAt - first.quorumAt)
  return Math.max(
    afterStart - (arrivedAt - first.beganAt),
    Math.max(quorumAt, afterQuorum - lateMs) + fixedMarginMs(deadlineMs),
  )
}
