/**
 * The grammar of rules:
 *
 *     pipeline  = { stage ">" } stage [ ">clamp" ]     pre-aggregators, one rule, the clamp: arc>caf>clamp
 *     stage     = name [ ":" parameter { "," parameter } ]
 *     parameter = name "=" value                       krum:neighbors=n-f-1,distance=euclidean
 */

import { type ParameterProblem, readParameters, splitName } from '../util/parameter.ts'
import type { Vector } from '../util/stored-data.ts'
import { allBounds, type Bound, formatBound, honestMajority, minimumN } from './bound.ts'
import { clampedText, clampName, clampPlan, splitClamp } from './clamp.ts'
import { garError } from './errors.ts'
import type { AggregateFunction, ExtraInputs, StageContext } from './gar.ts'
import { hasGramPlan, withGramMatrix } from './gram-plan.ts'
import {
  checkExtraInputs,
  checkFloat32,
  checkInput,
  checkPresentValues,
  checkResult,
  type Sized,
  stageContextOf,
} from './inputs.ts'
import type { Kernels } from './kernels/kernels.ts'
import { type Plan, planPasses } from './plan.ts'
import type { ConfiguredPreAggregator, ConfiguredRule, RuleProofs, RuleRow, SameForAll } from './rule-row.ts'
import type { Remembering, RuleState, RunningRule } from './rule-state.ts'
import { ruleTable } from './rule-table.ts'
import { type RunInputs, runPlan, runPreAggregator } from './run.ts'

/** A rule that is ready to run, from `parseRule` or `ownRule`. */
export interface ReadyRule {
  /**
   * The rule as text, such as `nnm>trmean`. Equal rules have equal texts, because parameters are listed in a fixed
   * order and defaults are left out.
   */
  readonly text: string
  /** The bound on n and f as text: `n >= 2f+3`. */
  readonly bound: string
  /** Whether members with the same vectors get the same result. */
  readonly sameForAll: SameForAll
  /** The theorems that hold for the rule. A user's own rule has none. Read them with `proofsOf`. */
  readonly proofs?: RuleProofs | undefined
  /** True if the rule treats each coordinate separately. Only rules that are not a `Pipeline` need to declare this. */
  readonly isCoordinateWise?: true
  /**
   * True if each coordinate of the result provably lies between two honest inputs, whatever f attackers send. This
   * holds for every rule with `>clamp`, and for `trmean`, `median` and `midpoint` without a pre-aggregator.
   */
  readonly isInHonestRange?: boolean
  /** True if the rule weighs its inputs by `ExtraInputs.sizes`. Members then tell each other their sizes. */
  readonly weighsSizes?: boolean
  /** True if the rule is a `Pipeline` that ends with the clamp. A round can then give the clamp leeway. */
  readonly isClampedPipeline?: boolean
  /** True if a clipped mean replaces the rule during an outage. */
  readonly isReplacedInOutage?: boolean
  /** True if the rule is made for vectors that carry the noise of differential privacy. */
  readonly suitsNoise?: boolean
  /** The name under which docs/results.md measures training with the rule's last stage, if it does. */
  readonly measuredAs?: string | undefined
  /** The smallest n that the rule accepts for f; Infinity if there is none. */
  minimum(f: number): number
  /**
   * Combines n vectors into one, synchronously on the calling thread. Never writes to the inputs.
   *
   * @throws GAR_NOT_FINITE, and what `Pipeline.prepare` throws
   */
  readonly aggregate: AggregateFunction
  /** For a rule from `statefulRule`, which has no result outside a round: starts one member's copy. */
  readonly startWithState?: (state: RuleState) => RunningRule<ReadyRule>
}

/** A built-in rule that remembers earlier rounds. */
export interface RememberingRule extends Pipeline, Remembering<RememberingRule> {}

/**
 * A sequence of stages: any pre-aggregators, and then one rule. For example, `nnm>trmean` has two stages. A pipeline
 * can also run on several threads, or on vectors that are not in memory.
 */
export interface Pipeline extends ReadyRule {
  /** The pre-aggregators and the rule. The clamp is not listed. */
  readonly stages: readonly StageInfo[]
  /**
   * The input that the rule takes besides the vectors:
   *
   * - `start`: an optional vector from which the rule starts iterating.
   * - `holes`: a required bitmap for each vector, which tells present coordinates from missing ones.
   */
  readonly takes: 'start' | 'holes' | undefined
  /**
   * Checks f, and the number and the lengths of the vectors.
   *
   * @throws GAR_BAD_F, GAR_TOO_FEW_VECTORS, GAR_TOO_MANY_SUBSETS, GAR_NO_VECTORS, GAR_EMPTY_VECTORS,
   * GAR_UNEQUAL_LENGTHS
   */
  check(vectors: readonly Sized[], f: number): void
  /** Describes the aggregation as a sequence of passes over the vectors, which the caller then runs. */
  plan(context: StageContext): Plan
  /**
   * Validates the arguments and sets up an aggregation without running it. NaN and Infinity may go unnoticed until the
   * aggregation runs.
   *
   * @returns the `plan` of the computation, and the `inputs` to run it on. `inputs` holds all `vectors`. It also holds
   *   `extra.start` or `extra.valid`, if this rule takes one of them
   * @throws what `check` throws, and GAR_WRONG_ARRAY, GAR_NOT_GIVEN, GAR_BAD_GIVEN
   */
  prepare(vectors: readonly Float32Array[], f: number, extra?: ExtraInputs): PreparedRun
  /**
   * Like `prepare`, for vectors that are not in memory. Needs only their lengths. Does not support the rules for
   * vectors with missing coordinates, such as `median-nan`.
   *
   * @throws what `check` throws, and GAR_NOT_GIVEN, GAR_BAD_GIVEN
   */
  prepareStreamed(
    sizes: readonly Sized[],
    f: number,
    extra?: Pick<ExtraInputs, 'own' | 'start' | 'sizes'>,
  ): { readonly plan: Plan; readonly start: Float32Array | undefined }
  /**
   * Sets up an aggregation without running it, for vectors that may be stored in files. Unlike `prepareStreamed`, it
   * supports rules that need random numbers, such as `caf:powerIters=1`.
   */
  prepareStored(
    vectors: readonly Vector[],
    f: number,
    extra: ExtraInputs,
  ): ReturnType<Pipeline['prepareStreamed']>
  /** Returns a version of `aggregate` that computes with the given `kernels`. Its results are bit-identical. */
  withKernels(kernels: Kernels): AggregateFunction
}

export interface StageInfo {
  readonly name: string
  readonly text: string
  readonly kind: RuleRow['kind']
}

export interface PreparedRun {
  readonly plan: Plan
  readonly inputs: Omit<RunInputs, 'kernels'>
}

/**
 * Parses a rule such as `arc>caf>clamp` or `multikrum:m=n-f`. Spaces around names and values are ignored.
 *
 * @throws GAR_UNKNOWN_RULE, GAR_WRONG_PLACE, GAR_UNKNOWN_PARAMETER, GAR_REPEATED_PARAMETER, GAR_BAD_VALUE
 */
export function parseRule(text: string): Pipeline {
  const { rule, isClamped } = splitClamp(text)
  return joinStages(rule.split('>').map(parseStage), isClamped)
}

/** Returns the theorems that hold for `rule` with f attackers. None hold if the rule cannot tolerate that many. */
export function proofsOf(rule: ReadyRule, f: number): RuleProofs {
  return Number.isFinite(rule.minimum(f)) ? (rule.proofs ?? {}) : {}
}

/**
 * Joins parsed stages into a pipeline. There must be at least one stage, and only the last one may be a rule.
 *
 * @param isClamped whether the clamp follows the rule
 * @throws GAR_WRONG_PLACE, GAR_NEEDS_ROUNDS
 */
export function joinStages(stages: readonly ParsedStage[], isClamped: boolean): Pipeline {
  const pipeline = new StagedPipeline(stages, isClamped)
  const last = stages.at(-1) as ParsedStage
  const { memory } = asRule(last)
  if (memory === undefined) return pipeline
  // After a pre-aggregator, a vector no longer belongs to one member.
  if (stages.length > 1) throw garError({ code: 'GAR_NEEDS_ROUNDS', rule: last.name })
  const pipelineOf = (next: ConfiguredRule) =>
    joinStages([{ ...last, row: { kind: 'rule', parameters: {}, make: () => next } }], isClamped)
  return Object.assign<Pipeline, Remembering<Pipeline>>(pipeline, {
    *withRound(...round) {
      return pipelineOf(yield* memory.withRound(...round))
    },
    save: memory.save,
    load: (state) => pipelineOf(memory.load(state)),
  })
}

/**
 * Pre-aggregators followed by a rule. The methods are arrow functions, so callers can pass them on without the object.
 */
class StagedPipeline implements Pipeline {
  readonly text: string
  readonly stages: readonly StageInfo[]
  readonly bound: string
  readonly takes: Pipeline['takes']
  readonly sameForAll: SameForAll
  readonly proofs: RuleProofs | undefined
  readonly isInHonestRange: boolean
  readonly weighsSizes: boolean
  readonly isClampedPipeline: boolean
  readonly isReplacedInOutage: boolean
  readonly suitsNoise: boolean
  readonly measuredAs: string | undefined
  readonly #preAggregators: readonly ConfiguredPreAggregator[]
  readonly #rule: ConfiguredRule
  readonly #bound: Bound

  constructor(stages: readonly ParsedStage[], isClamped: boolean) {
    const last = stages.at(-1) as ParsedStage
    this.#preAggregators = stages.slice(0, -1).map(asPreAggregator)
    this.#rule = asRule(last)
    this.isClampedPipeline = isClamped
    const bound = boundOf(this.#preAggregators, this.#rule)
    this.#bound = isClamped ? allBounds(bound, honestMajority) : bound
    const text = stages.map((stage) => stage.text).join('>')
    this.text = isClamped ? clampedText(text) : text
    this.stages = stages.map(({ name, text, row }) => ({ name, text, kind: row.kind }))
    this.bound = formatBound(this.#bound)
    this.takes = this.#rule.takes
    this.weighsSizes = this.#rule.weighsSizes === true && !this.#preAggregators.some(({ rowsOf }) => rowsOf)
    this.isReplacedInOutage = this.#rule.isReplacedInOutage === true && isClamped && stages.length === 1
    this.suitsNoise = this.#rule.suitsNoise === true
    this.measuredAs = this.#rule.measuredAs
    this.sameForAll = weakestSameForAll([...this.#preAggregators, this.#rule])
    const needsNoClamp = this.#rule.isInHonestRange === true && stages.length === 1
    this.isInHonestRange = isClamped || needsNoClamp
    // A rule's theorems do not cover a result that the clamp has changed.
    this.proofs = isClamped && !needsNoClamp ? { boundedInfluence: true } : proofsOfStages(stages, this.#rule)
    if (this.takes === 'holes' && (stages.length > 1 || isClamped))
      throw garError({ code: 'GAR_WRONG_PLACE', stage: last.name, kind: 'holes' })
  }

  readonly minimum: Pipeline['minimum'] = (f) => minimumN(this.#bound, f)

  readonly check: Pipeline['check'] = (vectors, f) => {
    checkInput(vectors, f, this.text, this.#bound)
    const rows = this.#preAggregators.reduce(
      (n, preAggregator) => preAggregator.rowsOf?.(n) ?? n,
      vectors.length,
    )
    this.#rule.check?.(rows, f)
  }

  readonly plan: Pipeline['plan'] = (context) => {
    const preAggregators = this.#preAggregators.map(({ run }) => run)
    const plan = planPasses(preAggregators, this.#rule.run, context)
    return this.isClampedPipeline ? clampPlan(plan, context) : plan
  }

  readonly prepare: Pipeline['prepare'] = (vectors, f, extra = {}) => {
    checkFloat32(vectors)
    const used = this.#usedInputs(vectors, f, extra)
    const { start, valid } = used
    if (valid !== undefined) checkPresentValues(vectors, valid)
    return { plan: this.plan(stageContextOf(vectors, f, used)), inputs: { vectors, start, valid } }
  }

  readonly prepareStreamed: Pipeline['prepareStreamed'] = (sizes, f, extra = {}) => {
    const { start, ...used } = this.#usedInputs(sizes, f, extra)
    const context = { n: sizes.length, f, own: used.own, sizes: used.sizes, hasStart: start !== undefined }
    return { plan: this.plan(context), start }
  }

  readonly prepareStored: Pipeline['prepareStored'] = (vectors, f, extra) => {
    const used = this.#usedInputs(vectors, f, { ...extra, valid: undefined })
    const context = stageContextOf(vectors, f, used)
    const plan = this.plan(context)
    return {
      plan: hasGramPlan(this.stages, context) ? withGramMatrix(plan, context) : plan,
      start: used.start,
    }
  }

  readonly withKernels = (kernels?: Kernels): AggregateFunction => {
    return (vectors, f, extra, into) => {
      const { plan, inputs } = this.prepare(vectors, f, extra)
      if (into !== undefined) checkResult(vectors, into)
      return runPlan(plan, { ...inputs, kernels, into })
    }
  }

  readonly aggregate: AggregateFunction = this.withKernels()

  /**
   * Validates the arguments, and returns the extra inputs to pass to the rule. The starting vector (`start`), the
   * bitmaps of present coordinates (`valid`) and the `sizes` are kept only for rules that use them.
   */
  #usedInputs(
    vectors: readonly Sized[],
    f: number,
    { start, valid, sizes, ...rest }: ExtraInputs,
  ): ExtraInputs {
    this.check(vectors, f)
    const used = {
      ...rest,
      ...(this.weighsSizes && { sizes }),
      ...(this.takes === 'start' && start !== undefined ? { start } : {}),
      ...(this.takes === 'holes' && valid !== undefined ? { valid } : {}),
    }
    checkExtraInputs(vectors, used, { rule: this.text, takesHoles: this.takes === 'holes' })
    return used
  }
}

/** Runs one pre-aggregator, such as `nnm`. It may change the number of vectors, but not their length. */
export type PreAggregate = (
  vectors: readonly Float32Array[],
  f: number,
  extra?: ExtraInputs,
) => Float32Array[]

/**
 * Parses one pre-aggregator, `nnm` or `bucketing:s=2`, for use without a rule.
 *
 * @throws what `parseRule` throws
 */
export function parsePreAggregator(text: string, kernels?: Kernels): PreAggregate {
  const stage = parseStage(text)
  const { bound, run: preAggregator } = asPreAggregator(stage)
  return (vectors, f, extra = {}) => {
    checkInput(vectors, f, stage.text, bound)
    checkExtraInputs(vectors, extra, { rule: stage.text, takesHoles: false })
    return runPreAggregator(preAggregator(stageContextOf(vectors, f, extra)), { vectors, kernels })
  }
}

/** Returns the bound on n and f under which every stage of the pipeline gets enough vectors. */
function boundOf(preAggregators: readonly ConfiguredPreAggregator[], rule: ConfiguredRule) {
  return preAggregators.reduceRight(
    (nextBound, preAggregator) =>
      allBounds(preAggregator.bound, preAggregator.inputBound?.(nextBound) ?? nextBound),
    rule.bound,
  )
}

/**
 * Returns the weakest `sameForAll` of the stages, which is the guarantee of the whole pipeline. From strongest to
 * weakest, the values are `always`, `without-attackers` and `never`.
 */
function weakestSameForAll(stages: readonly { readonly sameForAll: SameForAll }[]): SameForAll {
  const found = new Set(stages.map(({ sameForAll }) => sameForAll))
  if (found.has('never')) return 'never'
  return found.has('without-attackers') ? 'without-attackers' : 'always'
}

/** Returns the theorems that hold for a whole pipeline. `rule` is the pipeline's last stage. */
function proofsOfStages(stages: readonly ParsedStage[], rule: ConfiguredRule): RuleProofs | undefined {
  const hasDefaultParameters = stages.every(({ name, text }) => text === name)
  if (!hasDefaultParameters) return undefined
  const preAggregators = stages.slice(0, -1).map(({ name }) => name)
  return preAggregators.length === 0 ? rule.proofs : rule.proofsAfter?.[preAggregators.join('>')]
}

function asPreAggregator({ name, row, values }: ParsedStage): ConfiguredPreAggregator {
  if (row.kind === 'rule') throw garError({ code: 'GAR_WRONG_PLACE', stage: name, kind: row.kind })
  return row.make(values)
}

function asRule({ name, row, values }: ParsedStage): ConfiguredRule {
  if (row.kind === 'pre-aggregator') throw garError({ code: 'GAR_WRONG_PLACE', stage: name, kind: row.kind })
  return row.make(values)
}

/** One parsed stage of a pipeline: `krum:neighbors=n-f-1,distance=euclidean`. */
export interface ParsedStage {
  readonly name: string
  /** The stage as text, such as `multikrum:m=3`. Parameters are listed in a fixed order, and defaults are left out. */
  readonly text: string
  readonly row: RuleRow
  /** The parsed value of each parameter. */
  readonly values: Readonly<Record<string, unknown>>
}

/** @throws GAR_UNKNOWN_RULE, GAR_WRONG_PLACE, GAR_UNKNOWN_PARAMETER, GAR_REPEATED_PARAMETER, GAR_BAD_VALUE */
export function parseStage(text: string): ParsedStage {
  const { name, parameters } = splitName(text)
  if (name === clampName) throw garError({ code: 'GAR_WRONG_PLACE', stage: name, kind: 'clamp' })
  const row = ruleTable.get(name)
  if (row === undefined) throw garError({ code: 'GAR_UNKNOWN_RULE', name, allowed: [...ruleTable.keys()] })
  const { values } = readParameters(row.parameters, parameters, (problem) => {
    throw parameterError(name, problem)
  })
  const written = Object.entries(row.parameters).flatMap(
    ([parameter, { default: byDefault, format = String }]) => {
      const canonical = format(values[parameter])
      return canonical === byDefault ? [] : [`${parameter}=${canonical}`]
    },
  )
  return { name, text: written.length === 0 ? name : `${name}:${written.join(',')}`, row, values }
}

function parameterError(rule: string, problem: ParameterProblem): Error {
  const { name: parameter } = problem
  if (problem.kind === 'value') {
    const { value, allowed } = problem
    return garError({ code: 'GAR_BAD_VALUE', rule, parameter, value, allowed })
  }
  if (problem.kind === 'repeated') return garError({ code: 'GAR_REPEATED_PARAMETER', rule, parameter })
  return garError({ code: 'GAR_UNKNOWN_PARAMETER', rule, parameter, allowed: problem.known })
}
