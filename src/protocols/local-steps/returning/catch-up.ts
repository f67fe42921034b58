/** Brings a member of robust local steps to the others' step and model, after an absence or a slow round. */

import type { Step } from '../../../messaging/mesh.ts'
import { withChildSignal } from '../../../util/signal.ts'
import type { ResumedRound } from '../../round-saver.ts'
import { agreeIfDue, approachOthers, type LocalStepsRun, loadModel } from '../stages.ts'
import type { MissedRounds } from './missed-rounds.ts'

export interface RoundStart {
  readonly step: Step
  readonly w: Float32Array
  /** True if the others would not wait for this member's local steps, so that it must skip them. */
  readonly isTooLateToTrain: boolean
}

interface Place extends Pick<RoundStart, 'step' | 'w'> {
  /** The step that the others had reached when this member caught up. */
  readonly joined?: Step
}

/** Where a member is between two rounds. */
export interface CatchUpProgress {
  /** The first step in which it may publish. */
  readonly next: Step
  readonly w: Float32Array
  /** The first round that the others have completed and that `w` lacks, if any. 0 if its number is unknown. */
  readonly missed?: Step | undefined
}

/** Returns where the protocol begins. */
export function firstProgress({ options }: LocalStepsRun, w: Float32Array): CatchUpProgress {
  const { firstStep = 1, modelStep = 0, isBehind = firstStep > 1 } = options
  if (!isBehind) return { next: firstStep, w }
  const isCurrent = modelStep > 0 && modelStep >= firstStep - 1
  return isCurrent ? { next: modelStep + 1, w } : { next: firstStep, w, missed: 0 }
}

/**
 * Returns the step that this member must take next, and its model for that step. It computes the rounds that it has
 * missed as the others did. Only if they cannot tell it how, it estimates their model.
 */
export async function catchUp(
  run: LocalStepsRun,
  rounds: MissedRounds,
  { next, w: own, missed }: CatchUpProgress,
): Promise<RoundStart> {
  const { mesh, exchange, options } = run
  const { firstStep = 1, modelStep = 0, isBehind } = options
  mesh.advance(next)
  if (next === options.resumed?.step) return resume(run, rounds, options.resumed, own)
  const first = missed ?? next
  const isOvertaken = missed !== undefined || exchange.reached > next + 1
  const replayed = first > 0 ? await rounds.replay(first, own, isOvertaken) : { step: first, w: own }
  const hasTransfer = isBehind && next === modelStep + 1
  let place: Place = replayed
  if (replayed.step < next) place = await estimateModel(run, { step: next, w: own })
  else if (replayed.step > first || hasTransfer) place = { ...replayed, joined: exchange.reached }
  while (exchange.reached > place.step + 1) place = await estimateModel(run, place)
  const start = {
    step: place.step,
    w: place.w,
    isTooLateToTrain: !exchange.beginTraining(place.step, place.joined),
  }

  // The agreement after the previous step belongs to this step, so the others may be waiting for this member.
  if (start.step !== firstStep || firstStep === 1 || hasTransfer || (place.joined ?? 0) >= firstStep)
    return start
  const w = (await agreeIfDue(run, firstStep - 1, start.w))?.after ?? start.w
  await loadModel(run, w)
  return { ...start, w }
}

/** A member with a saved round never estimates. If it cannot replay what it has missed, it downloads the model. */
async function resume(
  { mesh, exchange, options }: LocalStepsRun,
  rounds: MissedRounds,
  { step, missedUntil }: ResumedRound,
  w: Float32Array,
): Promise<RoundStart> {
  const place = missedUntil === undefined ? { step, w } : await rounds.replay(step, w, true)
  if (place.step <= (missedUntil ?? 0)) options.returns?.onDiverged()
  // The exchange must first read the closings that lie in the inbox.
  await mesh.clock.sleep(1, { signal: options.signal })
  options.signal.throwIfAborted()
  return { ...place, isTooLateToTrain: !exchange.beginTraining(place.step, undefined) }
}

/** Aggregates the others' latest positions. */
async function estimateModel(run: LocalStepsRun, from: Place): Promise<Place> {
  const { mesh, exchange, optimiser, timer, options } = run
  // The others are still in the step that they have reached. This member joins them there.
  // If it went one step further, groups of members could overtake each other for ever.
  const joined = Math.min(options.steps, exchange.reached)
  const step = Math.max(from.step, joined)
  mesh.advance(step)
  const hasPositions = await timer.exchange(() => waitForPositions(run, step - 1))
  if (!hasPositions) {
    optimiser.markOutdated()
    return { step, w: from.w, joined }
  }
  const round = await approachOthers(run, step - 1, from.w)
  const w = await optimiser.catchUp(step - 1, round)
  await loadModel(run, w)
  return { step, w, joined }
}

/**
 * Waits until this member knows enough positions to run the rule. Returns true on success, and false if `catchUpMs`
 * passes first.
 */
async function waitForPositions(run: LocalStepsRun, step: Step): Promise<boolean> {
  const { mesh, positions } = run
  const { signal } = run.options
  return withChildSignal(signal, (sleeping) =>
    Promise.race([
      // With the longer signal, because requests for the positions of further members continue after the wait.
      positions.after(step, run.exchange.neededPositions, signal).then(() => true),
      mesh.clock.sleep(run.exchange.catchUpMs, { signal: sleeping }).then(() => false),
    ]),
  )
}
