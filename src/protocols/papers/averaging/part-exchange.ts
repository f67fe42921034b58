/**
 * The messages of an all-reduce. Each vector is cut into as many slices ("parts") as there are members. A message
 * carries one slice of a partial sum or of the final mean.
 */
import type { AgreementWait } from '../../../agreement/averaging-agreement.ts'
import { waitingCallback } from '../../../agreement/step-report.ts'
import { f32 } from '../../../messaging/codec.ts'
import { collect } from '../../../messaging/exchange.ts'
import type { DescribeTag, Mesh, PeerId, Step, Tag, TagDescription } from '../../../messaging/mesh.ts'
import { type AveragingWait, averagingWait } from '../../../protocols/averaging-guard.ts'
import type { RunOptions } from '../../../protocols/protocol.ts'
import { describeRendezvous } from '../../../protocols/rendezvous.ts'
import { allFinite } from '../../../util/typed-array.ts'

/** Whether an all-reduce message carries a slice of an intermediate `sum` of gradients, or of their final `mean`. */
export type PartKind = 'sum' | 'mean'

export interface FailedReduce {
  readonly missing: readonly PeerId[]
  readonly why: string
}

export function hasFailed(result: object): result is FailedReduce {
  return 'why' in result
}

export interface PartExchange {
  /**
   * Sends one slice of the summed or averaged gradients. `part` is the index of the slice, and `vector` its values.
   * Returns a failure instead of sending NaN or Infinity, for which receivers would blame this member.
   */
  send(
    kind: PartKind,
    round: number,
    part: number,
    vector: Float32Array,
    to: readonly PeerId[],
  ): Promise<FailedReduce | undefined>
  receive(
    kind: PartKind,
    round: number,
    part: number,
    from: readonly PeerId[],
  ): Promise<FailedReduce | readonly Float32Array[]>
}

/**
 * Creates the functions with which a member sends and receives slices of vectors during one all-reduce step. The mean
 * needs every slice, so the step fails if one misses the deadline. Without a deadline, the member keeps waiting.
 */
export function createPartExchange(
  mesh: Mesh,
  step: Step,
  dimension: number,
  { wait, onProgress, signal }: Pick<RunOptions, 'wait' | 'onProgress' | 'signal'>,
): PartExchange {
  const phase = 'gradient'
  const tagOf = (kind: PartKind, round: number, part: number): Tag => ({ step, phase, kind, round, part })
  return {
    async send(kind, round, part, vector, to) {
      if (!allFinite(vector)) return { missing: [], why: `part ${part} of the sum is not finite` }
      await mesh.publish(tagOf(kind, round, part), f32(vector.length).encode(vector), { to })
      return undefined
    },
    async receive(kind, round, part, from) {
      const [begin, end] = partRange(part, mesh.members.length, dimension)
      const { received, missing } = await collect(mesh, tagOf(kind, round, part), {
        ...waitForAll(wait, from.length),
        from,
        codec: f32(end - begin),
        ...waitingCallback(onProgress, { step, phase }),
        signal,
      })
      if (missing.length === 0) return received.map(({ value }) => value)
      return { missing, why: `part ${part} of the ${kind} did not arrive from ${missing.join(', ')}` }
    },
  }
}

/**
 * Returns a wait policy that gives every member the full deadline. The usual policy stops waiting for members that are
 * often late. That would be wrong in an all-reduce, where one silent member makes honest members late too.
 */
function waitForAll(wait: AgreementWait, expected: number): AveragingWait {
  if (wait.policy !== 'synchronous') return averagingWait(wait, { expected, f: 0, minimum: expected })
  return { wait: { policy: 'everyone', deadlineMs: wait.deadlineMs }, quorum: 0 }
}

export function describeParts(n: number, dimension: number): DescribeTag {
  const describePart = (length: number): TagDescription => ({
    maxBytes: 4 * length,
    codec: f32(length),
    audience: 'recipients',
    isPublic: true,
  })
  return (tag) => {
    const { phase, kind, round, origin, part } = tag
    if (phase !== 'gradient' || (kind !== 'sum' && kind !== 'mean')) return describeRendezvous(tag)
    if (origin !== undefined || part === undefined || part >= n || round >= n) return undefined
    const [from, to] = partRange(part, n, dimension)
    return describePart(to - from)
  }
}

/**
 * Divides `dimension` coordinates into `count` slices, whose lengths differ by at most 1. Returns the start (inclusive)
 * and the end (exclusive) of slice number `part`.
 */
export function partRange(part: number, count: number, dimension: number): readonly [number, number] {
  return [Math.floor((part * dimension) / count), Math.floor(((part + 1) * dimension) / count)]
}

export function partOf(vector: Float32Array, part: number, count: number): Float32Array {
  return vector.subarray(...partRange(part, count, vector.length))
}
