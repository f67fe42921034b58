/**
 * The messages of the agreed broadcast (agreed-broadcast.ts). Members exchange *views*, which list one payload digest
 * for each sender. There are five kinds of message:
 * - `said`: the payload that a member broadcasts.
 * - `view`: a member's view in one round of the agreement.
 * - `king`: the view that the leader of a round (its "king") proposes to all members.
 * - `done`: the hash of a member's final view.
 * - `copy`: a copy of another member's payload, sent only on request.
 */
import { bytes, fixedBytes } from '../../messaging/codec.ts'
import type { DescribeTag, PeerId, Step, Tag, TagDescription } from '../../messaging/mesh.ts'
import { sha256Bytes } from '../../util/digest.ts'

export interface BroadcastId {
  readonly step: Step
  readonly phase: string
}

export const payloadTag = (id: BroadcastId): Tag => ({ ...id, kind: 'said', round: 0 })
export const viewTag = (id: BroadcastId, round: number): Tag => ({ ...id, kind: 'view', round })
export const kingTag = (id: BroadcastId, round: number): Tag => ({ ...id, kind: 'king', round })
export const doneTag = (id: BroadcastId): Tag => ({ ...id, kind: 'done', round: 0 })
export const copyTag = (id: BroadcastId, origin: PeerId): Tag => ({ ...id, kind: 'copy', round: 0, origin })

export interface BroadcastLimits {
  readonly phase: string
  readonly maxBytes: number
  readonly f: number
}

export function describeBroadcast(
  { phase, maxBytes, f }: BroadcastLimits,
  members: readonly PeerId[],
): DescribeTag {
  const isMember = new Set(members)
  const payload: TagDescription = { maxBytes, codec: bytes, audience: 'all' }
  const view: TagDescription = { ...payload, maxBytes: sha256Bytes * members.length }
  const done: TagDescription = { maxBytes: sha256Bytes, codec: fixedBytes(sha256Bytes), audience: 'all' }
  return (tag) => {
    const { kind, round, origin } = tag
    if (tag.phase !== phase || tag.part !== undefined) return undefined
    if (origin !== undefined)
      return kind === 'copy' && round === 0 && isMember.has(origin)
        ? { ...payload, audience: 'recipients' }
        : undefined
    if (kind === 'view' || kind === 'king') {
      const firstRound = kind === 'king' ? 1 : 0
      return round >= firstRound && round <= f + 1 ? view : undefined
    }
    if (round !== 0) return undefined
    return kind === 'said' ? payload : kind === 'done' ? done : undefined
  }
}
