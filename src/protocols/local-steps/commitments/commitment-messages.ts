/**
 * The two messages that precede an update in a swarm with `agreement.commitReveal`.
 *
 *     commitment = SHA-256 of the sender, the step, and the SHA-256 of the update
 *     list       = for each trainer, in the order of the roster: the commitment that arrived in time, or 32 zero bytes
 *     closing    = SHA-256 of the list, and a bit for each trainer that the list has, from the lowest bit on
 *
 * The list itself is sent only on request (closing-lists.ts).
 *
 * An update holds the digest of its sender's new position and the claimed size, so a commitment binds both. It names
 * its sender, so nobody can copy another member's commitment and then its update.
 */

import { fixedBytes } from '../../../messaging/codec.ts'
import type { PeerId, Step, Tag, TagDescription, TagPattern } from '../../../messaging/mesh.ts'
import { trainerCount } from '../../../messaging/quorums.ts'
import { matchesTag } from '../../../messaging/tag.ts'
import { sha256, sha256Bytes, toHex } from '../../../util/digest.ts'
import { type ProtocolPlan, usesCommitments } from '../../protocol.ts'

export const commitTags = { phase: 'gradient', kind: 'commit', round: 0 } as const satisfies TagPattern
export const closingTags = { phase: 'gradient', kind: 'close', round: 0 } as const satisfies TagPattern
export const closingListTags = { phase: 'gradient', kind: 'list', round: 0 } as const satisfies TagPattern

const closingBytes = (trainers: number) => sha256Bytes + Math.ceil(trainers / 8)

export const commitmentCodec = fixedBytes(sha256Bytes)
export const closingCodec = (trainers: number) => fixedBytes(closingBytes(trainers))

/** @param updateDigest the SHA-256 of the update, in hexadecimal */
export function commitmentTo(updateDigest: string, sender: PeerId, step: Step): Uint8Array {
  return sha256(`medoid commitment/${sender}/${step}/${updateDigest}`)
}

export function encodeList(
  trainers: readonly PeerId[],
  commitments: ReadonlyMap<PeerId, Uint8Array>,
): Uint8Array {
  const list = new Uint8Array(trainers.length * sha256Bytes)
  for (const [i, peer] of trainers.entries()) list.set(commitments.get(peer) ?? [], i * sha256Bytes)
  return list
}

/** Returns the commitments in a list, in hexadecimal. */
export function decodeList(trainers: readonly PeerId[], list: Uint8Array): Map<PeerId, string> {
  const listed = new Map<PeerId, string>()
  for (const [i, peer] of trainers.entries()) if (isListed(list, i)) listed.set(peer, toHex(entryOf(list, i)))
  return listed
}

const entryOf = (list: Uint8Array, i: number) => list.subarray(i * sha256Bytes, (i + 1) * sha256Bytes)
const isListed = (list: Uint8Array, i: number) => entryOf(list, i).some((byte) => byte !== 0)

export function closingFor(trainers: readonly PeerId[], list: Uint8Array): Uint8Array {
  const closing = new Uint8Array(closingBytes(trainers.length))
  closing.set(sha256(list))
  const bits = closing.subarray(sha256Bytes)
  for (const i of trainers.keys()) if (isListed(list, i)) bits[i >> 3] = (bits[i >> 3] ?? 0) | (1 << (i % 8))
  return closing
}

/** Returns the trainers whose commitment a closing lists. */
export function sendersIn(trainers: readonly PeerId[], closing: Uint8Array): PeerId[] {
  const bits = closing.subarray(sha256Bytes)
  return trainers.filter((_, i) => ((bits[i >> 3] ?? 0) & (1 << (i % 8))) !== 0)
}

/** Returns the lengths of the messages that a member sends to each other one in a round, besides its update. */
export function commitmentLengths(plan: ProtocolPlan): number[] {
  return usesCommitments(plan) ? [sha256Bytes, closingBytes(trainerCount(plan))] : []
}

export function describeCommitments(plan: ProtocolPlan, tag: Tag): TagDescription | undefined {
  if (!usesCommitments(plan)) return undefined
  if (matchesTag(commitTags, tag)) return { maxBytes: sha256Bytes, codec: commitmentCodec, audience: 'all' }
  const trainers = trainerCount(plan)
  if (matchesTag(closingTags, tag))
    return { maxBytes: closingBytes(trainers), codec: closingCodec(trainers), audience: 'all' }
  if (!matchesTag(closingListTags, tag)) return undefined
  const listBytes = trainers * sha256Bytes
  return { maxBytes: listBytes, codec: fixedBytes(listBytes), audience: 'recipients', isPublic: true }
}
