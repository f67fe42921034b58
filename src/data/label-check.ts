/**
 * The label check: how well a model's scores order a member's records within each pair of classes. Unlike accuracy and
 * loss, that order does not depend on the member's mix of classes.
 */
import { seededRandom } from '../util/prng.ts'
import { firstLogit, type LogitLayout, labelAt } from './logit-layout.ts'

/**
 * The most classes that the check for wrong labels covers.
 *
 * Of a wider output, such as a vocabulary, the most frequent classes of the first batch are checked.
 *
 * The check takes up to 200 samples of each class. A Python script passes at most 2,000 samples in all.
 */
export const maxCheckedClasses = 100
const keptPerClass = 200
/** A smaller class is in no pair. */
export const minPerCheckedClass = 5
/** More records count as this many, because pixels of one picture and rows of one patient are not independent. */
const maxTrusted = 60

export interface ClassPair {
  readonly classes: readonly [string, string]
  readonly records: number
  /** The chance that score_a - score_b is higher for a record of a than for one of b. */
  readonly auc: number
  /** The standard error of `auc` for a model that guesses. */
  readonly error: number
  /** The median of |score_a - score_b|, averaged over both classes so that their mix does not matter. */
  readonly spread: number
}

type Figures = Pick<ClassPair, 'auc' | 'error' | 'spread'>

/** The result for one set of records. It holds no label or score of a record. */
export interface LabelCheck {
  readonly records: number
  /** For a script: how many of its labels the rarest class has, among the classes that occur. */
  readonly smallestClass?: number
  /** For a script: how many samples each class has, in any order. All are 0 if that is unknown. */
  readonly classSizes?: readonly number[]
  /** Means over the pairs of classes with enough records, and the pair that is most clearly reversed. */
  readonly pairs?: Figures & { readonly count: number; readonly worst: ClassPair }
  /** Present if the records are no pixels, and all have one class. */
  readonly hasOneClass?: true
  /** Present if the records are pixels, and all have one class. */
  readonly hasEmptyMasks?: true
}

/** A fair sample of the records of one class. */
interface Kept {
  seen: number
  readonly scores: Float32Array[]
}

export class LabelChecker {
  readonly #layout: LogitLayout
  readonly #random = seededRandom(0, 'label check')
  readonly #kept = new Map<number, Kept>()
  /** Maps each checked output to its position in the kept scores. */
  #columns: ReadonlyMap<number, number> | undefined

  constructor(layout: LogitLayout) {
    this.#layout = layout
  }

  /** Adds a batch. Records with an unknown label or with a score that is not finite are skipped. */
  add(scores: ArrayLike<number>, labels: ArrayLike<number | bigint>): void {
    const { isExclusive, names, stride } = this.#layout
    const columns: ReadonlyMap<number, number> =
      this.#columns ?? chooseColumns(names.length, isExclusive ? labels : undefined)
    this.#columns = columns
    const outputs = [...columns.keys()]
    // A model may have more outputs than classes, or a single one for the second of two.
    const width = scores.length / labels.length
    const first = (i: number) => (stride > 1 ? firstLogit(this.#layout, i) : i * width)
    for (let i = 0; i < labels.length; i++) {
      const label = Number(labels[i])
      const column = columns.get(isExclusive ? label : labelAt(this.#layout, i))
      if (column === undefined || !(label >= 0)) continue
      // An independent label is a pair of classes of its own: absent and present.
      const key = isExclusive ? column : 2 * column + Number(label > 0.5)
      const kept = this.#kept.get(key) ?? { seen: 0, scores: [] }
      if (kept.seen++ === 0) this.#kept.set(key, kept)
      const place = kept.scores.length < keptPerClass ? kept.scores.length : this.#random.below(kept.seen)
      if (place >= keptPerClass) continue
      const row =
        width > 1
          ? Float32Array.from(outputs, (output) => Number(scores[first(i) + output * stride]))
          : Float32Array.of(0, Number(scores[i]))
      if (row.every(Number.isFinite)) kept.scores[place] = row
    }
  }

  result(): LabelCheck {
    const { isExclusive, names: all, mask } = this.#layout
    const checked = Array.from(this.#columns?.keys() ?? [], (output) => all[output] ?? '')
    const names = isExclusive ? checked : checked.flatMap((name) => [`no ${name}`, name])
    const rows = (key: number) => this.#kept.get(key)?.scores ?? []
    const margins = (key: number, a: number, b: number) =>
      rows(key).map((row) => Number(row[a % row.length]) - Number(row[b % row.length]))
    const records = [...this.#kept.keys()].reduce((sum, key) => sum + rows(key).length, 0)
    const large = [...names.keys()].filter((key) => rows(key).length >= minPerCheckedClass)
    const pairs = large.flatMap((a) =>
      large
        .filter((b) => b > a && (isExclusive || b === (a | 1)))
        .map((b) => comparePair([names[a] ?? '', names[b] ?? ''], margins(a, a, b), margins(b, a, b))),
    )
    const [worst] = pairs.toSorted((a, b) => (a.auc - 0.5) / a.error - (b.auc - 0.5) / b.error)
    if (worst !== undefined) {
      const mean = (name: keyof Figures) => pairs.reduce((sum, pair) => sum + pair[name], 0) / pairs.length
      // k classes give k / 2 independent pairs.
      const error = mean('error') / Math.sqrt(large.length / 2)
      return {
        records,
        pairs: { auc: mean('auc'), error, spread: mean('spread'), count: pairs.length, worst },
      }
    }
    const isUniform = large.length > 0 && this.#kept.size === (isExclusive ? 1 : checked.length)
    if (!isUniform) return { records }
    return mask.length > 0 ? { records, hasEmptyMasks: true } : { records, hasOneClass: true }
  }
}

function chooseColumns(width: number, labels: ArrayLike<number | bigint> = []): Map<number, number> {
  const counts = Map.groupBy(width > maxCheckedClasses ? Array.from(labels, Number) : [], (label) => label)
  const outputs = Array.from({ length: width }, (_, i) => i)
  outputs.sort((a, b) => (counts.get(b)?.length ?? 0) - (counts.get(a)?.length ?? 0))
  return new Map(outputs.slice(0, maxCheckedClasses).map((output, column) => [output, column]))
}

/** The test of Mann and Whitney. A tie counts half. */
function comparePair(classes: ClassPair['classes'], ofA: number[], ofB: number[]): ClassPair {
  const others = Float64Array.from(ofB).sort()
  let [below, upTo, wins] = [0, 0, 0]
  for (const margin of Float64Array.from(ofA).sort()) {
    while (Number(others[below]) < margin) below++
    while (Number(others[upTo]) <= margin) upTo++
    wins += (below + upTo) / 2
  }
  const [m, n] = [Math.min(maxTrusted, ofA.length), Math.min(maxTrusted, ofB.length)]
  const median = (margins: number[]) =>
    Number(Float64Array.from(margins, Math.abs).sort()[margins.length >> 1])
  return {
    classes,
    records: ofA.length + ofB.length,
    auc: wins / (ofA.length * ofB.length),
    error: Math.sqrt((m + n + 1) / (12 * m * n)),
    spread: (median(ofA) + median(ofB)) / 2,
  }
}
