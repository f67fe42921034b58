import type { Evaluation } from '../../../model/learner.ts'
import { withComputedMetrics } from '../../computed-metrics.ts'
import type { ModelScore } from '../../runs/arm-learners.ts'

/**
 * Converts what a script has reported. The metrics of a training describe a local model, which can look well although
 * an attack has ruined the global one. So they never count as loss or accuracy, and their names begin with `train_`.
 */
export function scoreOfScript({ loss, accuracy, samples, fromScript, cases }: Evaluation): ModelScore {
  const metrics = fromScript?.metrics ?? {}
  if (fromScript?.source === 'evaluation') {
    const figures = withComputedMetrics({ loss, accuracy, metrics }, fromScript.computed)
    return {
      ...figures,
      accuracy: Number.isNaN(figures.accuracy) ? null : figures.accuracy,
      samples,
      ...(cases?.scored && { cases: cases.scored }),
    }
  }

  const ofTraining = Object.entries({ loss, accuracy, ...metrics })
    .filter(([, value]) => !Number.isNaN(value))
    .map(([name, value]) => [name.startsWith('train') ? name : `train_${name}`, value])
  return { loss: Number.NaN, accuracy: null, metrics: Object.fromEntries(ofTraining) }
}
