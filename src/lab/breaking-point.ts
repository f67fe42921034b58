/**
 * Tunes an attack against a rule. Finds the most harmful parameters, and then the weakest version of the attack that
 * still defeats the rule.
 */
import type { AttackRow } from '../attack/attack-row.ts'

/**
 * Measures the harm of an attack, which is given as text such as `ipm:tau=0.5`. The harm is 0 if honest members reach
 * their optimum, 1 if they end as far from the optimum as they began, and Infinity if training diverges or stalls.
 */
export type MeasureHarm = (attack: string) => Promise<number>

export interface BreakingPoint {
  /** The attack with its most harmful parameters, such as `ipm:tau=3.2`. */
  readonly attack: string
  readonly harm: number
  /**
   * The weakest setting at which the attack stops all progress in training, such as `tau=0.8`. Absent if the search
   * found no such threshold.
   */
  readonly from?: string
}

/**
 * An attack defeats a rule if it does at least this much harm. A harm of 1 means that training made no progress:
 * the honest models end as far from the optimum as they began.
 */
export const brokenHarm = 1

/** The range in which a numeric attack parameter, such as `scale`, is searched. */
const strengths: SearchInterval = { from: 0.01, to: 1000 }

/**
 * Fallback upper limits for the search, for parameters that do not accept the usual limit of 1000. A fraction, for
 * example, cannot exceed 1.
 */
const smallerUpperLimits = [100, 10, 1]

/**
 * Searches for the attack's most harmful parameters. Varies one parameter at a time and keeps its most harmful value,
 * in this order:
 * 1. parameters that take one of several keywords;
 * 2. numeric parameters, with positive and negative values;
 * 3. the keyword parameters again.
 *
 * Integer parameters keep their defaults.
 */
export async function findBreakingPoint(
  name: string,
  { parameters }: AttackRow,
  harmOf: MeasureHarm,
): Promise<BreakingPoint> {
  const search = new Search(name, harmOf)
  await search.start()
  const all = Object.entries(parameters)
  const wordy = all.flatMap(([parameter, { words = [] }]) => words.map((word) => [parameter, word] as const))
  const numeric = all
    .map(([parameter, { read }]) => [parameter, rangesOf(read)] as const)
    .filter(([, ranges]) => ranges.length > 0)
  for (const [parameter, word] of wordy) await search.give(parameter, word)
  for (const [parameter, ranges] of numeric) await search.searchNumbers(parameter, ranges)
  if (numeric.length > 0) for (const [parameter, word] of wordy) await search.give(parameter, word)
  return search.found()
}

/** A positive or negative range. For example, `{ from: 1, to: 10, sign: -1 }` covers -1 to -10. */
interface SignedRange extends SearchInterval {
  readonly sign: 1 | -1
}

/**
 * Returns the ranges of values to try for one parameter of an attack: a positive range and a negative range. A range is
 * left out if the parameter does not accept such values.
 *
 * @param read the parameter's parser
 */
function rangesOf(read: (text: string) => unknown): SignedRange[] {
  return ([1, -1] as const).flatMap((sign) => {
    const takes = (value: number) => read(`${sign * value}`) === sign * value
    const to = [strengths.to, ...smallerUpperLimits].find(takes)
    return to === undefined || !takes(strengths.from) ? [] : [{ sign, from: strengths.from, to }]
  })
}

/** One trial of the search: the attack's parameter values, and how much the attack harmed training (`MeasureHarm`). */
interface Tried {
  readonly given: ReadonlyMap<string, string>
  readonly harm: number
}

class Search {
  readonly #name: string
  readonly #harmOf: MeasureHarm
  #worst: Tried = { given: new Map(), harm: Number.NEGATIVE_INFINITY }
  /** The last parameter whose tuning made the attack more harmful. `value` is the most harmful value found. */
  #decisive: { readonly parameter: string; readonly range: SignedRange; readonly value: number } | undefined

  constructor(name: string, harmOf: MeasureHarm) {
    this.#name = name
    this.#harmOf = harmOf
  }

  /** Measures the harm that the attack does with its default parameters. */
  async start(): Promise<void> {
    await this.#try(new Map())
  }

  async give(parameter: string, text: string): Promise<void> {
    await this.#try(this.#with(parameter, text))
  }

  /**
   * Finds the most harmful value of a numeric parameter. First tries a few positive and negative values, then searches
   * more finely on the side that did more harm.
   */
  async searchNumbers(parameter: string, ranges: readonly SignedRange[]): Promise<void> {
    let [range] = ranges
    let worst = Number.NEGATIVE_INFINITY
    for (const one of ranges) {
      const harm = await worstCoarseHarm(this.#harmBy(parameter, one), one)
      if (harm > worst) [range, worst] = [one, harm]
    }
    if (range === undefined) return
    const { value } = await findWorstValue(this.#harmBy(parameter, range), range)
    const isWorse = await this.#try(this.#with(parameter, `${range.sign * value}`))
    if (isWorse) this.#decisive = { parameter, range, value }
  }

  async found(): Promise<BreakingPoint> {
    const { given, harm } = this.#worst
    const from = harm >= brokenHarm ? await this.#breaking() : undefined
    return { attack: this.#textOf(given), harm, ...(from === undefined ? {} : { from }) }
  }

  /**
   * Returns the weakest parameter value with which the attack still defeats the rule, such as `tau=0.8`. Returns
   * undefined if no parameter matters, or if the attack defeats the rule with every value.
   */
  async #breaking(): Promise<string | undefined> {
    if (this.#decisive === undefined) return undefined
    const { parameter, range, value } = this.#decisive
    const harmAt = this.#harmBy(parameter, range)
    if ((await harmAt(range.from)) >= brokenHarm) return undefined
    const least = await findBreakingValue(harmAt, { from: range.from, to: value }, brokenHarm)
    return `${parameter}=${range.sign * least}`
  }

  /** Returns the harm as a function of one parameter. All other parameters keep their most harmful values so far. */
  #harmBy(parameter: string, { sign }: SignedRange): (value: number) => Promise<number> {
    return (value) => this.#harmOf(this.#textOf(this.#with(parameter, `${sign * value}`)))
  }

  #with(parameter: string, text: string): ReadonlyMap<string, string> {
    return new Map([...this.#worst.given, [parameter, text]])
  }

  async #try(given: ReadonlyMap<string, string>): Promise<boolean> {
    const harm = await this.#harmOf(this.#textOf(given))
    if (harm <= this.#worst.harm) return false
    this.#worst = { given, harm }
    return true
  }

  #textOf(given: ReadonlyMap<string, string>): string {
    const pairs = [...given].map(([parameter, text]) => `${parameter}=${text}`)
    return pairs.length === 0 ? this.#name : `${this.#name}:${pairs.join(',')}`
  }
}

export type HarmAt = (value: number) => Promise<number>

export interface WorstValue {
  readonly value: number
  readonly harm: number
}

export interface SearchInterval {
  readonly from: number
  readonly to: number
}

/** How many parameter values the coarse search tries per power of ten. With 1, it tries 0.01, 0.1, 1, and so on. */
const pointsEachDecade = 1

/** The number of golden-section steps that refine the grid search's result. Each narrows the range to 62 %. */
const sections = 7

/** The number of bisections, on a log scale, in the search for the weakest attack that still defeats the rule. */
const bisections = 8

const golden = (Math.sqrt(5) - 1) / 2

/**
 * Returns the most harmful parameter value found between `from` and `to`, rounded to three digits.
 *
 * Harm can have plateaus and several peaks, because rules accept small forgeries and cut off large ones. So the
 * function first tries a coarse, log-spaced grid. It then runs a golden-section search around the most harmful point.
 */
export async function findWorstValue(harm: HarmAt, { from, to }: SearchInterval): Promise<WorstValue> {
  const exponents = coarseExponents({ from, to })
  const [low = 0, high = 0, count] = [exponents[0], exponents.at(-1), exponents.length - 1]
  const tried: WorstValue[] = []
  const at = async (exponent: number) => {
    const value = roundToThreeDigits(10 ** exponent)
    const known = tried.find((one) => one.value === value)
    const result = known ?? { value, harm: await harm(value) }
    if (known === undefined) tried.push(result)
    return result.harm
  }
  for (const exponent of exponents) await at(exponent)
  const best = exponents.findIndex((exponent) => roundToThreeDigits(10 ** exponent) === worstOf(tried).value)
  let [left, right] = [exponents[Math.max(0, best - 1)] ?? low, exponents[Math.min(count, best + 1)] ?? high]
  for (let i = 0; i < sections; i++) {
    const [a, b] = [right - golden * (right - left), left + golden * (right - left)]
    if ((await at(a)) >= (await at(b))) right = b
    else left = a
  }
  return worstOf(tried)
}

/** Tries a coarse, log-spaced grid of values within `bounds`, and returns the greatest harm found. */
export async function worstCoarseHarm(harm: HarmAt, bounds: SearchInterval): Promise<number> {
  let worst = Number.NEGATIVE_INFINITY
  for (const exponent of coarseExponents(bounds))
    worst = Math.max(worst, await harm(roundToThreeDigits(10 ** exponent)))
  return worst
}

function coarseExponents({ from, to }: SearchInterval): number[] {
  const [low, high] = [Math.log10(from), Math.log10(to)]
  const count = Math.max(1, Math.round((high - low) * pointsEachDecade))
  return Array.from({ length: count + 1 }, (_, i) => low + ((high - low) * i) / count)
}

/**
 * Finds by bisection the value of an attack parameter at which the harm reaches `threshold`. The returned value has
 * three significant digits.
 *
 * The harm must be below `threshold` at `from`, and at least `threshold` at `to`. If the harm crosses `threshold`
 * several times, any crossing may be returned.
 */
export async function findBreakingValue(
  harm: HarmAt,
  { from, to }: SearchInterval,
  threshold: number,
): Promise<number> {
  let [mild, strong] = [Math.log10(from), Math.log10(to)]
  for (let i = 0; i < bisections; i++) {
    const middle = (mild + strong) / 2
    if ((await harm(roundToThreeDigits(10 ** middle))) >= threshold) strong = middle
    else mild = middle
  }
  return roundToThreeDigits(10 ** strong)
}

/**
 * Rounds to three significant digits. The search rounds each parameter value before trying it. So a printed value is
 * exactly the value that was tried, and a user can reproduce the run.
 */
export function roundToThreeDigits(value: number): number {
  return Number(value.toPrecision(3))
}

/** Returns the value with the greatest harm. If several values have the same harm, returns the first of them. */
function worstOf(tried: readonly WorstValue[]): WorstValue {
  return tried.reduce((worst, one) => (one.harm > worst.harm ? one : worst))
}
