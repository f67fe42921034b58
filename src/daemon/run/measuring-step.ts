/** Decides which steps of a daemon's run measure the running statistics (agreement/measuring-round.ts). */
import { measuringStepOf, minMeasuredRounds, needsMeasuring } from '../../agreement/measuring-round.ts'
import type { Step } from '../../messaging/mesh.ts'
import { modelError } from '../../model/errors.ts'
import type { TrainOptions } from './train-options.ts'

/** Returns `MeasuringOptions.measuringStep`, and warns if the run is too short for it. */
export function chooseMeasuringStep({ swarm, layout, isEnded, tracker }: TrainOptions): Step | undefined {
  const { training, continues } = swarm.settings
  if (!needsMeasuring(swarm.plan, layout) || training.steps === 0) return undefined

  // After an early end, no step may train, so measuring costs no training.
  if (isEnded) return 1

  const step = measuringStepOf(swarm.plan, { layout, steps: training.steps, continuesAfter: continues?.step })
  if (step === undefined)
    tracker.findings.add(modelError({ code: 'MODEL_TOO_SHORT_TO_MEASURE', rounds: minMeasuredRounds }))
  return step
}
