/**
 * Aggregates gradients that arrive with gaps. The rule runs separately on each slice (a range of coordinates), using
 * only the workers whose values for that slice have arrived. If more than f workers are missing from a slice, the
 * aggregate is 0 there.
 *
 * Assumes: missing workers + attackers <= f.
 * Why gaps are safe: with k workers missing, at most f - k attackers are present. The rule still tolerates that
 *   many, because each missing vector lowers its tolerance by at most one attacker.
 */
import { combineGathered } from '../../agreement/combine-gathered.ts'
import { fallbackRule } from '../../agreement/guard.ts'
import type { AgreementRule, Combine } from '../../agreement/rule.ts'
import type { AgreementReport } from '../../agreement/step-report.ts'
import type { Mesh, PeerId } from '../../mesh/mesh.ts'
import { lazy } from '../../util/lazy.ts'
import type { VectorSlice } from './fill.ts'

export interface AggregateOptions {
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
  /** True if some coordinates had too few values to run the rule at all, so that trimmed mean was used there. */
  readonly isFallback: boolean
}

export async function aggregateSlices(
  mesh: Mesh,
  slices: readonly VectorSlice[],
  { rule, n, f, start, combine }: AggregateOptions,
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
 * Returns `f`, lowered as far as needed for `rule` to run on only `count` vectors.
 *
 * If `rule` cannot run even with f = 0, the result is computed for the fallback rule, trimmed mean.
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
 * Returns the report of an aggregation. Its fields `before` and `after` both hold the aggregate, because the server has
 * no gradient of its own.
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
