/**
 * The common mean and standard deviation of one column, from those of the members. At most f members are attackers.
 *
 *     mean      = median of the members' means m_i
 *     within    = median of the members' deviations
 *     between   = root mean square of min(|m_i - mean|, limit), where limit is the (f+1)-th largest |m_i - mean|
 *     deviation = sqrt(within² + between²)
 *
 * With more than 2f reports, both medians lie between honest values. One of the f+1 largest distances is honest, so
 * `between` is at most the range of the honest means. The price: f or fewer members that differ from all others look
 * like attackers, and do not widen the deviation. compare-facts.ts warns them.
 *
 * The deviation collapses if a column is constant at most members, as a rare flag is. sparse-moments.ts corrects that.
 *
 * Every operation is exactly rounded under IEEE 754, so all members get the same bits.
 */
import { aggregate } from '../../gar/aggregate.ts'

export interface Moments {
  readonly mean: number
  readonly deviation: number
}

export interface CommonMoments extends Moments {
  /** The typical deviation within one member. Absent if it equals `deviation`. */
  readonly within?: number
}

/**
 * Stands for a column that a member withholds, or that too few members report. Scaling by these moments turns every
 * value into nearly 0, which leaves the column out of a model. JSON has no infinity.
 */
export const unreportedMoments: Moments = { mean: 0, deviation: 1e30 }

export const isUnreported = ({ deviation }: Moments): boolean =>
  Math.fround(deviation) >= Math.fround(unreportedMoments.deviation)

/**
 * Turns every value of a column into nearly 0, too. Training learns no weights for a constant column, so a later value
 * must not reach them. It is below the deviation of `unreportedMoments`, because the column has been reported.
 */
export const constantDeviation = 1e29

/** Whether the column has one and the same value at all members that report it. */
export function isConstant(sent: readonly Moments[]): boolean {
  const reports = sent.filter((one) => !isUnreported(one))
  return reports.every(({ mean, deviation }) => deviation === 0 && mean === reports[0]?.mean)
}

/**
 * The largest magnitude of a mean or deviation that a member reports; larger values are clamped.
 *
 * The members' values are converted to float32 and combined by the rule `median`, which throws on infinite input. A
 * larger value would become infinite in float32, so one attacker could cause that error.
 */
const maxFloat32 = 3.4e38

export const toFiniteFloat32 = (value: number): number =>
  Math.fround(Math.max(-maxFloat32, Math.min(maxFloat32, value)))

export function medianMoments(moments: readonly Moments[]): Moments {
  const vectors = moments.map(({ mean, deviation }) => Float32Array.from([mean, deviation], toFiniteFloat32))
  const [mean = 0, deviation = 0] = aggregate(vectors, { rule: 'median', f: 0 })
  return { mean, deviation }
}

/** A constant column often stands for missing values. So it counts only if the column varies at too few members. */
export function preferVarying(moments: readonly Moments[], f: number): readonly Moments[] {
  const varying = moments.filter(({ deviation }) => deviation > 0)
  return varying.length > 2 * f ? varying : moments
}

/**
 * Returns the moments with the spread between members, or `unreportedMoments` if attackers could decide them.
 *
 * @param f the largest number of attackers among the senders of `sent`
 */
export function momentsWithSpread(sent: readonly Moments[], f: number): CommonMoments {
  const reports = sent.filter((one) => !isUnreported(one))
  if (reports.length <= 2 * f) return unreportedMoments
  const { mean, deviation: within } = medianMoments(preferVarying(reports, f))
  const distances = reports.map((one) => Math.abs(toFiniteFloat32(one.mean) - mean)).sort((a, b) => b - a)
  const limit = distances[f] ?? 0
  const clipped = distances.map((distance) => Math.min(distance, limit))
  const betweenSquared = clipped.reduce((sum, distance) => sum + distance * distance, 0) / clipped.length
  const deviation = toFiniteFloat32(Math.sqrt(within * within + betweenSquared))
  return { mean, deviation, ...(deviation !== within && { within }) }
}
