/** Checks that a round has averaged the sites' models. */
import { updateWeights } from './update-weights.ts'

/** A sample of one site's model before and after its update. workload.py sends it. */
export interface Report {
  readonly site: number
  readonly round: number
  readonly received: readonly number[]
  readonly trained: readonly number[]
}

/** The largest error of a round, unless a framework quantises coarsely. */
export const allowedError = 0.2

/**
 * An update counts as missing if its weight is at most this fraction of the mean weight. That mean can be well below
 * 1 / n, because coarse quantisation shrinks all updates.
 */
const leastShare = 0.5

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
const distance = (a: Model, b: Model): number => Math.sqrt(minus(a, b).reduce((sum, x) => sum + x * x, 0))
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

/** Throws unless the model of each site in `next` has received the update of all but `dropped` sites in `previous`. */
function checkAllUpdatesArrived(previous: readonly Report[], next: readonly Report[], dropped: number): void {
  const models = new Map(previous.map(({ site, received }) => [site, received]))
  const weights = updateWeights(
    previous.map(({ trained, received }) => minus(trained, received)),
    next.map(({ site, received }) => minus(received, models.get(site) ?? [])),
  )
  for (const [i, ofReceiver] of weights.entries()) {
    const meanWeight = ofReceiver.reduce((a, b) => a + b) / ofReceiver.length
    const missing = previous.filter((_, j) => !(Number(ofReceiver[j]) > leastShare * meanWeight)).at(dropped)
    if (missing !== undefined)
      throw new Error(
        `site ${next[i]?.site} lacks the update of site ${missing.site} in round ${missing.round}: ` +
          `the updates have the weights ${ofReceiver.map((x) => x.toFixed(3))}`,
      )
  }
}

/**
 * Returns the errors of all rounds but the last, whose reports hold only the result of the round before it.
 *
 * @throws if a site has not received an update, or if a round's error exceeds `largestError`
 */
export function checkAverages(
  rounds: readonly (readonly Report[])[],
  largestError = allowedError,
  droppedUpdates = 0,
): AveragingErrors {
  const completed = rounds.slice(0, -1)
  for (const [i, previous] of completed.entries())
    checkAllUpdatesArrived(previous, rounds[i + 1] ?? [], droppedUpdates)
  const ofRounds = completed.map((previous, i) => errorOfAverage(previous, rounds[i + 1] ?? []))
  if (!ofRounds.every((x) => x <= largestError))
    throw new Error(`the averages are wrong, by ${ofRounds.map((x) => x.toFixed(3))}`)
  return {
    ofRound: Math.max(...ofRounds),
    accumulated: accumulatedError(completed, rounds.at(-1) ?? []),
    rounds: completed.length,
  }
}
