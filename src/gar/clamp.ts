/**
 * The clamp to the honest range, a last stage after any rule: `arc>caf>clamp`.
 *
 * - Formula: in each coordinate, limit the rule's result to the interval from the (f+1)-th smallest to the (f+1)-th
 *   largest input. The inputs are those before any pre-aggregator.
 * - Cost: one sorting network for each coordinate, in the rule's last pass.
 * - Bound: n >= 2f+1. Both ends of the interval then lie between honest values, whichever rule ran.
 * - Why: a rule that judges whole vectors lets an attacker spend its whole distance on a few coordinates (El Mhamdi,
 *   Guerraoui, Rouault, "The Hidden Vulnerability of Distributed Learning in Byzantium", ICML 2018).
 */
import { readParameters, splitName } from '../util/parameter.ts'
import { garError } from './errors.ts'
import type { AggregateFunction, Combination, StageContext } from './gar.ts'
import { checkFinite, checkResult } from './inputs.ts'
import { defaultKernels } from './kernels/default-kernels.ts'
import type { Plan } from './plan.ts'

export const clampName = 'clamp'

/**
 * Splits the clamp off the end of a rule's text: `arc>caf>clamp` gives `arc>caf`.
 *
 * @throws GAR_UNKNOWN_PARAMETER if the clamp has a parameter
 */
export function splitClamp(text: string): { readonly rule: string; readonly isClamped: boolean } {
  const at = text.lastIndexOf('>')
  const { name, parameters } = splitName(text.slice(at + 1))
  if (at < 0 || name !== clampName) return { rule: text, isClamped: false }
  readParameters({}, parameters, (problem) => {
    throw garError({ code: 'GAR_UNKNOWN_PARAMETER', rule: name, parameter: problem.name, allowed: [] })
  })
  return { rule: text.slice(0, at), isClamped: true }
}

/** Appends the clamp to a rule's text. */
export function clampedText(rule: string): string {
  return `${rule}>${clampName}`
}

/** Adds the clamp to the last pass of `plan`. */
export function* clampPlan(plan: Plan, { n, f }: StageContext): Plan {
  const pass = yield* plan
  return { ...pass, combination: { kind: 'clamped', combination: pass.combination, n, f } }
}

/** Adds the clamp to a rule that is a plain function. The rule must check that n >= 2f+1. */
export function clampFunction(aggregate: AggregateFunction): AggregateFunction {
  return (vectors, f, extra, into) => {
    const unclamped = aggregate(vectors, f, extra)
    checkFinite(vectors)
    if (into !== undefined) checkResult(vectors, into)
    const n = vectors.length
    const combination: Combination = { kind: 'clamped', combination: { kind: 'copy', position: n }, n, f }
    const rows = { vectors: [...vectors, unclamped], mixes: [], checked: true }
    const result = into ?? new Float32Array(unclamped.length)
    defaultKernels().combine(combination, rows, 0, result.length, result)
    return result
  }
}
