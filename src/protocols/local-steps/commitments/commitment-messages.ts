/**
 * The two messages that precede an update in a swarm with `agreement.commitReveal`.
 *
 *     commitment = SHA-256 of the sender, the step, and the SHA-256 of the update
 *     closing    = for each trainer, in the order of the roster: the commitment that arrived in time, or 32 zero bytes
 *
 * An update holds the digest of its sender's new position and the claimed size, so a commitment binds both. It names
 * its sender, so nobody can copy another member's commitment and then its update.
 */
import { fixedBytes } from '../../../mesh/codec.ts'
import type { PeerId, Step, Tag, TagDescription, TagPattern } from '../../../mesh/mesh.ts'
import { closingKind } from '../../../mesh/stages.ts'
import { matchesTag } from '../../../mesh/tag.ts'
import { sha256, sha256Bytes, toHex } from '../../../util/digest.ts'
import type { ProtocolPlan } from '../../protocol.ts'

export const commitTags = { phase: 'gradient', kind: 'commit', round: 0 } as const satisfies TagPattern
export const closingTags = { phase: 'gradient', kind: closingKind, round: 0 } as const satisfies TagPattern

export const commitmentCodec = fixedBytes(sha256Bytes)
export const closingCodec = (trainers: number) => fixedBytes(trainers * sha256Bytes)

/** Without attackers, there is nobody to hide an update from. */
export const usesCommitments = ({ commitReveal, f }: Pick<ProtocolPlan, 'commitReveal' | 'f'>): boolean =>
  commitReveal === true && f > 0

/** @param updateDigest the SHA-256 of the update, in hexadecimal */
export function commitmentTo(updateDigest: string, sender: PeerId, step: Step): Uint8Array {
  return sha256(`medoid commitment/${sender}/${step}/${updateDigest}`)
}

export function encodeClosing(
  trainers: readonly PeerId[],
  commitments: ReadonlyMap<PeerId, Uint8Array>,
): Uint8Array {
  const closing = new Uint8Array(trainers.length * sha256Bytes)
  for (const [i, peer] of trainers.entries()) closing.set(commitments.get(peer) ?? [], i * sha256Bytes)
  return closing
}

const noCommitment = toHex(new Uint8Array(sha256Bytes))

/** Returns the commitments in a closing of the right length, in hexadecimal. */
export function decodeClosing(trainers: readonly PeerId[], closing: Uint8Array): Map<PeerId, string> {
  const listed = trainers.map((peer, i): [PeerId, string] => [
    peer,
    toHex(closing.subarray(i * sha256Bytes, (i + 1) * sha256Bytes)),
  ])
  return new Map(listed.filter(([, commitment]) => commitment !== noCommitment))
}

/** Returns the lengths of the messages that a member sends to each other one in a round, besides its update. */
export function commitmentLengths(plan: ProtocolPlan): number[] {
  return usesCommitments(plan) ? [sha256Bytes, trainerCount(plan) * sha256Bytes] : []
}

export function describeCommitments(plan: ProtocolPlan, tag: Tag): TagDescription | undefined {
  if (!usesCommitments(plan)) return undefined
  if (matchesTag(commitTags, tag)) return { maxBytes: sha256Bytes, codec: commitmentCodec, audience: 'all' }
  if (!matchesTag(closingTags, tag)) return undefined
  const trainers = trainerCount(plan)
  return { maxBytes: trainers * sha256Bytes, codec: closingCodec(trainers), audience: 'all' }
}

const trainerCount = ({ n, evaluators }: ProtocolPlan) => n - (evaluators?.size ?? 0)
