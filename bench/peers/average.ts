/** Checks that a round has averaged the sites' models. */

/** A sample of one site's model before and after its update. workload.py sends it. */
export interface Report {
  readonly site: number
  readonly round: number
  readonly received: readonly number[]
  readonly trained: readonly number[]
}

/** The largest error of a round, unless a framework quantises coarsely. The mean of three of four sites has 1/3. */
export const allowedError = 0.2

export interface AveragingErrors {
  /** The largest `errorOfAverage`. */
  readonly ofRound: number
  readonly accumulated: number
  readonly rounds: number
}

type Model = readonly number[]

// A missing value gives NaN, which passes no check.
const plus = (a: Model, b: Model): Model => a.map((x, i) => x + Number(b[i]))
const minus = (a: Model, b: Model): Model => a.map((x, i) => x - Number(b[i]))
const distance = (a: Model, b: Model): number => Math.hypot(...minus(a, b))
const meanOf = (models: readonly Model[]): Model => models.reduce(plus).map((x) => x / models.length)

/** The root mean square distance of `models` from their mean. */
function spreadOf(models: readonly Model[]): number {
  const mean = meanOf(models)
  return Math.hypot(...models.map((model) => distance(mean, model))) / Math.sqrt(models.length)
}

function largestDistance(expected: Model, reports: readonly Report[]): number {
  return Math.max(...reports.map(({ received }) => distance(expected, received)))
}

/**
 * Returns the largest distance of a model received in `next` from the mean of the models trained in `previous`.
 * The unit is the spread of the trained models.
 */
export function errorOfAverage(previous: readonly Report[], next: readonly Report[]): number {
  const trained = previous.map((report) => report.trained)
  return largestDistance(meanOf(trained), next) / spreadOf(trained)
}

/**
 * Returns the largest distance of a model received in `next` from the result of exact averaging in all `rounds`.
 * The unit is the mean spread of one round's updates.
 */
export function accumulatedError(rounds: readonly (readonly Report[])[], next: readonly Report[]): number {
  const first = meanOf((rounds[0] ?? next).map(({ received }) => received))
  const updates = rounds.map((reports) => reports.map(({ trained, received }) => minus(trained, received)))
  const exact = updates.map(meanOf).reduce(plus, first)
  const spread = updates.map(spreadOf).reduce((a, b) => a + b) / updates.length
  return largestDistance(exact, next) / spread
}
