/**
 * The uncertainty of the difference between two models on the same cases. Two models err mostly on the same cases, so it
 * is far smaller than that of either model's metric.
 *
 * It accounts for the choice of test cases, which it takes as independent, but not for the seed of the training.
 */
import type { Cases } from '../../data/cases.ts'
import { usualName } from '../../util/metric-names.ts'
import { type Influences, readingsOf, transformed } from './case-influence.ts'

export interface Uncertainty {
  readonly standardError: number
  /** The degrees of freedom of Student's t. */
  readonly degrees: number
}

/** Fewer cases all favour the same model too often by chance: five do so in 1 of 16 draws. */
const minUnanimous = 6

/**
 * For a mean, this is the paired t test. For the AUC of two classes, the variance is DeLong's. The degrees of freedom
 * are Satterthwaite's, rounded down, and keep the interval true where a class has few cases.
 */
export function uncertaintyOf(a: Influences, b: Influences): Uncertainty {
  const differences = Array.from(a.terms, (term, i) => term - (b.terms[i] as number))
  let [variance, spread] = [0, 0]
  const strata = [...Map.groupBy(differences, (_, i) => a.strata?.[i]).values()]
  for (const stratum of strata) {
    const size = stratum.length
    const mean = stratum.reduce((sum, one) => sum + one, 0) / size
    const squares = stratum.reduce((sum, one) => sum + (one - mean) ** 2, 0)
    // A few equal differences show no variance, although they have one. So their whole size counts as chance.
    const isUnanimous = size < minUnanimous && squares <= 1e-20 * mean ** 2
    const part = isUnanimous ? size * mean ** 2 : (squares * size) / (size - 1)
    variance += part
    spread += part ** 2 / Math.max(1, size - 1)
  }
  // Two models that agree on a class of a few cases may well differ on its next one.
  const fewest = Math.min(...strata.map(({ length }) => length))
  if (variance === 0 && fewest < minUnanimous)
    return { standardError: 1 / (fewest * strata.length), degrees: 1 }
  // What none of n cases shows may still occur in a share of 3 / n, which is about two standard errors.
  if (differences.every((difference) => difference === 0))
    return { standardError: 1.5 / fewest, degrees: fewest - 1 }

  const degrees = spread > 0 ? Math.floor(variance ** 2 / spread + 1e-6) : 1
  return { standardError: Math.sqrt(variance), degrees }
}

/** Whether the lists can be those of the same cases, in the same order. */
export function areSameCases(a: Cases, b: Cases): boolean {
  const [ofA, ofB] = [a.scored?.labels, b.scored?.labels]
  const hasSameLabels = ofA?.length === ofB?.length && (ofA ?? []).every((label, i) => label === ofB?.[i])
  return hasSameLabels && a.losses?.length === b.losses?.length
}

interface Reported {
  readonly value: number
  readonly cases: Cases
}

/** These are in the unit of the data, whereas the losses may be those of a normalised target. */
const scaledMetrics = ['meanAbsoluteError', 'rootMeanSquaredError']

/** Returns undefined unless the cases give both reported values. A script may define its metric in another way. */
export function pairedUncertainty(metric: string, a: Reported, b: Reported): Uncertainty | undefined {
  const ofB = readingsOf(metric, b.cases)
  const fits = readingsOf(metric, a.cases).flatMap((first, i) => {
    const second = ofB[i]
    if (second === undefined) return []
    const scale = scaledMetrics.includes(usualName(metric)) ? a.value / first.value : 1
    const scaled = (one: Influences) => transformed(one, scale * one.value, scale)
    const [x, y] = [scaled(first), scaled(second)]
    const uncertainty = uncertaintyOf(x, y)
    const misfit = Math.max(Math.abs(x.value - a.value), Math.abs(y.value - b.value))
    // A mean over unequal batches, or a rounded value, differs by too little to matter.
    const tolerance = Math.max(uncertainty.standardError / 4, 1e-5 * Math.abs(a.value))
    return misfit <= tolerance ? [{ uncertainty, misfit }] : []
  })
  return fits.sort((one, other) => one.misfit - other.misfit)[0]?.uncertainty
}
