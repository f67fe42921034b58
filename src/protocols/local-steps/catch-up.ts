/** Brings a member of robust local steps to the others' step and model, after an absence or a slow round. */
import type { Step } from '../../mesh/mesh.ts'
import { withChildSignal } from '../../util/signal.ts'
import { chooseModel, isCoarse } from './coarse-positions.ts'
import {
  agreeIfDue,
  approachOthers,
  catchUpMs,
  type LocalStepsRun,
  loadModel,
  neededPositions,
} from './round.ts'

export interface RoundStart {
  readonly step: Step
  readonly w: Float32Array
  /** True if the others have finished the local steps of `step` already, so that this member must skip its own. */
  readonly isInHurry: boolean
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
  const { mesh, positions, options } = run
  const { f, firstStep = 1 } = options
  const isOvertaken = ({ step }: RoundStart) => positions.stepReachedBy(f + 1) > step + 1
  mesh.advance(next)
  let start: RoundStart = { step: next, w: own, isInHurry: false }
  if (isBehind) start = await joinOthers(run, start)
  while (isOvertaken(start)) start = await joinOthers(run, start)

  // The agreement after the previous step belongs to this step, so the others may be waiting for this member.
  if (start.step !== firstStep || firstStep === 1 || start.isInHurry) return start
  const w = (await agreeIfDue(run, firstStep - 1, start.w))?.after ?? start.w
  await loadModel(run, w)
  return { ...start, w }
}

async function joinOthers(run: LocalStepsRun, from: RoundStart): Promise<RoundStart> {
  const { mesh, positions, optimiser, timer, options } = run
  // The others are still in the step that they have reached. This member joins them there, without local
  // steps. If it went one step further, groups of members could overtake each other for ever.
  const reached = Math.min(options.steps, positions.stepReachedBy(options.f + 1))
  const { modelStep = 0 } = options
  const step = Math.max(from.step, reached, modelStep + 1)
  const isInHurry = reached >= step
  mesh.advance(step)
  const hasPositions = await timer.exchange(() => waitForPositions(run, step - 1))
  // A state transfer may have brought the result of that step already.
  const isCurrent = modelStep > 0 && modelStep === step - 1
  if (!isCurrent && !hasPositions) optimiser.markOutdated()
  if (isCurrent || !hasPositions) return { step, w: from.w, isInHurry }
  const round = await approachOthers(run, step - 1, from.w)
  const w = isCoarse(run, step - 1)
    ? optimiser.skip(step - 1, await chooseModel(run, from.w, round.after))
    : await optimiser.catchUp(step - 1, round)
  await loadModel(run, w)
  return { step, w, isInHurry }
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
      positions.after(step, neededPositions(run), signal).then(() => true),
      mesh.clock.sleep(catchUpMs, { signal: sleeping }).then(() => false),
    ]),
  )
}
