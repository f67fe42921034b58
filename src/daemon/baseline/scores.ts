/** A model's results on some samples, and the values of their metrics by name. */
import type { Cases } from '../../data/cases.ts'
import type { ClassFigures, Figures } from '../../data/metrics.ts'
import type { BestMetric } from '../state/best-round.ts'

/** The part of a result that reports may show. */
export interface Measured {
  /** Null if the model does not predict classes. */
  readonly accuracy: number | null
  readonly loss: number | null
  /** Further metrics. A verdict has them only for a script. */
  readonly metrics?: Readonly<Record<string, number>> | undefined
}

/** A whole result. It may describe single records, so only `measuredOf` may pass it to a report. */
export interface Tested extends Measured {
  /** 0 if a script has not counted them. */
  readonly samples: number
  /** The metrics that medoid has computed, such as `auc`. */
  readonly figures?: Readonly<Record<string, number>> | undefined
  readonly byClass?: readonly ClassFigures[] | undefined
  readonly cases?: Cases | undefined
  /** The number of samples of each class, from a script without `byClass`. */
  readonly classSizes?: readonly number[] | undefined
  /** Whether the model's output, loss or accuracy was not finite. @default false */
  readonly hasDiverged?: boolean
  /** The names of a script's metrics, also of those that were not finite. */
  readonly reported?: readonly string[]
}

export function measuredOf({ accuracy, loss, metrics }: Measured): Measured {
  return { accuracy, loss, ...(metrics && { metrics }) }
}

/** Returns the fields of `Tested` that follow from medoid's own figures. */
export function fieldsOfFigures({
  count,
  byClass,
  ...figures
}: Figures): Pick<Tested, 'figures' | 'byClass'> {
  const numbers = Object.entries(figures).filter((entry): entry is [string, number] => entry[1] !== null)
  return { figures: Object.fromEntries(numbers), byClass }
}

/** Returns the finite metrics. One that a script has reported wins over medoid's own of that name. */
export function valuesOf({
  accuracy,
  loss,
  metrics,
  figures = {},
  reported = [],
}: Measured & Pick<Tested, 'figures' | 'reported'>): Map<string, number> {
  const computed = Object.entries(figures).filter(([name]) => !reported.includes(name))
  const all = [...computed, ...Object.entries(metrics ?? {}), ...Object.entries({ loss, accuracy })]
  return new Map(all.filter((entry): entry is [string, number] => Number.isFinite(entry[1])))
}

/** Whether two measurements can be of the same model on the same samples. */
export function isSameResult(a: Tested, b: Tested): boolean {
  const [ofA, ofB] = [valuesOf(a), valuesOf(b)]
  const isClose = (name: string) => {
    const [x = 0, y = 0] = [ofA.get(name), ofB.get(name)]
    // The last bits depend on the threads and the card.
    return Math.abs(x - y) <= 1e-4 * Math.abs(x)
  }
  return a.samples === b.samples && isClose('loss') && isClose('accuracy')
}

/** Returns the metric as `--metric` takes it, with its direction. */
export const metricText = ({ name, sign }: BestMetric): string => `${sign > 0 ? 'max' : 'min'}:${name}`
