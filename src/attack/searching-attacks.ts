/**
 * Attacks that search along a line for the most harmful vector: the vector that moves the result of the attacked rule
 * farthest from the honest mean. Each evaluation runs the rule once.
 */
import {
  type AttackView,
  mean,
  moveAlong,
  squaredDistance,
  standardDeviation,
  type VectorAttack,
} from './vector-attack.ts'

/**
 * Inner-product manipulation: sends -tau times the honest mean. Searches for the most harmful tau, as the library ByzFL
 * does.
 */
export const optimalIpm: VectorAttack = (view) =>
  worstOnRay(view, 'above', (center) => ({
    from: new Float64Array(center.length),
    direction: center.map((x) => -x),
  }))

/**
 * The attack "A little is enough" (ALIE): sends the honest mean + tau * standard deviation. Searches for the most
 * harmful tau, as the library ByzFL does.
 */
export const optimalAlie: VectorAttack = (view) =>
  worstOnRay(view, 'above', (center) => ({
    from: center,
    direction: standardDeviation(view.honest, center, 1),
  }))

/**
 * The attack "Fall of Empires", as in EPFL's published code: sends (1 - x) times the honest mean, with the most harmful
 * x. It equals the attack `ipm` with tau = x - 1.
 */
export const epflEmpire: VectorAttack = (view) =>
  worstOnRay(view, 'around', (center) => ({ from: center, direction: center.map((x) => -x) }))

/**
 * The attack "A little is enough" (ALIE): sends the honest mean + tau * standard deviation. Searches for the most
 * harmful tau as EPFL's published code does (El-Mhamdi, Guerraoui, Rouault, "Distributed momentum", ICLR 2021).
 */
export const epflLittle: VectorAttack = (view) =>
  worstOnRay(view, 'around', (center) => ({
    from: center,
    direction: standardDeviation(view.honest, center, 1),
  }))

/** The attacked coordinate: an index, `last`, or `all`. An index beyond the end means the last coordinate. */
export type Coordinate = number | 'last' | 'all'

/**
 * An attack that sends the honest mean, with `size` added to one coordinate. If `size` is undefined, searches for the
 * most harmful size.
 *
 * Why it works: in d dimensions, honest vectors are already about sqrt(d) standard deviations apart. A rule that only
 * compares distances accepts a forged vector equally far away, even if the whole difference is in one coordinate.
 *
 * Source: El-Mhamdi, Guerraoui, Rouault, "The hidden vulnerability of distributed learning in Byzantium", ICML 2018.
 */
export function oneCoordinate(coordinate: Coordinate, size: number | undefined): VectorAttack {
  return (view) => {
    const direction = unitVector(coordinate, view.own.length)
    if (size !== undefined) return Float32Array.from(moveAlong(mean(view.honest), direction, size))
    return worstOnRay(view, 'around', (center) => ({ from: center, direction }))
  }
}

function unitVector(coordinate: Coordinate, length: number): Float64Array {
  const vector = new Float64Array(length)
  if (coordinate === 'all') return vector.fill(1)
  vector[coordinate === 'last' ? length - 1 : Math.min(coordinate, length - 1)] = 1
  return vector
}

interface Ray {
  readonly from: Float64Array
  readonly direction: Float64Array
}

/**
 * Two ways to search for the most harmful strength of an attack. `above` has the settings of the library ByzFL, and
 * `around` those of EPFL's published attack code.
 */
const searches = {
  above: { find: searchAbove, options: { evaluations: 20, start: 0, step: 10 } },
  around: { find: searchAround, options: { evaluations: 16, start: 0, step: 1 } },
}

/**
 * Searches along a ray for the most harmful vector, assuming that all attackers send the same vector. The candidates
 * are `from + factor * direction`. `rayOf` computes `from` and `direction`, given the honest mean.
 */
function worstOnRay(
  { honest, attackers, aggregate }: AttackView,
  search: keyof typeof searches,
  rayOf: (center: Float64Array) => Ray,
): Float32Array {
  const center = mean(honest)
  const { from, direction } = rayOf(center)
  const harm = (factor: number) => {
    const forged = new Array<Float64Array>(attackers).fill(moveAlong(from, direction, factor))
    return squaredDistance(aggregate([...honest, ...forged]), center)
  }
  const { find, options } = searches[search]
  return Float32Array.from(moveAlong(from, direction, find(harm, options)))
}

/**
 * Settings of `searchAbove` and `searchAround`, which search for the scale factor that makes an attack most harmful.
 * Both double their step as long as the harm grows, and then shorten it. They get stuck where the harm is constant, for
 * example where the forged vector is so far out that the rule discards it.
 */
export interface LineSearch {
  /** How many attack strengths (scale factors) the search tries. */
  readonly evaluations: number
  /** The attack strength (scale factor) that the search tries first. */
  readonly start: number
  /** The initial step size. The search tries the attack strength `start` first, and `start + step` second. */
  readonly step: number
}

/** Once the attack's harm stops growing, the search refines its result with steps that shrink by this ratio. */
const stepRatio = 0.8

interface Best {
  readonly factor: number
  readonly harm: number
}

/**
 * Searches for the factor that maximises `harm`, as the library ByzFL does. Doubles its step while the harm grows, then
 * tries ever smaller steps upward from the best factor.
 */
export function searchAbove(harm: (factor: number) => number, search: LineSearch): number {
  let { best, step, evaluations } = expand(harm, search)
  for (; evaluations > 0; evaluations--) {
    best = better(best, best.factor + step, harm)
    step *= stepRatio
  }
  return best.factor
}

/**
 * Searches for the factor that maximises `harm`, as EPFL's published attack code does. Doubles its step while the harm
 * grows, then tries factors on both sides of the best one, but never below 0.
 */
export function searchAround(harm: (factor: number) => number, search: LineSearch): number {
  const expansion = expand(harm, search)
  let { best, step, probe } = expansion
  for (let left = expansion.evaluations; left > 0; left--) {
    probe = probe < best.factor ? probe + step : below(probe, step)
    best = better(best, probe, harm)
    step *= stepRatio
  }
  return best.factor
}

function expand(harm: (factor: number) => number, { start, step: first, evaluations: all }: LineSearch) {
  let best: Best = { factor: start, harm: harm(start) }
  let step = first
  let probe = start
  let evaluations = all - 1
  for (let grows = true; grows && evaluations > 0; evaluations--) {
    probe = best.factor + step
    const next = better(best, probe, harm)
    grows = next !== best
    best = next
    step *= grows ? 2 : stepRatio
  }
  return { best, step, probe, evaluations }
}

function better(best: Best, factor: number, harm: (factor: number) => number): Best {
  const found = harm(factor)
  return found > best.harm ? { factor, harm: found } : best
}

/** Steps down from `probe` without going below 0. If `step` is too large, it is halved until it fits. */
function below(probe: number, step: number): number {
  let lower = probe - step
  while (lower < 0) lower = (lower + probe) / 2
  return lower
}
