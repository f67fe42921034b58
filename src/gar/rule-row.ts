/** The types of the rows in the table of rules. */

import type { ParameterSet, ParameterValues } from '../util/parameter.ts'
import type { Bound } from './bound.ts'
import type { PreAggregator, Rule } from './gar.ts'
import type { Remembering } from './rule-state.ts'

/**
 * Whether a rule gives the same result to all members that have the same vectors:
 *
 * - `always`: yes, the result depends on the vectors and f alone.
 * - `without-attackers`: only if f = 0. For example, `monna` averages the n - f vectors nearest to the member's own.
 *   With f = 0, every member averages all n.
 * - `never`: no, the result depends on random numbers, on the member's own vector, or on the member's starting point.
 */
export type SameForAll = 'always' | 'without-attackers' | 'never'

/** The theorems that hold for a rule. The guard uses them to decide what is proven for a swarm. */
export interface RuleProofs {
  /** The theorem that says how fast honest vectors converge. `agreement/contraction.ts` has the formulas. */
  readonly contraction?: 'trimmed-mean' | 'trimmed-midpoint' | 'minimum-diameter'
  /** True if there is a known bound on how far f attackers can move the result. */
  readonly boundedInfluence?: true
  /**
   * Set if SGD with this rule provably converges, provided that all honest gradients have the same distribution:
   * - `weak`: SGD converges, but attackers can still shift a single coordinate by a lot.
   * - `strong`: in addition, the possible shift of a coordinate shrinks as the model grows.
   */
  readonly resilience?: 'weak' | 'strong'
}

/** A rule with its parameters set. */
export interface ConfiguredRule {
  readonly bound: Bound
  readonly sameForAll: SameForAll
  /** The theorems that hold for the rule with its default parameters and no pre-aggregator. @default none */
  readonly proofs?: RuleProofs
  /** The theorems that hold if one pre-aggregator runs before the rule. The key is its name, such as `nnm`. */
  readonly proofsAfter?: Readonly<Record<string, RuleProofs>>
  /** True if the result always lies in the interval of the clamp (clamp.ts), unless a pre-aggregator runs first. */
  readonly isInHonestRange?: true
  readonly run: Rule
  /**
   * Throws if the computation would take too long for this n and f. The check must depend on n and f alone, so that no
   * attacker can trigger the error.
   */
  check?(n: number, f: number): void
  /**
   * The input that the rule takes besides the vectors:
   *
   * - `start`: a vector from which the rule starts iterating.
   * - `holes`: a bitmap for each vector, which tells present coordinates from missing ones.
   */
  readonly takes?: 'start' | 'holes'
  /** True if the rule weighs its inputs by `sizes`. */
  readonly weighsSizes?: boolean
  /** True if a clipped mean replaces the rule during an outage. This needs the clamp, and no pre-aggregator. */
  readonly isReplacedInOutage?: true
  /** True if the rule is made for vectors that carry the noise of differential privacy. */
  readonly suitsNoise?: true
  /** The name under which docs/results.md measures training with this rule, if it does. */
  readonly measuredAs?: string
  /** Present if the rule remembers rounds. `run` alone treats any vectors as a first round. */
  readonly memory?: Required<Remembering<ConfiguredRule>>
}

/** A pre-aggregator with its parameters set. */
export interface ConfiguredPreAggregator {
  readonly bound: Bound
  readonly sameForAll: SameForAll
  readonly run: PreAggregator
  /** The number of vectors that the pre-aggregator returns for n input vectors. @default n */
  rowsOf?(n: number): number
  /**
   * Converts a requirement on the number of output vectors (`bound`) into a requirement on the number of input vectors.
   * For example, `bucketing:s=2` averages pairs of vectors. If the next stage needs n >= 2f+1, bucketing needs
   * n >= 4f+1.
   * @default returns `bound` unchanged
   */
  inputBound?(bound: Bound): Bound
}

export interface TableRow<Kind, P extends ParameterSet, Made> {
  readonly kind: Kind
  /** The accepted parameters. When the rule is formatted as text, they appear in this order. */
  readonly parameters: P
  make(values: ParameterValues<P>): Made
}

type PreAggregatorRow<P extends ParameterSet = ParameterSet> = TableRow<
  'pre-aggregator',
  P,
  ConfiguredPreAggregator
>

export type RuleRow = TableRow<'rule', ParameterSet, ConfiguredRule> | PreAggregatorRow

/** Defines a rule for `rule-table.ts`. `make` builds the rule from the parsed values of `parameters`. */
export function rule<P extends ParameterSet>(
  parameters: P,
  make: (values: ParameterValues<P>) => ConfiguredRule,
): TableRow<'rule', P, ConfiguredRule> {
  return { kind: 'rule', parameters, make }
}

/** Defines a pre-aggregator for `rule-table.ts`. `make` builds it from the parsed values of `parameters`. */
export function preAggregator<P extends ParameterSet>(
  parameters: P,
  make: (values: ParameterValues<P>) => ConfiguredPreAggregator,
): PreAggregatorRow<P> {
  return { kind: 'pre-aggregator', parameters, make }
}
