/**
 * Chooses the round in which a member of local steps enters a run that is under way. Two things must hold for it:
 * - The others have completed the round before, so that the member downloads exactly the model that they train.
 * - They have learnt of its return before they fixed their updates (common-base.ts).
 */

import type { Milliseconds, PeerId, Step } from '../../messaging/mesh.ts'
import { callTimeoutMs } from '../../peer/limits/requests.ts'
import type { AttestationAnswer } from '../../peer/services/attestations.ts'
import { attestedStep, attestersOf, newestFirst } from '../../peer/services/claims.ts'
import { otherTrainers, pollWitnesses, type Witnesses } from '../../peer/services/witnesses.ts'

/** The daemon's conclusions from the members' hellos and messages. */
export interface EntryRules {
  /** The latest step that at least one honest member has certainly reached. */
  readonly reached: Step
  /** Whether this member can skip to `step` without making the others skip too. */
  maySkipAlone(step: Step): boolean
}

export interface EntryOptions extends Witnesses {
  readonly steps: Step
  readonly rules: EntryRules
  /** How long the others may take to attest a round's model, once some of them are past that round. */
  readonly settlingMs: Milliseconds
  /** Whether a member has signed a message of a recent round. Others forward it before that member is connected. */
  readonly isActive: (peer: PeerId) => boolean
}

export interface EntryRequest {
  /** The first round that this member may take. */
  readonly earliest: Step
  /** How many rounds it has already let pass for the sake of the others' updates. */
  readonly yielded: number
  /** Moves this member to a round, and tells the others. */
  readonly enter: (step: Step) => void
  readonly signal: AbortSignal
}

type Answers = ReadonlyMap<PeerId, AttestationAnswer>

/** Returns undefined if this member should let the round pass that it has last given to `enter`. */
export async function chooseEntryRound(
  { earliest, yielded, enter, signal }: EntryRequest,
  options: EntryOptions,
): Promise<Step | undefined> {
  const { trainers, f, steps, quorum, rules } = options
  if (earliest > steps) return earliest
  enter(earliest)
  let answers = await awaitModelOf(earliest - 1, options, signal)
  const completed = attestedStep(newestFirst(answers, trainers), f)
  const step = Math.min(Math.max(earliest, completed + 1), steps)
  if (step > earliest) {
    enter(step)
    answers = await awaitModelOf(step - 1, options, signal)
  }
  // In round 1, all positions are the first model.
  const unaware = [...answers.values()].filter(({ unawareStep = 0 }) => step > 1 && unawareStep >= step)
  // Attackers could demand a yield for ever, and rounds may be faster than this member's announcements.
  const mayYield = yielded < (unaware.length > f ? 2 : 1)
  // Among members that resume together, none yields. A liar could otherwise make them skip round after round.
  const underWay = takingPartIn(step - 1, options).filter((peer) => options.firstStepOf(peer) > 0)
  const isNeeded = underWay.length < quorum || !rules.maySkipAlone(step + 1)
  return unaware.length > 0 && mayYield && !isNeeded ? undefined : step
}

/** Waits until the others attest the model after `step`, unless they cannot complete that round. */
function awaitModelOf(step: Step, options: EntryOptions, signal: AbortSignal): Promise<Answers> {
  const { trainers, f, quorum, isConnected, rules, graceMs, settlingMs, clock } = options
  const peers = otherTrainers(options)
  let settlesBy = Number.POSITIVE_INFINITY
  /** The last time at which enough members were seen to work on that round. */
  let workingAt = Number.NEGATIVE_INFINITY
  return pollWitnesses<Answers>(options, {
    question: { entering: step + 1 },
    isFinal: ({ model }) => model !== undefined && model.step >= step,
    decide(answers, waitedMs) {
      const unanswered = peers.filter((peer) => isConnected(peer) && !answers.has(peer)).length
      if (unanswered > f || (unanswered > 0 && waitedMs < graceMs)) return undefined
      const isUnknown = (peer: PeerId) => !answers.has(peer) || options.firstStepOf(peer) === 0
      if (peers.filter(options.isActive).some(isUnknown) && waitedMs < 2 * graceMs) return undefined
      const current = newestFirst(answers, trainers).filter((claim) => claim.step >= step)
      if (attestersOf(current, f).length > 0 || current.length > 2 * f) return answers
      // The others may need this member for the agreement that follows the round.
      if (rules.reached > step || current.length > f)
        settlesBy = Math.min(settlesBy, clock.now() + settlingMs)
      const working = takingPartIn(step, options).filter((peer) => answers.get(peer)?.model !== undefined)
      // These may be attackers, so the benefit of the doubt ends.
      const presumed = waitedMs < callTimeoutMs ? unanswered : 0
      if (working.length + presumed >= quorum) workingAt = clock.now()
      // A member whose connection has just broken may still be working.
      const cutOff = peers.filter((peer) => !isConnected(peer) && options.isActive(peer))
      const mayWork = working.length + presumed + cutOff.length >= quorum
      return mayWork && clock.now() < Math.min(settlesBy, workingAt + callTimeoutMs) ? undefined : answers
    },
    signal,
  })
}

function takingPartIn(step: Step, witnesses: Witnesses): PeerId[] {
  const { isConnected, firstStepOf } = witnesses
  return otherTrainers(witnesses).filter((peer) => isConnected(peer) && firstStepOf(peer) <= step)
}
