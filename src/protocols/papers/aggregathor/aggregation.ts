/**
 * Aggregates gradients that arrive with gaps. The rule runs separately on each slice (a range of coordinates), using
 * only the workers whose values for that slice have arrived. If more than f workers are missing from a slice, the
 * aggregate is 0 there.
 *
 * Assumes: the missing workers and the attackers together are at most f.
 * Why gaps are safe: with all n vectors, the rule tolerates f attackers. Each missing vector lowers this number by at
 *   most 1. For example, let f = 3, and let one worker be missing. The rule then still tolerates 2 attackers, and by
 *   the assumption at most 2 of the remaining workers attack.
 */
import { combineGathered } from '../../../agreement/combine-gathered.ts'
import { fallbackRule } from '../../../agreement/guard.ts'
import type { AgreementRule, Combine } from '../../../agreement/rule.ts'
import type { AgreementReport } from '../../../agreement/step-report.ts'
import type { Mesh, PeerId } from '../../../messaging/mesh.ts'
import { lazy } from '../../../util/lazy.ts'
import type { VectorSlice } from './fill.ts'

export interface AggregateSlicesOptions {
  readonly rule: AgreementRule
  readonly n: number
  readonly f: number
  /** The starting point for iterative rules, with one value for each model parameter. */
  readonly start: Float32Array
  readonly combine?: Combine | undefined
}

export interface SliceAggregate {
  /** The whole aggregated gradient. It is 0 in coordinates for which too few values arrived. */
  readonly vector: Float32Array
  /** True if trimmed mean replaced the rule for some coordinates, because too few values arrived for the rule. */
  readonly isFallback: boolean
}

export async function aggregateSlices(
  mesh: Mesh,
  slices: readonly VectorSlice[],
  { rule, n, f, start, combine }: AggregateSlicesOptions,
): Promise<SliceAggregate | undefined> {
  const usable = slices.filter(({ received }) => received.length >= Math.max(1, n - f))
  if (usable.length === 0) return undefined
  const vector = new Float32Array(start.length)
  let isFallback = false
  for (const { from, to, received } of usable) {
    const tolerated = attackersToTolerate(received.length, rule, f)
    const options = { rule, f: tolerated, own: start.subarray(from, to), combine }
    const aggregate = await combineGathered(mesh, { received, missing: [], invalid: [] }, options)
    vector.set(aggregate.vector, from)
    isFallback ||= aggregate.isFallback
  }
  return { vector, isFallback }
}

/**
 * Returns how many attackers `rule` can tolerate among `count` vectors, but at most `f`.
 *
 * `count` may be too small for `rule` even without attackers. The server then uses trimmed mean instead, so the
 * function returns how many attackers trimmed mean can tolerate.
 */
export function attackersToTolerate(count: number, rule: AgreementRule, f: number): number {
  const tolerated = ({ minimum }: Pick<AgreementRule, 'minimum'>) => {
    let attackers = f
    while (attackers >= 0 && minimum(attackers) > count) attackers--
    return attackers
  }
  const byRule = tolerated(rule)
  return byRule >= 0 ? byRule : tolerated(fallbackRule)
}

export interface GatheredGradients {
  readonly slices: readonly VectorSlice[]
  readonly invalid: readonly PeerId[]
  readonly lostChunks: number
}

/**
 * Returns the report of an aggregation.
 *
 * A report normally holds a peer's own gradient in `before`, and the aggregate in `after`. The server computes no
 * gradient, so both fields hold the aggregate.
 */
export function reportAggregate(
  { slices, invalid }: GatheredGradients,
  { vector, isFallback }: SliceAggregate,
  { workers, f }: { readonly workers: readonly PeerId[]; readonly f: number },
): AgreementReport {
  const senders = new Set(slices.flatMap(({ received }) => received.map(({ peer }) => peer)))
  const missing = workers.filter((peer) => !senders.has(peer))
  const spread = lazy(() => radiusOfSlices(vector, slices, f))
  return {
    rounds: 1,
    received: workers.filter((peer) => senders.has(peer)),
    missing,
    before: vector,
    after: vector,
    get spreadBefore() {
      return spread()
    },
    spreadAfter: undefined,
    hasShrunk: undefined,
    exchanges: [{ late: missing.length - invalid.length, factor: 1 }],
    unprovenRounds: 0,
    fallbackRounds: isFallback ? 1 : 0,
  }
}

/**
 * Returns the L2 radius around `center` that contains all but f of the vectors. A missing coordinate counts as equal to
 * the center's.
 */
function radiusOfSlices(center: Float32Array, slices: readonly VectorSlice[], f: number): number {
  const squares = new Map<PeerId, number>()
  for (const { from, received } of slices)
    for (const { peer, value } of received) {
      let sum = squares.get(peer) ?? 0
      for (let k = 0; k < value.length; k++) sum += ((value[k] ?? 0) - (center[from + k] ?? 0)) ** 2
      squares.set(peer, sum)
    }
  const sorted = Float64Array.from(squares.values()).sort()
  return Math.sqrt(sorted[Math.max(1, sorted.length - f) - 1] ?? 0)
}
