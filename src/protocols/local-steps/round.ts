/** One round of the default protocol, in its order: train, save, commit, reveal, combine. */
import type { StepReport } from '../../agreement/step-report.ts'
import type { BegunRound } from '../round-saver.ts'
import type { CatchUpProgress, RoundStart } from './returning/catch-up.ts'
import type { MissedRounds } from './returning/missed-rounds.ts'
import type { OwnBase } from './returning/own-base.ts'
import {
  approachOthers,
  encodeTraining,
  finishRound,
  type LocalStepsRun,
  type RoundMemory,
  takeLocalSteps,
} from './stages.ts'

interface MemberState {
  readonly memory: RoundMemory
  readonly missedRounds: MissedRounds
  readonly base: OwnBase
}

export async function* takeRound(
  run: LocalStepsRun,
  { memory, missedRounds, base }: MemberState,
  { step, w: start, isTooLateToTrain }: RoundStart,
): AsyncGenerator<StepReport, CatchUpProgress, undefined> {
  const { mesh, learner, positions, exchange, timer, store, options } = run
  const { saver, resumed } = options
  const begun: BegunRound = {
    step,
    isTooLateToTrain,
    withPositions: (use) => positions.withSaved(step, use),
  }
  await saver?.beginRound(begun)

  // Train, unless an earlier process has.
  const stored = step === resumed?.step ? resumed.update : undefined
  const trained = isTooLateToTrain || stored ? start : await takeLocalSteps(run, step, start)
  const rebases = !stored && (await base.rebasesIn(step))
  positions.setStartModel(start)
  const update = stored ?? (await encodeTraining(run, { step, start, trained, rebases }))

  // Save, commit, reveal. After a crash, this member signs the saved bytes again, and so cannot contradict itself.
  const isComplete = await timer.exchange(async () => {
    const sealed = await exchange.seal(step, update)
    await saver?.store?.(sealed.messages)
    await sealed.commit()
    return sealed.reveal(() => missedRounds.waitIfCutOff(step))
  })
  positions.setStartModel(undefined)
  if (!isComplete) {
    await saver?.endExchange(begun)
    return { next: step + 1, w: start, missed: step }
  }

  // Combine: move towards the positions.
  const inputs = await missedRounds.inputsIfInDoubt(step, start)
  const round = await approachOthers(run, step, start, { ...memory, inputs })
  await saver?.endExchange(begun)
  if (!round.missing.includes(mesh.self)) base.noteUsed(step)
  // The result may have taken the place of `trained`. The learner still has that model.
  const ownModel = async () =>
    trained && trained !== round.after ? trained : learner.parameters(store.models.take(round.after))
  // A member that is alone has nothing to combine, so it need not accept the rounding of its update.
  const isAlone = mesh.members.length === 1 && !stored
  const w = yield* finishRound(run, step, round, isAlone ? await ownModel() : round.after)
  return { next: step + 1, w }
}
