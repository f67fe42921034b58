/**
 * Memoizes a rule, so that a simulation aggregates only once for all honest members that received the same vectors.
 *
 * The cache compares vectors by their place in memory, not by their values. This works because simulated members share
 * received vectors and never write to them. The results have the same bits as without the cache.
 */
import type { AgreementRule } from '../../agreement/rule.ts'

/**
 * Number of cached results. A few suffice, because members work on nearly the same step and mostly receive the same
 * vectors.
 */
const remembered = 8

/** The cache keeps its inputs alive. So it holds fewer results if they exceed this size together, but at least one. */
const maxResultBytes = 2 ** 23

const originals = new WeakMap<AgreementRule, AgreementRule>()

interface Answer {
  readonly vectors: readonly Float32Array[]
  readonly f: number
  readonly result: Float32Array
}

/**
 * Wraps `rule` with a cache of its latest results. A rule that can give different results for the same vectors, such as
 * a random one or one that weighs sizes, is returned unchanged.
 */
export function memoizeRule(rule: AgreementRule): AgreementRule {
  if (rule.sameForAll !== 'always' || rule.weighsSizes) return rule
  const answers: Answer[] = []
  const memoized: AgreementRule = {
    ...rule,
    aggregate: (vectors, f) => {
      const known = answers.find((answer) => answer.f === f && areSame(answer.vectors, vectors))
      if (known !== undefined) return known.result.slice()
      const result = rule.aggregate(vectors, f)
      answers.unshift({ vectors, f, result: result.slice() })
      const fitting = Math.floor(maxResultBytes / result.byteLength)
      answers.splice(Math.max(1, Math.min(remembered, fitting)))
      return result
    },
  }
  originals.set(memoized, rule)
  return memoized
}

/** Undoes `memoizeRule`. An attack may overwrite a vector between two trials, which the cache would not notice. */
export function withoutCache(rule: AgreementRule): AgreementRule {
  return originals.get(rule) ?? rule
}

function areSame(some: readonly Float32Array[], others: readonly Float32Array[]): boolean {
  return some.length === others.length && some.every((vector, i) => isSame(vector, others[i]))
}

function isSame(one: Float32Array, other: Float32Array | undefined): boolean {
  return one.buffer === other?.buffer && one.byteOffset === other.byteOffset && one.length === other.length
}
