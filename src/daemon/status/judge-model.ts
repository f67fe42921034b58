/** Judges one measurement of the swarm's model on this member's records. */

import type { LabelCheck } from '../../data/label-check.ts'
import type { Evaluation } from '../../model/learner.ts'
import type { LabelCheckState } from '../../results/status/status.ts'
import { usualName } from '../../util/metric-names.ts'
import type { SiteFinding } from './errors.ts'

/** A model has learned if its mean AUC over pairs of classes is above this. */
export const goodFit = 0.75
const poorFit = 0.65
const chanceFit = 0.55
/** A difference of this many standard errors is no accident, among at most ten pairs. */
const clearErrors = 3
/** Random labels get an AUC this many standard errors above 0.5 in one check of 40. */
const confirmingErrors = 2
/**
 * A weak model reverses some of many pairs by itself. On correct MNIST, models with a mean AUC of up to 0.88 gave a pair
 * as little as 0.08. So below `strongFit`, only a pair below `fullyReversed` counts.
 */
const [strongFit, fullyReversed] = [0.9, 0.05]
/** Among three classes, a swap changes every pair, so the mean AUC does not show whether the model is weak. */
const pairsOfThreeClasses = 3
const maxSpreadRatio = 10
/** Metrics of fewer records say too little. */
const minRecords = 30

/** What the other members have published. f liars cannot move a value beyond all honest ones in the alarming direction. */
export interface Others {
  readonly fit: number | undefined
  readonly leastSpread: number | undefined
  readonly mostSpread: number | undefined
}

/** @param firstLoss the loss of the run's first model; undefined once a later one was clearly better, as before overfitting */
export function judgeModel(evaluation: Evaluation, others: Others, firstLoss = 0): SiteFinding | undefined {
  // Lesions may be so rare that one set has none.
  const used = evaluation.labelChecks?.filter(({ records }) => records > 0) ?? []
  if (used.length > 0 && used.every((one) => one.hasEmptyMasks)) return { code: 'FINDING_EMPTY_MASKS' }
  if (!used.some(({ pairs }) => pairs)) return judgeMetrics(evaluation, firstLoss)
  const found = used.flatMap((check) => judgePairs(check, others) ?? [])
  return found.find(({ code }) => code === 'FINDING_EXCHANGED') ?? found[0]
}

/** Whether a measurement without a finding is good enough to withdraw the earlier one with this code. */
export function isRefuted(code: string, evaluation: Evaluation, others: Others, firstLoss?: number): boolean {
  // After a restart, the others' figures are unknown at first.
  if (code === 'FINDING_SCALE') return others.fit !== undefined
  const all = evaluation.labelChecks?.flatMap(({ pairs }) => pairs ?? []) ?? []
  if (code === 'FINDING_EXCHANGED' && all.some(({ worst }) => worst.auc < 0.5 - worst.error)) return false
  return all[0] ? all[0].auc > poorFit : !(evaluation.loss >= Number(firstLoss))
}

/** The lack of a finding clears nobody. Labels count as checked only if the model's scores confirm or contradict them. */
export function labelCheckState(
  { labelChecks = [] }: Evaluation,
  { hasFinding, isSuspect }: { readonly hasFinding: boolean; readonly isSuspect: boolean },
): LabelCheckState {
  const used = labelChecks.filter(({ records }) => records > 0)
  if (used.length === 0) return 'no-labels'
  if (used.every((one) => one.hasOneClass || one.hasEmptyMasks)) return 'one-class'
  if (hasFinding && used.some(({ pairs }) => pairs)) return 'checked'
  const large = used.flatMap(({ records, pairs }) => (pairs && records >= minRecords ? pairs : []))
  if (large.length === 0) return 'few-samples'
  const isConfirmed = large.some(({ auc, error }) => auc > 0.5 + confirmingErrors * error)
  return isConfirmed && !isSuspect && !large.some(hasReversedPair) ? 'checked' : 'inconclusive'
}

type Pairs = NonNullable<LabelCheck['pairs']>

function hasReversedPair({ count, worst }: Pairs): boolean {
  // The lowest of k normal values falls like sqrt(2 ln k).
  const errors = Math.sqrt(clearErrors ** 2 + 2 * Math.log(Math.max(1, count / 10)))
  return worst.auc < 0.5 - errors * worst.error
}

function weaknessExplainsReversal({ auc, count, worst }: Pairs, othersFit: number): boolean {
  const isWeak = auc > 0.5 && Math.max(auc, othersFit) < strongFit
  return isWeak && count > pairsOfThreeClasses && worst.auc >= fullyReversed
}

function judgePairs({ records, pairs }: LabelCheck, others: Others): SiteFinding | undefined {
  const { fit = 0, leastSpread = 0, mostSpread = 0 } = others
  if (pairs === undefined) return undefined
  const { auc, error, spread, worst } = pairs
  const isExchanged = hasReversedPair(pairs) && !weaknessExplainsReversal(pairs, fit)
  // A reversed pair is significant by itself. But a few samples of unusual classes can differ from other sites in any way.
  if (records < minRecords) return isExchanged ? { code: 'FINDING_EXCHANGED', ...worst } : undefined
  // Other units come first, because they can also reverse a pair.
  if (mostSpread > 0 && spread > maxSpreadRatio * mostSpread)
    return { code: 'FINDING_SCALE', ratio: spread / mostSpread }
  if (isExchanged) return { code: 'FINDING_EXCHANGED', ...worst }
  if (spread < leastSpread / maxSpreadRatio) return { code: 'FINDING_SCALE', ratio: spread / leastSpread }
  if (auc > Math.max(goodFit, fit) - clearErrors * error) return undefined
  if (fit > goodFit && auc < poorFit) return { code: 'FINDING_UNFIT', records, auc, others: fit }
  return auc < chanceFit ? { code: 'FINDING_CHANCE', records, auc } : undefined
}

/** The weaker test for a member without labels and scores. */
function judgeMetrics(evaluation: Evaluation, firstLoss: number): SiteFinding | undefined {
  const { loss, accuracy, samples, fromScript } = evaluation
  if (samples > 0 && samples < minRecords) return undefined
  const [, auc] = Object.entries(fromScript?.metrics ?? {}).find(([name]) => usualName(name) === 'auc') ?? []
  // Libraries report an AUC of 0 for records of one class.
  if (auc)
    return auc < 1 / 3 ? { code: 'FINDING_WORSE', metric: 'AUC', value: auc, expected: 0.5 } : undefined
  // An unusual mix of classes raises the loss too, but seldom makes most answers wrong.
  const hasRisen = firstLoss > 0 && loss > firstLoss * (accuracy < 1 / 3 ? 1.1 : 1.5) && !(accuracy > 0.5)
  return hasRisen ? { code: 'FINDING_WORSE', metric: 'loss', value: loss, expected: firstLoss } : undefined
}
