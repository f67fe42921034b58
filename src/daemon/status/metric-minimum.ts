/** Applies the minimum count to the metrics that a member publishes. A metric that cannot be checked counts as too rare. */
import { type Minimum, warnOfFewValues } from '../../data/common/minimum-count.ts'
import { listSome } from '../../data/findings.ts'
import { minPerCheckedClass } from '../../data/label-check.ts'
import type { Evaluation } from '../../model/learner.ts'
import type { PublishedEvaluation } from '../../peer/services/published-metrics.ts'
import { weighsClasses } from '../../util/metric-names.ts'

/** Returns `f1` for the entries `f1_0`, `f1_0_1` and `f1_ill`. */
const listOfEntry = (name: string) => name.replace(/(?:_\d+)+$|_[^_]*$/, '')

const classSizesOf = ({ fromScript, figures, labelChecks }: Evaluation): readonly number[] =>
  fromScript?.classSizes ??
  figures?.byClass?.map(({ samples }) => samples) ??
  labelChecks?.[0]?.classSizes ??
  []

export class MetricMinimum {
  readonly #minimum: Minimum
  readonly #warned = new Set<string>()

  constructor(minimum: Minimum) {
    this.#minimum = minimum
  }

  /** Whether the metrics and the label check of `evaluation` may leave this member. */
  allows({ samples, loss, accuracy, fromScript, labelChecks }: Evaluation): boolean {
    const { count } = this.#minimum
    const reported = fromScript?.source === 'training' ? (fromScript.trainedSamples ?? 0) : samples
    if (reported >= count || count <= 1) return true
    const hasFigures = [loss, accuracy, ...Object.values(fromScript?.metrics ?? {})].some(Number.isFinite)
    if (reported > 0) this.#warnOfFew('few', `its metrics on ${reported} samples`)
    else if (hasFigures || Number(labelChecks?.[0]?.records) > 0)
      this.#warnOfUnchecked('unknown', 'its metrics', 'Report samples with them')
    else return true
    return false
  }

  /** Whether the label check of `evaluation`, which compares pairs of classes, describes enough samples of each. */
  allowsLabelCheck(evaluation: Evaluation): boolean {
    const { count } = this.#minimum
    const isRareChecked = classSizesOf(evaluation).some((size) => size >= minPerCheckedClass && size < count)
    if (!isRareChecked || !this.#hasFewRareCases(evaluation)) return true
    this.#warnOfFew('check', 'the check of its labels')
    return false
  }

  /** Returns `measurement` without the metrics that describe too few samples of a class. */
  withoutRareClasses(measurement: PublishedEvaluation, evaluation: Evaluation): PublishedEvaluation {
    const names = [...this.#revealingEntries(evaluation), ...this.#revealingMeans(measurement, evaluation)]
    if (names.length === 0) return measurement
    const others = Object.entries(measurement.metrics ?? {}).filter(([name]) => !names.includes(name))
    return { ...measurement, metrics: Object.fromEntries(others) }
  }

  /**
   * Whether the rare classes together have too few samples to hide among each other. With a single ill patient, the
   * AUC is that patient's rank.
   */
  #hasFewRareCases(evaluation: Evaluation): boolean {
    const { count } = this.#minimum
    const rare = classSizesOf(evaluation).reduce((sum, size) => (size < count ? sum + size : sum), 0)
    return rare > 0 && rare < count
  }

  #revealingMeans({ metrics = {} }: PublishedEvaluation, evaluation: Evaluation): readonly string[] {
    const names = this.#hasFewRareCases(evaluation) ? Object.keys(metrics).filter(weighsClasses) : []
    if (names.length > 0) this.#warnOfFew('means', `the metrics ${listSome(names)}`)
    return names
  }

  /** Returns the per-class metrics that may come from too few samples, and warns of them. */
  #revealingEntries(evaluation: Evaluation): readonly string[] {
    const { samples, fromScript } = evaluation
    const names = fromScript?.perClass ?? []
    const { count } = this.#minimum
    if (names.length === 0 || count <= 1) return []
    const sizes = classSizesOf(evaluation)
    if (!sizes.some((size) => size > 0)) {
      const remedy =
        'If these are per-class metrics, return labels and scores from evaluate, with one class or mask for each sample'
      this.#warnOfUnchecked('unlabelled', listSome(names), remedy)
      return names
    }
    if (sizes.some((size) => size > 0 && size < count)) {
      this.#warnOfFew('class', `the per-class metrics ${listSome(names)}`)
      return names
    }
    // The labels do not vouch for a list with more entries than classes, such as one with a value for each sample.
    const maxEntries = Math.max(sizes.length, samples / count)
    const lists = [...Map.groupBy(names, listOfEntry).values()]
    const tooFine = lists.filter(({ length }) => length > maxEntries).flat()
    if (tooFine.length > 0) this.#warnOfFew('entries', `the metrics ${listSome(tooFine)}`)
    return tooFine
  }

  #warnOfFew(kind: string, what: string): void {
    this.#once(kind, () => warnOfFewValues(this.#minimum, what))
  }

  #warnOfUnchecked(kind: string, what: string, remedy: string): void {
    const { count, warn } = this.#minimum
    const sentence = `This member withholds ${what}, because medoid cannot check that each comes from at least ${count} samples. ${remedy}.`
    this.#once(kind, () => warn(sentence))
  }

  #once(kind: string, warn: () => void): void {
    if (!this.#warned.has(kind)) warn()
    this.#warned.add(kind)
  }
}
