/**
 * Notices a script whose results do not depend on the swarm's model, as when it loads its own checkpoint in each round.
 *
 * The news of a round is the change of the swarm's model, without the direction in which this script has moved. A script
 * that trains on from the swarm's model passes the news on to its result. One that starts elsewhere does not.
 */

/** How many coordinates are watched. */
export const watchedLength = 4096

/** One round may be chance, so at least this many are judged together. */
const leastRounds = 3

/** Noisy training is noticed if it keeps less than this share of the news, in the last rounds of one of these windows. */
const leastShare = 0.15
const windows = [leastRounds, 10, 30]

/** Smooth training is noticed if it turns by less than this share of the news. */
const leastTurn = 0.25

/**
 * With news in this many coordinates, a second round without a turn is no chance. A later one can be: after a restart,
 * members may keep their own models for a round. The swarm then takes that work back, and a sound script does it again.
 */
const manyCoordinates = 32

type Vector = readonly number[]

/** Misses many cases if the members have similar data, or if a small model trains noisily. */
export class DiscardWatch {
  #last: { readonly start: Vector; readonly result: Vector; readonly change: Vector } | undefined
  #shares: { readonly share: number; readonly variance: number }[] = []
  /** Only the first rounds count. Later, every smooth training settles on one direction. */
  readonly #wentStraight: boolean[] = []

  /** Takes the watched coordinates before and after a training. Returns whether the script ignores the swarm's model. */
  add(start: Vector, result: Vector, round: number): boolean {
    const last = this.#last
    const change = minus(result, last?.result ?? start)
    this.#last = { start, result, change }
    if (last === undefined) return false
    const all = minus(start, last.start)
    // Less news is rounding, or the echo of this script's own training.
    const isNews = (news: Vector) => dot(news, news) > 0.1 * dot(all, all) + 1e-10 * dot(start, start)

    const update = minus(last.result, last.start)
    const news = without(update, all)
    const [turn, bend] = [without(last.change, change), without(last.change, all)]
    if (isNews(news) && isNews(bend) && this.#wentStraight.length < leastRounds)
      this.#wentStraight.push(dot(turn, turn) < leastTurn ** 2 * dot(bend, bend))
    const isSure =
      round <= 2 && this.#wentStraight.length === 1 && bend.filter(Boolean).length >= manyCoordinates
    if (this.#wentStraight.filter(Boolean).length === (isSure ? 1 : leastRounds)) return true

    // A script that keeps the swarm's model takes back part of its own last noise. That would look like lost news.
    if (dot(change, last.change) < -0.1 * Math.sqrt(dot(change, change) * dot(last.change, last.change))) {
      this.#shares = []
      return false
    }
    return isNews(news) && this.#keepsLittle(news, without(update, change))
  }

  /** Whether the mean share is low beyond two standard errors. */
  #keepsLittle(news: Vector, change: Vector): boolean {
    const size = dot(news, news)
    const kept = change.map((x, i) => (x * (news[i] as number)) / size)
    const latest = { share: dot(change, news) / size, variance: dot(kept, kept) }
    this.#shares = [latest, ...this.#shares].slice(0, windows.at(-1))
    return windows.some((length) => {
      const rounds = this.#shares.slice(0, length)
      const mean = rounds.reduce((sum, { share }) => sum + share, 0) / length
      const variance = rounds.reduce((sum, one) => sum + Math.max(one.variance, (one.share - mean) ** 2), 0)
      return rounds.length === length && Math.abs(mean) + (2 * Math.sqrt(variance)) / length < leastShare
    })
  }
}

function dot(a: Vector, b: Vector): number {
  let sum = 0
  for (let i = 0; i < a.length; i++) sum += (a[i] as number) * (b[i] as number)
  return sum
}

function minus(a: Vector, b: Vector, times = 1): Vector {
  const result = a.slice()
  for (let i = 0; i < a.length; i++) result[i] = (a[i] as number) - times * (b[i] as number)
  return result
}

/** Returns the part of `vector` that is orthogonal to `direction`. */
const without = (direction: Vector, vector: Vector) =>
  minus(vector, direction, dot(vector, direction) / (dot(direction, direction) || 1))
