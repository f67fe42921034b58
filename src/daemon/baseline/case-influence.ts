/** Splits a metric into each case's influence on it. The variance of a difference between two models follows from these. */
import { AucSum } from '../../data/auc-sum.ts'
import type { Cases, ScoredCases } from '../../data/cases.ts'
import { usualName } from '../../util/metric-names.ts'

export interface Influences {
  /** The metric, as the cases give it. */
  readonly value: number
  /** For each case, its term in the metric, or in the metric's linear approximation. */
  readonly terms: Float64Array
  /** Each case's class, if the metric weighs the classes and not the cases. */
  readonly strata?: Int32Array | undefined
}

const sumOf = (values: Float64Array) => values.reduce((sum, value) => sum + value, 0)

function meanOf(values: Float64Array): Influences {
  const terms = values.map((value) => value / values.length)
  return { value: sumOf(terms), terms }
}

/** Returns the influences on g(metric), given g's value and its slope there. */
export function transformed({ terms, strata }: Influences, value: number, slope: number): Influences {
  return { value, terms: terms.map((term) => slope * term), strata }
}

/** Returns the mean over the classes, of which those without a value do not count. */
function macroMean(
  cases: ScoredCases,
  ofClass: (cases: ScoredCases, label: number) => Influences,
): Influences {
  const terms = new Float64Array(cases.labels.length)
  let [sum, count] = [0, 0]
  for (const label of new Set(cases.labels)) {
    const one = ofClass(cases, label)
    sum += one.value
    count += 1
    for (let i = 0; i < terms.length; i++) terms[i] = (terms[i] as number) + (one.terms[i] as number)
  }
  return { value: sum / count, terms: terms.map((term) => term / count), strata: cases.labels }
}

/** A case's term is its placement, divided by the number of cases of its kind. */
function aucOf({ classes, labels, logOdds }: ScoredCases, label: number): Influences {
  const scoreOf = (i: number) => logOdds[i * classes.length + label] as number
  const order = Uint32Array.from(labels.keys()).sort((a, b) => scoreOf(a) - scoreOf(b))
  const positives = labels.filter((one) => one === label).length
  const negatives = labels.length - positives
  const sum = new AucSum(positives, negatives)
  const terms = new Float64Array(labels.length)
  for (let start = 0, end = 0; start < order.length; start = end) {
    while (end < order.length && scoreOf(order[end] as number) === scoreOf(order[start] as number)) end++
    const tied = order.subarray(start, end)
    const tiedPositives = tied.filter((i) => labels[i] === label).length
    const { ofPositive, ofNegative } = sum.addLevel(tiedPositives, tied.length - tiedPositives)
    for (const i of tied) terms[i] = labels[i] === label ? ofPositive / positives : ofNegative / negatives
  }
  return { value: sum.value, terms, strata: labels }
}

function recallOf({ labels, predicted }: ScoredCases, label: number): Influences {
  const size = labels.filter((one) => one === label).length
  const terms = Float64Array.from(labels, (one, i) => Number(one === label && predicted[i] === label) / size)
  return { value: sumOf(terms), terms, strata: labels }
}

function f1Of({ labels, predicted }: ScoredCases, label: number): Influences {
  const total = [labels, predicted].reduce((sum, all) => sum + all.filter((one) => one === label).length, 0)
  const value = (2 * labels.filter((one, i) => one === label && predicted[i] === label).length) / total
  const terms = Float64Array.from(labels, (one, i) =>
    predicted[i] === label ? (2 * Number(one === label) - value) / total : 0,
  )
  return { value, terms, strata: labels }
}

function crossEntropies({ classes, labels, logOdds }: ScoredCases): Float64Array {
  return Float64Array.from(labels, (label, i) => {
    const odds = logOdds[i * classes.length + label] as number
    return Math.max(-odds, 0) + Math.log1p(Math.exp(-Math.abs(odds)))
  })
}

function classReadings(name: string, cases: ScoredCases): Influences[] {
  const { classes, labels, predicted } = cases
  const ifBinary = (read: () => Influences) => (classes.length === 2 ? [read()] : [])
  switch (name) {
    case 'accuracy':
      return [meanOf(Float64Array.from(labels, (label, i) => Number(predicted[i] === label)))]
    case 'auc':
      return [macroMean(cases, aucOf)]
    case 'balancedAccuracy':
      return [macroMean(cases, recallOf)]
    case 'f1':
      return [macroMean(cases, f1Of), ...ifBinary(() => f1Of(cases, 1))]
    case 'recall':
      return [...ifBinary(() => recallOf(cases, 1)), macroMean(cases, recallOf)]
    case 'specificity':
      return ifBinary(() => recallOf(cases, 0))
    default:
      return []
  }
}

function lossReadings(name: string, losses: Float64Array): Influences[] {
  const mean = meanOf(losses)
  const { value } = mean
  // A reward may be the negative loss, and Dice is usually 1 - loss.
  const plain = [mean, transformed(mean, -value, -1), transformed(mean, 1 - value, -1)]
  switch (name) {
    case 'perplexity':
      return [transformed(mean, Math.exp(value), Math.exp(value))]
    case 'rootMeanSquaredError':
      return [transformed(mean, Math.sqrt(value), 0.5 / Math.sqrt(value))]
    case 'meanAbsoluteError':
      return [mean, meanOf(losses.map(Math.sqrt))]
    default:
      return plain
  }
}

/**
 * Returns what a metric of this name may mean, such as the F1 score of one class or the mean of all. The caller must
 * check which of them gives the reported value.
 */
export function readingsOf(metric: string, { scored, losses }: Cases): Influences[] {
  const name = usualName(metric)
  const shares = scored ? classReadings(name, scored) : []
  return [
    ...shares,
    ...shares.map((share) => transformed(share, 100 * share.value, 100)),
    ...(losses ? lossReadings(name, losses) : []),
    ...(scored && name === 'loss' ? [meanOf(crossEntropies(scored))] : []),
  ]
}
