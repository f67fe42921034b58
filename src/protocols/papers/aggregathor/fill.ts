/**
 * Prepares the workers' vectors for the rule when some of their chunks were lost.
 *
 * A lost chunk leaves a gap in a vector. The fill policy says what the server does with such a vector:
 * - `stale` fills the gap with the values that last arrived for this chunk from the same worker, in an earlier step.
 *   The vector is discarded if the chunk has never arrived, or if no chunk at all arrived in the current step.
 * - `nan` leaves the gap open. A rule that treats each coordinate separately, such as the median, skips the gap and
 *   uses the rest of the vector. Other rules cannot skip a gap, so for them the vector is discarded.
 * - `drop-vector` always discards the vector.
 *
 * A discarded vector has the same effect as a vector that was never sent.
 */
import type { AgreementRule } from '../../../agreement/rule.ts'
import type { PeerId } from '../../../messaging/mesh.ts'
import { seededRandom } from '../../../util/prng.ts'
import {
  type Chunking,
  type CoordinateRange,
  chunkRange,
  chunksPerGradient,
  fillGaps,
  type PartialVector,
} from './chunks.ts'

/**
 * The ways to handle a vector with a gap, which a lost chunk has left:
 * - `stale` (the default) fills the gap with values that the same worker sent in an earlier step.
 * - `nan` skips the gap if the rule treats each coordinate separately, and otherwise discards the vector.
 * - `drop-vector` always discards the vector.
 */
export const fillPolicies = ['stale', 'nan', 'drop-vector'] as const
export type FillPolicy = (typeof fillPolicies)[number]

export interface LossyTransport {
  readonly fill: FillPolicy
  readonly chunkBytes: number
}

/** The workers' vectors, which may have gaps, in member order. A worker is left out if none of its chunks arrived. */
export type PartialVectors = readonly (readonly [PeerId, PartialVector])[]

export interface VectorSlice extends CoordinateRange {
  readonly received: readonly { readonly peer: PeerId; readonly value: Float32Array }[]
}

export type GapFiller = (vectors: PartialVectors) => readonly VectorSlice[]

export function dropsIncomplete(policy: FillPolicy, isCoordinateWise: boolean): boolean {
  return policy === 'drop-vector' || (policy === 'nan' && !isCoordinateWise)
}

/**
 * Lost chunks leave gaps in the workers' vectors. Returns a function that handles these gaps as `policy` says, so that
 * the rule can run. Call the function only once per step: the policy `stale` fills gaps with values from earlier calls.
 */
export function createGapFiller(
  policy: FillPolicy,
  isCoordinateWise: boolean,
  chunking: Chunking,
): GapFiller {
  if (policy === 'nan' && isCoordinateWise) return (vectors) => sliceByPresence(vectors, chunking)
  if (policy !== 'stale') return (vectors) => [completeVectors(vectors, chunking)]
  const latest = new Map<PeerId, PartialVector>()
  return (vectors) => {
    const filled = vectors.map(([peer, vector]) => {
      const before = latest.get(peer)
      return [peer, before === undefined ? vector : fillGaps(vector, before)] as const
    })
    for (const [peer, vector] of filled) latest.set(peer, vector)
    return [completeVectors(filled, chunking)]
  }
}

function sliceByPresence(vectors: PartialVectors, chunking: Chunking): readonly VectorSlice[] {
  const haveSameWorkers = (one: number, other: number) =>
    vectors.every(([, vector]) => vector.has(one) === vector.has(other))
  const slices: VectorSlice[] = []
  const count = chunksPerGradient(chunking)
  for (let first = 0, next = 1; first < count; first = next++) {
    while (next < count && haveSameWorkers(first, next)) next++
    const range = { from: chunkRange(chunking, first).from, to: chunkRange(chunking, next - 1).to }
    const present = vectors.filter(([, vector]) => vector.has(first))
    slices.push(toSlice(present, range))
  }
  return slices
}

function completeVectors(vectors: PartialVectors, { dimension }: Chunking): VectorSlice {
  const complete = vectors.filter(([, vector]) => vector.isWhole)
  return toSlice(complete, { from: 0, to: dimension })
}

function toSlice(vectors: PartialVectors, { from, to }: CoordinateRange): VectorSlice {
  const received = vectors.map(([peer, { values }]) => ({ peer, value: values.subarray(from, to) }))
  return { from, to, received }
}

/**
 * Whether a rule treats each coordinate separately, as the median does. Krum does not: it compares whole vectors.
 *
 * @throws if n is too small for the rule to tolerate f attackers. Also throws if the rule compares the vectors with the
 *   aggregating peer's own vector, because AggregaThor's server has no vector of its own
 */
export function isCoordinateWise(rule: AgreementRule, n: number, f: number): boolean {
  if (rule.prepare === undefined) return rule.isCoordinateWise === true
  const vectors = Array.from({ length: n }, () => new Float32Array(1))
  const { plan } = rule.prepare(vectors, f, { start: new Float32Array(1), random: seededRandom(0) })
  return plan.next().done === true
}
