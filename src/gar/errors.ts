/** Errors of aggregation rules: for invalid inputs, and for texts that are not valid rules. */
import { createErrorFactory, printable, type Sentences, withFullStop } from '../util/coded-error.ts'
import { moduleRemedy } from '../util/module-file.ts'
import { badParameterSentence } from '../util/parameter.ts'

export type GarProblem =
  | { code: 'GAR_BAD_F'; f: number }
  | { code: 'GAR_NO_VECTORS' }
  | { code: 'GAR_EMPTY_VECTORS' }
  | { code: 'GAR_WRONG_ARRAY'; position: number }
  | { code: 'GAR_UNEQUAL_LENGTHS'; position: number; length: number; expected: number }
  | { code: 'GAR_NOT_FINITE'; position: number; coordinate: number; value: number }
  | { code: 'GAR_CHANGED' }
  | { code: 'GAR_NO_SIMD' }
  | TooFewVectors
  | { code: 'GAR_TOO_MANY_SUBSETS'; rule: string; n: number; f: number; subsets: number; limit: number }
  | { code: 'GAR_NOT_GIVEN'; rule: string; what: 'own' | 'valid' | 'random' }
  | { code: 'GAR_BAD_GIVEN'; what: 'own' | 'idx' | 'start' | 'valid' | 'sizes'; fits: string }
  | { code: 'GAR_BAD_RESULT'; length: number; expected: number }
  | { code: 'GAR_BAD_OWN_RESULT'; rule: string; expected: number }
  | { code: 'GAR_OWN_RULE_FAILED'; rule: string; reason: string }
  | { code: 'GAR_OWN_RULE_NOT_FINITE'; rule: string; coordinate: number; value: number }
  | { code: 'GAR_OWN_RULE_STUCK'; rule: string }
  | { code: 'GAR_NEEDS_ROUNDS'; rule: string }
  | { code: 'GAR_BAD_KEEP'; keep: number; n: number }
  | { code: 'GAR_UNKNOWN_RULE'; name: string; allowed: readonly string[] }
  | { code: 'GAR_FILE_UNREADABLE'; path: string; reason: string }
  | { code: 'GAR_FILE_WITHOUT_RULE'; path: string }
  | { code: 'GAR_WRONG_PLACE'; stage: string; kind: 'rule' | 'pre-aggregator' | 'holes' | 'clamp' }
  | { code: 'GAR_UNKNOWN_PARAMETER'; rule: string; parameter: string; allowed: readonly string[] }
  | { code: 'GAR_REPEATED_PARAMETER'; rule: string; parameter: string }
  | { code: 'GAR_BAD_VALUE'; rule: string; parameter: string; value: string; allowed: string }

interface TooFewVectors {
  code: 'GAR_TOO_FEW_VECTORS'
  rule: string
  n: number
  f: number
  /** The rule's bound as text: `n >= 2f+3`. */
  bound: string
  /** The smallest n that is enough for this f; absent if there is none. */
  smallestN?: number
  /** The largest f that this n allows; absent if not even f = 0 is allowed. */
  largestF?: number
}

const placeProblems = {
  rule: () =>
    'is a rule and gives one vector. Put it last: only pre-aggregators may come before it, and only the clamp after it',
  'pre-aggregator': (stage: string) =>
    `is a pre-aggregator and gives many vectors. End with a rule, as in ${stage}>trmean`,
  holes: () =>
    'is for vectors with absent values, which pre-aggregators and the clamp do not support. Put no stage before or after it',
  clamp: () => 'limits the result of a rule. Put it once, last and after a rule, as in arc>caf>clamp',
}

const missingInputs = {
  own: 'the position of your own vector. Give "own", and do not put bucketing before the rule',
  valid: 'to know which coordinates are present. Give "valid", one bitmap for each vector',
  random: 'random numbers to draw directions. Give "seed", and put no stage before the rule',
}

export const garSentences: Sentences<GarProblem> = {
  /** f must be a non-negative integer. */
  GAR_BAD_F: ({ f }) =>
    `f, the maximum number of vectors from attackers, cannot be ${f}. Give a whole number from 0 up.`,
  /** There are no vectors. */
  GAR_NO_VECTORS: () => 'There are no vectors to aggregate. Give at least one.',
  /** The vectors have no coordinates. */
  GAR_EMPTY_VECTORS: () => 'The vectors have no coordinates. Give vectors of length 1 or more.',
  /** A vector is not a `Float32Array`. */
  GAR_WRONG_ARRAY: ({ position }) =>
    `Vector ${position} is not a Float32Array. Convert it with Float32Array.from(...).`,
  /** The vectors differ in length. */
  GAR_UNEQUAL_LENGTHS: ({ position, length, expected }) =>
    `Vector ${position} has ${length} coordinates and vector 0 has ${expected}. Give vectors of equal length.`,
  /** A vector contains NaN or an infinity. */
  GAR_NOT_FINITE: ({ position, coordinate, value }) =>
    `Vector ${position} is ${value} at coordinate ${coordinate}. Leave out vectors that are not finite, and keep the same f.`,
  /** A vector changed during the call. */
  GAR_CHANGED: () =>
    'A vector changed while it was aggregated. Do not write to the vectors before the call has ended.',
  /** The SIMD kernels were not built, or cannot run here. */
  GAR_NO_SIMD: () =>
    'The SIMD kernels were not built, or this engine has no WebAssembly SIMD. Run `npm run build`, or use the reference kernels.',
  /** n and f are outside the rule's bound. */
  GAR_TOO_FEW_VECTORS: (problem) =>
    `${problem.rule} needs ${problem.bound}, but n = ${problem.n}, f = ${problem.f}. ${remedy(problem)}.`,
  /** `mva` or `smea` would search too many subsets. */
  GAR_TOO_MANY_SUBSETS: ({ rule, n, f, subsets, limit }) =>
    `${rule} would search ${subsets} subsets of ${n - f} among ${n} vectors, more than its limit of ${limit}. Give fewer vectors, declare a smaller f, or use mda.`,
  /** The rule needs another input, such as `own`. */
  GAR_NOT_GIVEN: ({ rule, what }) => `${rule} needs ${missingInputs[what]}.`,
  /** An input such as `sizes` does not match the vectors. */
  GAR_BAD_GIVEN: ({ what, fits }) => `"${what}" does not fit the vectors. Give ${fits}.`,
  /** The output vector is an input, or has the wrong length. */
  GAR_BAD_RESULT: ({ length, expected }) =>
    `The result cannot be written to the given vector of ${length} coordinates. Give one of ${expected} coordinates that is not among the inputs.`,
  /** A custom rule returned no vector of the right length. */
  GAR_BAD_OWN_RESULT: ({ rule, expected }) =>
    `The rule ${printable(rule, 40)} did not return a vector. Return a Float32Array of ${expected} coordinates.`,
  /** A custom rule threw an error. */
  GAR_OWN_RULE_FAILED: ({ rule, reason }) =>
    `The rule ${printable(rule, 40)} threw an error: ${withFullStop(reason, 200)} Correct its function.`,
  /**
   * A custom rule returned NaN or an infinity.
   *
   * Its inputs were finite. A simulation records the run as diverged.
   */
  GAR_OWN_RULE_NOT_FINITE: ({ rule, coordinate, value }) =>
    `The rule ${printable(rule, 40)} returned ${value} at coordinate ${coordinate}, although all its input vectors were finite. Check it for a missing return, a division by zero or an overflow.`,
  /** In a simulation, a custom rule returned a promise that can never resolve. */
  GAR_OWN_RULE_STUCK: ({ rule }) =>
    `The rule ${printable(rule, 40)} returned a promise that never resolves. Resolve it with the aggregate in every round.`,
  /** A rule with state is used where it cannot keep any. */
  GAR_NEEDS_ROUNDS: ({ rule }) =>
    `${printable(rule, 40)} keeps state between rounds. Use it as agreement.rule under local-steps, without a pre-aggregator.`,
  /** `keep` must lie between 1 and n. */
  GAR_BAD_KEEP: ({ keep, n }) =>
    `Cannot keep ${keep} of ${n} vectors. Set keep to a whole number from 1 to ${n}.`,
  /** There is no [rule](docs/reference/RULES.md) of this name. */
  GAR_UNKNOWN_RULE: ({ name, allowed }) =>
    `There is no rule "${printable(name, 40)}". ${/\.[cm]?[jt]s$/.test(name) ? 'Pass the file of a rule with --rule, and without ">". ' : ''}Choose from ${allowed.join(', ')}, as in nnm>trmean.`,
  /** The rule's file cannot be loaded. */
  GAR_FILE_UNREADABLE: ({ path, reason }) =>
    path.includes('>') && reason.startsWith('ENOENT')
      ? `Cannot load the rule ${printable(path)}: a file cannot be part of a pipeline with ">". Give only the file, and name the other stages in it, as in "export const rule = ownRule({ name, aggregate, after: 'nnm', clamp: true })".`
      : `Cannot load the rule ${printable(path)}: ${withFullStop(reason, 200)} ${moduleRemedy(reason)}`,
  /** The file exports no rule. */
  GAR_FILE_WITHOUT_RULE: ({ path }) =>
    `${printable(path)} exports no rule. Add "export const rule = (vectors, f) => ..." to it, or "export const createRule = (state) => (view) => ...".`,
  /** The stages of a rule cannot be combined in this order. */
  GAR_WRONG_PLACE: ({ stage, kind }) => `${stage} ${placeProblems[kind](stage)}.`,
  /** The rule has no such parameter. */
  GAR_UNKNOWN_PARAMETER: ({ rule, parameter, allowed }) => badParameterSentence(rule, parameter, allowed),
  /** A parameter is given twice. */
  GAR_REPEATED_PARAMETER: ({ rule, parameter }) => badParameterSentence(rule, parameter, [parameter]),
  /** A parameter has an invalid value. */
  GAR_BAD_VALUE: ({ rule, parameter, value, allowed }) =>
    `${rule}:${parameter} cannot be "${printable(value, 40)}". Use ${allowed}.`,
}

export const garError = createErrorFactory(garSentences)

function remedy({ smallestN, largestF }: TooFewVectors): string {
  const smallerF = largestF === undefined ? undefined : `f = ${largestF}${largestF > 0 ? ' or less' : ''}`
  if (smallestN === undefined) return smallerF === undefined ? 'Choose another rule' : `Declare ${smallerF}`
  return `Give at least ${smallestN} vectors${smallerF === undefined ? '' : `, or declare ${smallerF}`}`
}
