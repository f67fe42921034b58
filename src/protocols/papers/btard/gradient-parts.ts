/**
 * Spreads the work of aggregation over several members (butterfly all-reduce). The members that compute gradients are
 * called contributors. Each cuts its gradient into parts, and contributor i gathers part i of every gradient.
 */

import { receiveUntil } from '../../../agreement/broadcast/receive-until.ts'
import type { StepTimer } from '../../../agreement/step-timer.ts'
import { f32 } from '../../../messaging/codec.ts'
import type { Delivery, Mesh, Milliseconds, PeerId, Step } from '../../../messaging/mesh.ts'
import type { Learner } from '../../../model/learner.ts'
import { sha256, toHex } from '../../../util/digest.ts'
import { withChildSignal } from '../../../util/signal.ts'
import type { Membership } from './membership.ts'
import { type Commitment, partTag } from './messages.ts'
import { drawBatchNumber, type PublicRandomness } from './public-randomness.ts'

export function partLength(dimension: number, count: number, j: number): number {
  return Math.floor(dimension / count) + (j < dimension % count ? 1 : 0)
}

export function splitIntoParts(count: number, vector: Float32Array): Float32Array[] {
  let start = 0
  return Array.from({ length: count }, (_, j) => {
    const part = vector.subarray(start, start + partLength(vector.length, count, j))
    start += part.length
    return part
  })
}

export function joinParts(parts: readonly Float32Array[]): Float32Array {
  const vector = new Float32Array(parts.reduce((sum, { length }) => sum + length, 0))
  let start = 0
  for (const part of parts) {
    vector.set(part, start)
    start += part.length
  }
  return vector
}

export function hashPart({ buffer, byteOffset, byteLength }: Float32Array): string {
  return toHex(sha256(new Uint8Array(buffer, byteOffset, byteLength)))
}

export class GradientComputer {
  readonly #learner: Learner
  readonly #timer: StepTimer
  readonly #randomness: PublicRandomness
  readonly #batch: number | undefined
  #count = 0

  constructor(learner: Learner, timer: StepTimer, randomness: PublicRandomness, batch: number | undefined) {
    this.#learner = learner
    this.#timer = timer
    this.#randomness = randomness
    this.#batch = batch
  }

  get count(): number {
    return this.#count
  }

  compute(contributor: PeerId): Promise<Float32Array> {
    this.#count += 1
    const step = drawBatchNumber(this.#randomness, contributor)
    const batch = this.#batch
    return this.#timer.compute(() => this.#learner.gradient({ step, ...(batch !== undefined && { batch }) }))
  }
}

export interface GatherPartsOptions {
  readonly step: Step
  readonly contributors: readonly PeerId[]
  readonly commitments: ReadonlyMap<PeerId, Commitment>
  readonly ownParts: readonly Float32Array[]
  readonly dimension: number
  readonly membership: Membership
  readonly timer: StepTimer
  readonly dueAtMs: Milliseconds
  readonly gradients: GradientComputer
  readonly signal: AbortSignal
}

export interface GatheredParts {
  readonly parts: ReadonlyMap<PeerId, Float32Array>
  /**
   * The members whose gradient part this peer had to recompute. Their part was missing, was malformed, or did not match
   * the hash that they published.
   */
  readonly recomputed: readonly PeerId[]
  /**
   * The members that provably published a false hash for a part of their gradient. The proof is a recomputation of that
   * part, which is possible because all peers hold the same data.
   */
  readonly attackers: readonly PeerId[]
}

export async function gatherParts(mesh: Mesh, options: GatherPartsOptions): Promise<GatheredParts> {
  const { contributors, commitments, ownParts, timer, gradients } = options
  const column = contributors.indexOf(mesh.self)
  const received = await timer.exchange(() => receiveParts(mesh, column, options))
  const parts = new Map<PeerId, Float32Array>()
  const recomputed: PeerId[] = []
  const attackers: PeerId[] = []
  for (const peer of contributors) {
    const part = peer === mesh.self ? ownParts[column] : received.get(peer)
    if (part !== undefined) {
      parts.set(peer, part)
      continue
    }
    recomputed.push(peer)
    const gradient = await gradients.compute(peer)
    const correct = splitIntoParts(contributors.length, gradient)[column] ?? new Float32Array()
    if (hashPart(correct) === commitments.get(peer)?.parts[column]) parts.set(peer, correct)
    else attackers.push(peer)
  }
  return { parts, recomputed, attackers }
}

async function receiveParts(
  mesh: Mesh,
  column: number,
  { step, contributors, commitments, dimension, membership, dueAtMs, signal: parent }: GatherPartsOptions,
): Promise<ReadonlyMap<PeerId, Float32Array>> {
  const codec = f32(partLength(dimension, contributors.length, column))
  const parts = new Map<PeerId, Float32Array>()
  /**
   * The members that this peer does not wait for: those whose gradient part has arrived, and those in a dispute with
   * this peer. A dispute means that one of the two has accused the other (membership.ts).
   */
  const settled = new Set<PeerId>([
    mesh.self,
    ...contributors.filter((peer) => membership.areInDispute(mesh.self, peer)),
  ])
  const handle = ({ from, tag, payload }: Delivery) => {
    if (!contributors.includes(from)) return undefined
    const decoded = codec.decode(payload)
    settled.add(from)
    if (toHex(sha256(payload)) !== commitments.get(from)?.parts[column])
      mesh.blame({ peer: from, kind: 'AGREEMENT_WRONG_PAYLOAD', tag })
    else if ('fault' in decoded) mesh.blame({ peer: from, kind: decoded.fault, tag })
    else parts.set(from, decoded.value)
    return undefined
  }
  await withChildSignal(parent, (signal) =>
    receiveUntil(mesh, partTag(step), handle, signal).waitUntil(
      () => contributors.every((peer) => settled.has(peer)),
      dueAtMs,
    ),
  )
  return parts
}
