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

/**
 * Compares how each site's model has moved over `rounds`, until it was received in `next`, with the sum of the mean
 * updates. Returns the largest distance. The unit is the mean spread of one round's updates.
 */
export function accumulatedError(rounds: readonly (readonly Report[])[], next: readonly Report[]): number {
  const firstModels = new Map(rounds[0]?.map(({ site, received }) => [site, received]))
  const moves = next.map(({ site, received }) => minus(received, firstModels.get(site) ?? []))
  const updates = rounds.map((reports) => reports.map(({ trained, received }) => minus(trained, received)))
  const exact = updates.map(meanOf).reduce(plus)
  const spread = updates.map(spreadOf).reduce((a, b) => a + b) / updates.length
  return Math.max(...moves.map((move) => distance(exact, move))) / spread
}

/** The error of one round. Differences between the sites' models that earlier rounds have left do not count. */
export function errorOfAverage(previous: readonly Report[], next: readonly Report[]): number {
  return accumulatedError([previous], next)
}
