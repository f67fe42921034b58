/** Brings a member of robust local steps to the others' step and model, after an absence or a slow round. */
import type { Step } from '../../mesh/mesh.ts'
import { withChildSignal } from '../../util/signal.ts'
import { chooseModel, isCoarse } from './coarse-positions.ts'
import { catchUpMs } from './plain-rounds.ts'
import { agreeIfDue, approachOthers, type LocalStepsRun, loadModel } from './round.ts'

export interface RoundStart {
  readonly step: Step
  readonly w: Float32Array
  /** True if the others would not wait for this member's local steps, so that it must skip them. */
  readonly isInHurry: boolean
}

interface Place extends Pick<RoundStart, 'step' | 'w'> {
  /** The step that the others had reached when this member caught up. */
  readonly joined?: Step
}

/**
 * Returns the step that this member must take next, and its model for that step. These are `next` and `own`, unless the
 * member has missed a step (`isBehind`) or the others are two steps ahead.
 */
export async function catchUp(
  run: LocalStepsRun,
  next: Step,
  own: Float32Array,
  isBehind: boolean,
): Promise<RoundStart> {
  const { mesh, exchange, options } = run
  const { firstStep = 1 } = options
  mesh.advance(next)
  let place: Place = { step: next, w: own }
  if (isBehind) place = await joinOthers(run, place)
  while (exchange.reached > place.step + 1) place = await joinOthers(run, place)
  const start = { step: place.step, w: place.w, isInHurry: !exchange.beginTraining(place.step, place.joined) }

  // The agreement after the previous step belongs to this step, so the others may be waiting for this member.
  if (start.step !== firstStep || firstStep === 1 || (place.joined ?? 0) >= firstStep) return start
  const w = (await agreeIfDue(run, firstStep - 1, start.w))?.after ?? start.w
  await loadModel(run, w)
  return { ...start, w }
}

async function joinOthers(run: LocalStepsRun, from: Place): Promise<Place> {
  const { mesh, exchange, optimiser, timer, options } = run
  // The others are still in the step that they have reached. This member joins them there.
  // If it went one step further, groups of members could overtake each other for ever.
  const joined = Math.min(options.steps, exchange.reached)
  const { modelStep = 0 } = options
  const step = Math.max(from.step, joined, modelStep + 1)
  mesh.advance(step)
  const hasPositions = await timer.exchange(() => waitForPositions(run, step - 1))
  // A state transfer may have brought the result of that step already.
  const isCurrent = modelStep > 0 && modelStep === step - 1
  if (!isCurrent && !hasPositions) optimiser.markOutdated()
  if (isCurrent || !hasPositions) return { step, w: from.w, joined }
  const round = await approachOthers(run, step - 1, from.w)
  const w = isCoarse(run, step - 1)
    ? optimiser.skip(step - 1, await chooseModel(run, from.w, round.after))
    : await optimiser.catchUp(step - 1, round)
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
      mesh.clock.sleep(catchUpMs, { signal: sleeping }).then(() => false),
    ]),
  )
}
