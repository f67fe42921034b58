/**
 * The contraction factor of a rule says how fast honest members converge: 0.5 means that each exchange at least halves
 * the differences between their vectors. The factor decides how many members and exchanges a swarm needs.
 * src/agreement/PROOFS.md proves the formulas.
 */
import { proofsOf, type ReadyRule } from '../gar/pipeline.ts'

/**
 * What a member waits for in an exchange:
 * - `synchronous`: all vectors, until a deadline.
 * - `quorum`: the first n - f vectors.
 * - `reliable`: vectors sent by reliable broadcast, until any two honest members have n - f vectors in common
 *   (witnessed-exchange.ts).
 */
export type Policy = 'synchronous' | 'quorum' | 'reliable'

/** The assumptions of a swarm about faults and delays. */
export interface FaultModel {
  readonly n: number
  /** The maximum number of attackers that the swarm assumes. */
  readonly f: number
  /** The largest number of late honest vectors that a peer may miss in one exchange (u in the proofs). */
  readonly late: number
  readonly policy: Policy
}

export interface Contraction {
  /** The condition under which the honest vectors provably converge, such as `n >= 3f+1`. */
  readonly bound: string
  /** The smallest n that satisfies `bound`. */
  readonly needed: number
  /**
   * How fast honest vectors converge: 0.5 means that each exchange at least halves their differences. Below 1 if the
   * swarm has at least `needed` members.
   */
  readonly factor: number
  /** How the spread is measured: as the range of each coordinate, or as the largest L2 distance of honest vectors. */
  readonly measure: 'coordinate range' | 'diameter'
  readonly source: string
}

/**
 * Returns u, the number of honest vectors that the proofs must assume to be late. It depends on `policy`:
 * - `synchronous`: the setting `late`.
 * - `quorum`: the larger of `late` and f. A peer does not wait for the last f vectors, which may all be honest.
 * - `reliable`: 0. This policy guarantees what the proofs need: any two honest members have n - f vectors in common.
 */
export function effectiveLate({ f, late, policy }: FaultModel): number {
  if (policy === 'reliable') return 0
  return policy === 'quorum' ? Math.max(f, late) : late
}

/**
 * Returns the largest fraction of the honest vectors' range that remains after one exchange with the trimmed mean. `u`
 * is the number of late honest vectors (src/agreement/PROOFS.md 2).
 */
export function trimmedMeanFactor(n: number, f: number, u: number): number {
  return ratioUpToOne(f + u, n - 2 * f - u)
}

/** Returns how fast a rule provably brings the honest vectors together, or undefined if nothing is proven. */
export function provenContraction(rule: ReadyRule, faults: FaultModel): Contraction | undefined {
  const { contraction } = proofsOf(rule, faults.f)
  return contraction === undefined ? undefined : theorems[contraction](faults)
}

const theorems = {
  'trimmed-mean': contractionOfTrimmedMean,
  'trimmed-midpoint': contractionOfMidpoint,
  'minimum-diameter': contractionOfMda,
}

function contractionOfTrimmedMean(faults: FaultModel): Contraction {
  const { n, f, policy } = faults
  return {
    ...boundOfTrimming(faults),
    factor: trimmedMeanFactor(n, f, effectiveLate(faults)),
    source: policy === 'reliable' ? 'src/agreement/PROOFS.md 10' : 'src/agreement/PROOFS.md 2',
  }
}

function contractionOfMidpoint(faults: FaultModel): Contraction {
  const bound = boundOfTrimming(faults)
  const isExact = faults.f + effectiveLate(faults) === 0
  const factor = faults.n < bound.needed ? 1 : isExact ? 0 : 1 / 2
  return { ...bound, factor, source: 'src/agreement/PROOFS.md 11' }
}

function boundOfTrimming(faults: FaultModel) {
  const { f, policy } = faults
  const u = effectiveLate(faults)
  const bound =
    policy === 'reliable' ? 'n >= 3f+1' : policy === 'quorum' && u === f ? 'n >= 5f+1' : 'n >= 3f+2u+1'
  return { bound, needed: 3 * f + 2 * u + 1, measure: 'coordinate range' } as const
}

function contractionOfMda(faults: FaultModel): Contraction {
  const { n, f, policy } = faults
  const common = { measure: 'diameter', source: 'src/agreement/PROOFS.md 3' } as const
  if (policy === 'synchronous' && effectiveLate(faults) === 0)
    return { ...common, bound: 'n >= 4f+1', needed: 4 * f + 1, factor: ratioUpToOne(3 * f, n - f) }
  return { ...common, bound: 'n >= 6f+1', needed: 6 * f + 1, factor: ratioUpToOne(4 * f, n - 2 * f) }
}

/**
 * Returns how many exchanges it takes to halve the diameter `halvings` times. The diameter is the largest L2 distance
 * between two honest vectors.
 *
 * For example, three halvings take three exchanges if each exchange halves the diameter. A rule whose proof covers only
 * single coordinates needs a few exchanges more (src/agreement/PROOFS.md 4).
 */
export function roundsForHalvings(
  halvings: number,
  { factor, measure }: Pick<Contraction, 'factor' | 'measure'>,
  { n, f }: Pick<FaultModel, 'n' | 'f'>,
): number {
  if (halvings === 0) return 0
  if (factor === 0) return 1
  const conversion = measure === 'coordinate range' ? 0.5 * Math.log(Math.max(1, n - f - 1)) : 0
  // The small constant keeps a rounding error from adding an exchange when the quotient is a whole number.
  return Math.ceil((halvings * Math.LN2 + conversion) / -Math.log(factor) - 1e-9)
}

function ratioUpToOne(numerator: number, denominator: number): number {
  return denominator <= 0 ? 1 : Math.min(1, numerator / denominator)
}
