/** The ROC curve, the precision-recall curve and the calibration curve of one class. */
import type { ClassScores, PooledCalibration } from './pooled-scores.ts'
import { countCases, type ScoreLevel } from './score-points.ts'
import { probabilityOf } from './score-report.ts'

/** A point follows once sensitivity and specificity have together moved this far. That gives about 100 points. */
const rocStep = 0.02

/** Returns points from the highest threshold to the lowest. A case counts as positive from the threshold on. */
export function rocCurve(levels: readonly ScoreLevel[]): ClassScores['roc'] {
  const total = countCases(levels)
  const above = { positives: 0, negatives: 0 }
  const curve = [{ threshold: 1, sensitivity: 0, specificity: 1 }]
  const stepOf = ({ positives, negatives }: typeof total) =>
    positives / total.positives + negatives / total.negatives
  let drawn = 0
  for (let i = levels.length - 1; i >= 0; i--) {
    const [level, next] = [levels[i] as ScoreLevel, levels[i - 1]]
    above.positives += level.positives
    above.negatives += level.negatives
    // A long stretch of tied cases is a straight line, which needs a point at its start too.
    if (next !== undefined && stepOf(above) - drawn < rocStep && stepOf(next) < rocStep) continue
    drawn = stepOf(above)
    curve.push({
      threshold: thresholdBetween(level, next),
      sensitivity: above.positives / total.positives,
      specificity: 1 - above.negatives / total.negatives,
    })
  }
  return curve
}

/** A point follows once the recall has risen this far. That gives up to about 100 points. */
const recallStep = 0.01

/** Returns points from the highest threshold to the lowest. Each is the first with its recall. */
export function precisionRecallCurve(levels: readonly ScoreLevel[]): ClassScores['precisionRecall'] {
  const { positives: all } = countCases(levels)
  const lowestPositive = levels.findIndex(({ positives }) => positives > 0)
  const curve: ClassScores['precisionRecall'] = []
  let [found, taken, drawn] = [0, 0, 0]
  for (let i = levels.length - 1; i >= lowestPositive; i--) {
    const [level, next] = [levels[i] as ScoreLevel, levels[i - 1]]
    found += level.positives
    taken += level.positives + level.negatives
    // A group's points stand for parts of cases.
    if (i > lowestPositive && found - drawn < Math.max(1, recallStep * all)) continue
    drawn = found
    curve.push({ threshold: thresholdBetween(level, next), recall: found / all, precision: found / taken })
  }
  return curve
}

const thresholdBetween = (level: ScoreLevel, below: ScoreLevel | undefined): number =>
  below === undefined ? 0 : probabilityOf((level.score + below.score) / 2)

const maxBins = 10
/** The observed share of fewer cases is mostly noise. */
const minBinCases = 20

/** Compares predicted probabilities with observed shares, in bins with about equally many cases. */
export function calibrationCurve(
  levels: readonly ScoreLevel[],
): Omit<PooledCalibration, 'sites' | 'grouping'> {
  const total = countCases(levels)
  const cases = total.positives + total.negatives
  const binCount = Math.max(1, Math.min(maxBins, Math.floor(cases / minBinCases)))
  const sums = Array.from({ length: binCount }, () => ({ cases: 0, predicted: 0, positives: 0 }))
  let [passed, predicted, squaredError] = [0, 0, 0]
  for (const { score, positives, negatives } of levels) {
    const [probability, weight] = [probabilityOf(score), positives + negatives]
    const bin = sums[Math.floor((binCount * (passed + weight / 2)) / cases)] as (typeof sums)[number]
    bin.cases += weight
    bin.predicted += weight * probability
    bin.positives += positives
    passed += weight
    predicted += weight * probability
    squaredError += positives * (1 - probability) ** 2 + negatives * probability ** 2
  }
  return {
    cases,
    predicted: predicted / cases,
    observed: total.positives / cases,
    brier: squaredError / cases,
    bins: sums
      .filter((bin) => bin.cases > 0)
      .map((bin) => ({
        cases: Math.round(bin.cases),
        predicted: bin.predicted / bin.cases,
        observed: bin.positives / bin.cases,
      })),
  }
}
