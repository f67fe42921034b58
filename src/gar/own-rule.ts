/** Makes rules from a user's own functions, for simulations and for programs that use the library. */
import { isCodedError } from '../util/coded-error.ts'
import { reasonWithLine } from '../util/module-file.ts'
import { allFinite } from '../util/typed-array.ts'
import { atLeast } from './bound.ts'
import { clampFunction } from './clamp.ts'
import { garError } from './errors.ts'
import type { AggregateFunction, Rule } from './gar.ts'
import { checkFinite, checkFloat32 } from './inputs.ts'
import { joinStages, type Pipeline, parsePreAggregator, parseStage, type ReadyRule } from './pipeline.ts'
import { rule, type SameForAll } from './rule-row.ts'

interface OwnRuleOptions {
  /** The name in reports and pictures. */
  readonly name: string
  /** The fewest vectors that the rule accepts: n >= `slope` * f + `offset`. @default n >= 2f + 1 */
  readonly needs?: { readonly slope: number; readonly offset: number }
  /** Makes the rule run after these pre-aggregators, such as `nnm` or `arc>nnm`. @default none */
  readonly after?: string
  /**
   * Keeps each coordinate of the result between honest values, as `>clamp` does. A NaN becomes the lower of these values.
   * @default false
   */
  readonly clamp?: boolean
  /**
   * Whether the rule gives equal results to members with equal vectors:
   * - `always`: the result depends only on the vectors and f.
   * - `without-attackers`: the results are the same only if f = 0.
   * - `never`: the results may differ, for example because the rule uses random numbers.
   *
   * The simulator and the guard rely on this value without checking it.
   * @default never
   */
  readonly sameForAll?: SameForAll
}

/** Combines `vectors` into one vector of the same length as each input. Up to `f` inputs may come from attackers. */
export type VectorFunction = (vectors: readonly Float32Array[], f: number) => Float32Array

/** A rule as a plain function. */
export interface OwnRule extends OwnRuleOptions {
  /** Computes the result. It gets copies of the vectors, so it may write to them or return one of them. */
  readonly aggregate: VectorFunction
}

/**
 * A custom rule written as a generator, like the built-in rules. It does not read the vectors itself, but requests
 * computations on them, such as their distances (see `Rule` in gar.ts).
 */
export interface OwnPassRule extends OwnRuleOptions {
  /**
   * The rule as a generator. It yields requests, such as `{ kind: 'squared-distances' }`, and gets the answers back. It
   * returns how to combine the vectors, such as `{ kind: 'mean', positions: [0, 2] }`.
   */
  readonly run: Rule
}

/**
 * Makes a custom rule from a function:
 *
 *     ownRule({ name: 'first', aggregate: (vectors, f) => vectors[0] })
 *
 * Pass `run` instead of `aggregate` to write the rule as a generator, like the built-in rules (see `Rule` in gar.ts). A
 * generator only says what to compute, and medoid does the arithmetic. This is faster, because medoid uses SIMD and
 * does not have to give the rule copies of the vectors. Only a generator can run on several threads and in the protocol
 * `two-server`.
 *
 * @throws GAR_UNKNOWN_RULE, GAR_WRONG_PLACE if the option `after` names anything other than pre-aggregators
 */
export function ownRule(options: OwnPassRule): Pipeline
export function ownRule(options: OwnRule): ReadyRule
export function ownRule(options: OwnRule | OwnPassRule): ReadyRule {
  return 'run' in options ? passRule(options, namingFailures(options)) : functionRule(options)
}

function passRule(options: OwnRuleOptions, run: Rule): Pipeline {
  const { name, needs, after, clamp = false, sameForAll = 'never' } = options
  const { slope, offset } = needs ?? { slope: 2, offset: 1 }
  const row = rule({}, () => ({ bound: atLeast(slope, offset), sameForAll, run }))
  const before = after?.split('>').map(parseStage) ?? []
  return joinStages([...before, { name, text: name, row, values: {} }], clamp)
}

function functionRule(options: OwnRule): ReadyRule {
  const { name, after } = options
  // This pipeline never runs. It provides the text, the bound, and the checks of n, f and the lengths.
  const { text, bound, sameForAll, proofs, minimum, check } = passRule(options, placeholderRule)
  const preAggregators = after?.split('>').map((stage) => parsePreAggregator(stage)) ?? []
  const aggregate: AggregateFunction = (vectors, f, extra, into) => {
    checkFloat32(vectors)
    check(vectors, f)
    checkFinite(vectors)
    const copies = vectors.map((vector) => vector.slice())
    const rows = preAggregators.reduce<readonly Float32Array[]>(
      (before, preAggregate) => preAggregate(before, f, extra),
      copies,
    )
    const result = callOwnFunction(options, rows, f)
    const expected = vectors[0]?.length ?? 0
    if (!(result instanceof Float32Array) || result.length !== expected)
      throw garError({ code: 'GAR_BAD_OWN_RESULT', rule: name, expected })
    into?.set(result)
    return into ?? result
  }
  const ready = {
    text,
    bound,
    sameForAll,
    minimum,
    aggregate: withFiniteResult(name, options.clamp ? clampFunction(aggregate) : aggregate),
  }
  return options.clamp ? { ...ready, proofs, isInHonestRange: true } : ready
}

/** A NaN that reached the model would be noticed only in the next round, and blamed on the training. */
function withFiniteResult(name: string, aggregate: AggregateFunction): AggregateFunction {
  return (...inputs) => {
    const result = aggregate(...inputs)
    if (allFinite(result)) return result
    const coordinate = result.findIndex((x) => !Number.isFinite(x))
    throw garError({
      code: 'GAR_OWN_RULE_NOT_FINITE',
      rule: name,
      coordinate,
      value: Number(result[coordinate]),
    })
  }
}

function callOwnFunction(own: OwnRule, vectors: readonly Float32Array[], f: number): Float32Array {
  try {
    return own.aggregate(vectors, f)
  } catch (cause) {
    throw ownRuleFailure(own.name, cause)
  }
}

/** Wraps the user's generator, so that its errors name the rule. */
function namingFailures({ name, run, clamp }: OwnPassRule): Rule {
  return function* (context) {
    try {
      const combination = yield* run(context)
      if (!clamp && combination.kind === 'weighted' && combination.weights.some(Number.isNaN))
        throw garError({ code: 'GAR_OWN_RULE_NOT_FINITE', rule: name, coordinate: 0, value: Number.NaN })
      return combination
    } catch (cause) {
      throw ownRuleFailure(name, cause)
    }
  }
}

/** Adds a code and the rule's name to an error from the user's code. Errors of medoid keep their own code. */
export function ownRuleFailure(name: string, cause: unknown): Error {
  if (isCodedError(cause)) return cause
  return garError({ code: 'GAR_OWN_RULE_FAILED', rule: name, reason: reasonWithLine(cause) }, { cause })
}

/** A generator that never runs. `functionRule` passes it to `passRule`, in order to reuse the input checks there. */
function placeholderRule(): never {
  throw new TypeError('a plain function has no passes')
}
