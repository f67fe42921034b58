/**
 * Translates a conformance test case into a call of one of medoid's rules. The notations differ: test cases name
 * parameters as the papers do, and give plain numbers where medoid uses formulas such as `n-f-2`.
 */

import * as z from 'zod'
import type { ExtraInputs } from '../../gar/gar.ts'
import type { Random } from '../../util/prng.ts'
import { type Case, readParameter } from './read-cases.ts'

export interface RuleCall {
  /** The rule or pre-aggregator with its parameters, such as `nnm>geomed:init=zero`. */
  readonly text: string
  readonly extra: ExtraInputs
  /** Number of calls of the rule. Each call starts from the result of the previous call. */
  readonly calls: number
}

/** Parameters of conformance test cases that are ignored, because medoid's rules have no such parameters. */
const ignoredParameters = new Set([
  'f',
  'tieBreak',
  'note',
  'randnNote',
  'center',
  'eig',
  'theta',
  'beta',
  'selection',
])

/** The rules that always run with their default parameters. Their test cases list parameters only as documentation. */
const rulesWithoutParameters = new Set(['bulyan', 'bulyan-multikrum'])

/**
 * Translates a test case into medoid's notation for its rule, with any extra inputs that the rule needs.
 *
 * @throws CONFORMANCE_BAD_CASE
 */
export function ruleCallOf(one: Case): RuleCall {
  if (rulesWithoutParameters.has(one.rule)) return { text: one.rule, extra: {}, calls: 1 }
  const parameters: string[] = []
  let extra: ExtraInputs = {}
  let calls = 1
  for (const name of Object.keys(one.params)) {
    if (ignoredParameters.has(name)) continue
    const read = readers[name]
    const { written, ...rest } = read === undefined ? { written: parameterText(one, name) } : read(one)
    if (written !== undefined) parameters.push(`${name}=${written}`)
    extra = { ...extra, ...rest.extra }
    calls = rest.calls ?? calls
  }
  // The published pipelines start the geometric median at zero, but the files do not say so.
  if (one.rule.endsWith('geomed') && !('init' in one.params)) parameters.push('init=zero')
  const text = parameters.length === 0 ? one.rule : `${one.rule}:${parameters.join(',')}`
  return { text, extra, calls }
}

interface ParameterMeaning {
  readonly written?: string
  readonly extra?: ExtraInputs
  readonly calls?: number
}

/** A permutation: a list that contains each position exactly once. */
const permutationSchema = z
  .array(z.int())
  .refine(
    (positions) => [...positions].sort((a, b) => a - b).every((p, i) => p === i),
    'is not a permutation',
  )

const readers: Readonly<Record<string, (one: Case) => ParameterMeaning>> = {
  neighbors: (one) => ({
    written: `n-f-${one.vectors.length - (one.f ?? 0) - readParameter(one, 'neighbors', z.int())}`,
  }),
  idx: (one) => ({ extra: { own: readParameter(one, 'idx', z.int()) } }),
  m0(one) {
    readParameter(one, 'm0', z.literal('zero'))
    return { extra: { start: new Float32Array(one.vectors[0]?.length ?? 0) } }
  },
  // In smea-power1, this parameter is part of the rule's name.
  powerIters: (one) => (one.rule === 'caf' ? { written: parameterText(one, 'powerIters') } : {}),
  calls: (one) => ({ calls: readParameter(one, 'calls', z.int().min(1).max(1000)) }),
  permutation: (one) => ({
    extra: { random: recordedPermutation(readParameter(one, 'permutation', permutationSchema)) },
  }),
  randn: (one) => ({
    extra: { random: recordedNormals(readParameter(one, 'randn', z.array(z.array(z.number()))).flat()) },
  }),
}

function parameterText(one: Case, name: string): string {
  return String(readParameter(one, name, z.union([z.string(), z.number()])))
}

/**
 * Returns a fake random source whose `normal()` returns `values`, one by one. It throws when the values run out, or if
 * any other method is called.
 */
export function recordedNormals(values: readonly number[]): Random {
  let drawn = 0
  return {
    ...noRandomness,
    normal: () => values[drawn++] ?? exhausted(),
  }
}

/** Returns a fake random source that makes `permutation` (util/prng.ts) return exactly `order`. */
export function recordedPermutation(order: readonly number[]): Random {
  const current = order.map((_, i) => i)
  let last = order.length - 1
  return {
    ...noRandomness,
    below(bound) {
      if (bound !== last + 1) exhausted()
      const from = current.indexOf(order[last] ?? -1)
      if (from < 0) exhausted()
      current[from] = current[last] ?? -1
      last--
      return from
    },
  }
}

const noRandomness: Random = { uniform: exhausted, below: exhausted, normal: exhausted, bytes: exhausted }

function exhausted(): never {
  throw new RangeError('the rule requests more random numbers than were recorded, or another kind')
}
