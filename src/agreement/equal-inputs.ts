/**
 * Shortcuts for a rule whose inputs all lie in one place, as equal models do (peer/pull/equal-payloads.ts). They change
 * no bit: kernels sum in float64, so the mean of equal values is exact.
 */
import { proofsOf, type ReadyRule } from '../gar/pipeline.ts'
import { type CombinationPass, distanceCount, type ReductionPass } from '../gar/plan.ts'
import type { BytesOrFile, VectorOrigin } from '../util/stored-data.ts'

/**
 * Whether the rule returns a vector that all but f of its inputs share, whatever the others are. Each rule with a proven
 * contraction does: it discards f inputs, by their diameter or by their rank.
 */
export function followsEqualVectors(rule: ReadyRule, f: number): boolean {
  return proofsOf(rule, f).contraction !== undefined
}

export function shareOnePlace([first, ...others]: readonly VectorOrigin[]): boolean {
  if (first === undefined) return false
  return others.every(({ bytes, minuend }) => minuend === first.minuend && isSamePlace(bytes, first.bytes))
}

function isSamePlace(one: BytesOrFile, other: BytesOrFile): boolean {
  if (!(one instanceof Uint8Array && other instanceof Uint8Array)) return one === other
  return one.buffer === other.buffer && one.byteOffset === other.byteOffset
}

const readsOnlyInputs = ({ mixes, withStart }: ReductionPass | CombinationPass) =>
  mixes.length === 0 && !withStart

/** Returns the result of `pass` for equal inputs; undefined if it depends on their values. */
export function distancesAmongEqual(pass: ReductionPass): Float64Array | undefined {
  const areZero = readsOnlyInputs(pass) && pass.reduction.kind === 'squared-distances'
  return areZero ? new Float64Array(distanceCount(pass)) : undefined
}

/** Returns a pass that gets the same result from one of the equal inputs; undefined if `pass` needs all. */
export function passOverOne(pass: CombinationPass): CombinationPass | undefined {
  const { kind } = pass.combination
  if (!readsOnlyInputs(pass)) return undefined
  if (kind === 'mean') return { ...pass, combination: { kind, positions: [0] } }
  return kind === 'rank-mean' ? { ...pass, combination: { kind, from: 0, to: 1 } } : undefined
}
