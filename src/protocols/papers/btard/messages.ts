/**
 * The messages of BTARD: their tags, encodings and sizes. Decoders return undefined for a malformed payload.
 *
 * Members cut their gradients into parts, and send each part only to the member that aggregates it.
 *
 * Everything else goes to all members, who then agree on what each sender sent (agreed-broadcast.ts).
 */

import { describeBroadcast } from '../../../agreement/broadcast/broadcast-messages.ts'
import { decodeMemberSet, encodeMemberSet, memberSetBytes } from '../../../agreement/member-set.ts'
import { bytes, f32, f64 } from '../../../messaging/codec.ts'
import type { DescribeTag, PeerId, Step, Tag, TagDescription } from '../../../messaging/mesh.ts'
import type { ProtocolPlan } from '../../../protocols/protocol.ts'
import { describeRendezvous } from '../../../protocols/rendezvous.ts'
import { fromHex, sha256Bytes, toHex } from '../../../util/digest.ts'
import type { CheckValues } from './centered-clip.ts'
import { type BtardRoles, nonceBytes } from './public-randomness.ts'

export const broadcastPhases = ['commit', 'aggregate', 'reveal', 'scalars', 'accuse'] as const
export type BroadcastPhase = (typeof broadcastPhases)[number]

export const partTag = (step: Step): Tag => ({ step, phase: 'part', kind: 'part', round: 0 })

/**
 * Returns a function that gives the size limit, encoding and audience of each BTARD message, by tag. Most messages have
 * no fixed size, because their length changes when members are banned.
 */
export function describeBtard(
  { f, dimension }: Pick<ProtocolPlan, 'f' | 'dimension'>,
  members: readonly PeerId[],
): DescribeTag {
  const n = members.length
  const maxPayloadBytes: Readonly<Record<BroadcastPhase, number>> = {
    commit: sha256Bytes * (n + 1),
    aggregate: 4 * dimension,
    reveal: nonceBytes,
    scalars: 16 * n,
    accuse: 2 * memberSetBytes(n),
  }
  const part: TagDescription = {
    maxBytes: 4 * dimension,
    codec: bytes,
    audience: 'recipients',
    isPublic: true,
  }
  const broadcasts = new Map<string, DescribeTag>()
  for (const phase of broadcastPhases)
    broadcasts.set(phase, describeBroadcast({ phase, maxBytes: maxPayloadBytes[phase], f }, members))
  return (tag) => {
    if (tag.phase !== 'part') return (broadcasts.get(tag.phase) ?? describeRendezvous)(tag)
    const isPart =
      tag.kind === 'part' && tag.round === 0 && tag.origin === undefined && tag.part === undefined
    return isPart ? part : undefined
  }
}

export interface Commitment {
  readonly nonce: Uint8Array
  readonly parts: readonly string[]
}

export function encodeCommitment({ nonce, parts }: Commitment): Uint8Array {
  const payload = new Uint8Array(nonceBytes + parts.length * sha256Bytes)
  payload.set(nonce)
  for (const [j, hash] of parts.entries()) payload.set(fromHex(hash), nonceBytes + j * sha256Bytes)
  return payload
}

export function decodeCommitment(payload: Uint8Array, parts: number): Commitment | undefined {
  if (payload.length !== nonceBytes + parts * sha256Bytes) return undefined
  const hashAt = (start: number) => toHex(payload.subarray(start, start + sha256Bytes))
  return {
    nonce: payload.subarray(0, nonceBytes),
    parts: Array.from({ length: parts }, (_, j) => hashAt(nonceBytes + j * sha256Bytes)),
  }
}

export function decodeColumn(payload: Uint8Array, length: number): Float32Array | undefined {
  const decoded = f32(length).decode(payload)
  return 'value' in decoded ? decoded.value : undefined
}

export function decodeCheckValues(payload: Uint8Array, columns: number): CheckValues | undefined {
  const decoded = f64(2 * columns).decode(payload)
  return 'value' in decoded ? decoded.value : undefined
}

export interface Accusations {
  /**
   * The members that are accused of lying about their gradient, in their published hashes or check values. Every peer
   * judges an accusation by recomputing the accused member's gradient.
   */
  readonly accused: readonly PeerId[]
  /**
   * Members against which the accuser has a complaint that nobody else can check:
   * - their gradient part was missing or invalid, or
   * - their broadcast reached the accuser late, or differed from the version that all peers agreed on.
   */
  readonly disputed: readonly PeerId[]
}

export function encodeAccusations(
  { accused, disputed }: Accusations,
  { contributors, members }: BtardRoles,
): Uint8Array {
  const sets = [encodeMemberSet(new Set(accused), contributors), encodeMemberSet(new Set(disputed), members)]
  return Uint8Array.from(sets.flatMap((set) => [...set]))
}

export function decodeAccusations(
  payload: Uint8Array,
  { contributors, members }: BtardRoles,
): Accusations | undefined {
  const split = memberSetBytes(contributors.length)
  if (payload.length !== split + memberSetBytes(members.length)) return undefined
  return {
    accused: decodeMemberSet(payload.subarray(0, split), contributors),
    disputed: decodeMemberSet(payload.subarray(split), members),
  }
}
