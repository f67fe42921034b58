/**
 * Checks every announcement and datagram that arrives. The result says whether to accept the message, and which member
 * to blame for a wrong message.
 *
 * Cheap checks come first. An accepted message is stored in the inbox, where each sender has limited space. The
 * signature is verified before that, so a forger cannot use up the space of another member.
 *
 * The blame goes to one of two peers:
 * - The sender is blamed for a fault in the part of the announcement that it has signed.
 * - The relay, which is the peer that delivered the announcement, is blamed for all other faults. Examples are a bad
 *   signature, a wrong payload, or passing on a private message. Honest members never relay such announcements.
 *
 * Comments name the verdict of each check: [REJECT] blames somebody, [IGNORE] drops the message without blame.
 */
import { type FaultKind, type Verdict, verdictOf } from '../messaging/fault.ts'
import type { Inbox, MessageClaim } from '../messaging/inbox.ts'
import type { DescribeTag, Fault, PeerId, Tag } from '../messaging/mesh.ts'
import { formatTag } from '../messaging/tag.ts'
import { toHex } from '../util/digest.ts'
import {
  type Announcement,
  claimOf,
  decodeAnnouncement,
  maxAnnouncementBytes,
  signatureOf,
} from './announcement.ts'
import { type ChunkHashes, hashPayload, payloadDigest, sameBytes } from './chunks.ts'
import { type DatagramContent, decodeDatagramContent } from './datagram.ts'

/** Checks whether the peer `from` has signed `message`. Returns `stranger` if that peer is not a member. */
export type VerifySignature = (
  from: PeerId,
  message: Uint8Array,
  signature: Uint8Array,
) => 'valid' | 'invalid' | 'stranger'

/** The settings and callbacks that a peer needs to check incoming announcements. */
export interface ValidationContext {
  readonly rosterDigest: Uint8Array
  /** The size in bytes of the largest payload that an announcement may contain. */
  readonly inlineLimit: number
  readonly verify: VerifySignature
  readonly describe: DescribeTag
  /**
   * Limits the signature checks for messages outside the window. Returns false if the delivering peer (`relay`) has
   * sent too many such messages. By default there is no limit.
   */
  readonly mayVerifyOutsideWindow?: (relay: PeerId) => boolean
}

/** How an announcement arrived. */
export interface Arrival {
  /** The peer at the other end of the connection. */
  readonly relay: PeerId
  readonly via: 'gossip' | 'direct' | 'ask'
}

export interface NotAccepted {
  readonly verdict: Verdict
  readonly kind: FaultKind
  readonly culprit: PeerId
  readonly tag?: Tag
}

export interface VerifiedAnnouncement extends Announcement {
  /** The hashes of the payload's chunks. Set only if the payload came inside the announcement. */
  readonly hashes?: ChunkHashes
}

export type ValidationResult =
  { readonly verdict: 'accept'; readonly announcement: VerifiedAnnouncement } | NotAccepted

export type DatagramResult = { readonly verdict: 'accept'; readonly content: DatagramContent } | NotAccepted

/** Checks an announcement. If the announcement is valid, registers it in the inbox, which can still refuse it. */
export function validateAnnouncement(
  context: ValidationContext,
  inbox: Inbox,
  bytes: Uint8Array,
  arrival: Arrival,
): ValidationResult {
  const result = verifyAnnouncement(context, bytes, arrival, inbox)
  if (result.verdict !== 'accept') return result
  const claim = claimOf(result.announcement)
  // [REJECT] or [IGNORE] The inbox refuses the message: unknown tag, wrong size, outside the window, repeated,
  // equivocation, over the quota.
  const verdict = inbox.claim(claim)
  return verdict === 'accept' ? result : notAccepted(verdict, claim.from, claim.tag)
}

/**
 * Checks that an announcement is authentic. A message for specific recipients must also come directly from its sender.
 * Does not register the announcement in the inbox.
 */
export function verifyAnnouncement(
  context: ValidationContext,
  bytes: Uint8Array,
  { relay, via }: Arrival,
  inbox?: Inbox,
): ValidationResult {
  // [REJECT] Too long.
  if (bytes.byteLength > maxAnnouncementBytes(context.inlineLimit))
    return notAccepted('GOSSIP_BAD_ENVELOPE', relay)
  // [REJECT] Not an announcement.
  const announcement = decodeAnnouncement(bytes)
  if (announcement === undefined) return notAccepted('GOSSIP_BAD_ENVELOPE', relay)
  const { envelope, signed, inline } = announcement
  const { from, tag, digest } = envelope
  // [REJECT] For another roster.
  if (!sameBytes(envelope.rosterDigest, context.rosterDigest))
    return notAccepted('GOSSIP_WRONG_ROSTER', relay, tag)
  // [IGNORE] Repeated. This check saves the cost of verifying the signature again.
  if (inbox?.claimed(from, tag)?.identity === claimOf(announcement).identity)
    return notAccepted('MESH_REPLAY', relay, tag)
  // [IGNORE] Outside the window, and `relay` has delivered too many such messages. The result has no tag,
  // because the signature was not verified.
  const outside = inbox?.outsideWindow(tag.step)
  if (outside !== undefined && context.mayVerifyOutsideWindow?.(relay) === false)
    return notAccepted(outside, relay)
  // [REJECT] The sender is not a member, or did not sign the announcement.
  const { message, signature } = signatureOf(signed)
  const verified = context.verify(from, message, signature)
  if (verified === 'stranger') return notAccepted('GOSSIP_NOT_A_MEMBER', relay, tag)
  if (verified === 'invalid') return notAccepted('GOSSIP_BAD_SIGNATURE', relay, tag)
  // [REJECT] A message for some recipients must come directly from its sender, not by gossip or from a relay.
  const isPrivate = context.describe(tag)?.audience === 'recipients'
  if (isPrivate && (via === 'gossip' || relay !== from)) return notAccepted('GOSSIP_BAD_ENVELOPE', relay, tag)
  if (inline === undefined) return { verdict: 'accept', announcement }
  // [REJECT] The payload does not match the signed digest. The relay may have replaced it.
  const hashes = hashPayload(inline)
  if (!sameBytes(payloadDigest(hashes, inline.byteLength), digest))
    return notAccepted('GOSSIP_DIGEST_MISMATCH', relay, tag)
  return { verdict: 'accept', announcement: { ...announcement, hashes } }
}

/**
 * Checks the decrypted content of a datagram. If the content is valid, registers the message in the inbox, which can
 * still refuse it. Successful decryption proves that `from` sent the datagram, so `from` is to blame for any fault.
 */
export function validateDatagram(
  describe: DescribeTag,
  inbox: Inbox,
  opened: Uint8Array,
  from: PeerId,
): DatagramResult {
  // [REJECT] Not a tag and a payload.
  const content = decodeDatagramContent(opened)
  if (content === undefined) return notAccepted('GOSSIP_BAD_ENVELOPE', from)
  const { tag } = content
  // [REJECT] A message for all members must be signed. Members cannot relay an unsigned message, so an attacker could
  // send it to only one member.
  if (describe(tag)?.audience === 'all') return notAccepted('GOSSIP_BAD_ENVELOPE', from, tag)
  // [REJECT] or [IGNORE] The inbox refuses the message, for the same reasons as an announced message.
  const verdict = inbox.claim(unsignedClaim(from, content))
  return verdict === 'accept' ? { verdict, content } : notAccepted(verdict, from, tag)
}

/** Describes a datagram for the inbox: its sender, tag, payload hash and size. Datagrams are not signed. */
export function unsignedClaim(from: PeerId, { tag, payload }: DatagramContent): MessageClaim {
  const { byteLength } = payload
  const identity = toHex(payloadDigest(hashPayload(payload), byteLength))
  return { from, tag, tagText: formatTag(tag), identity, byteLength }
}

function notAccepted(kind: FaultKind, culprit: PeerId, tag?: Tag): NotAccepted {
  return { verdict: verdictOf(kind), kind, culprit, ...(tag === undefined ? {} : { tag }) }
}

/** The consequences of a validation result. */
export interface ValidationEffects {
  /**
   * What happens to the message: gossip lists it to other members (`accept`), it is dropped (`ignore`), or it is dropped
   * as a fault of the peer that delivered it (`reject`). `reject` ends a direct stream, but lowers no score of gossipsub.
   */
  readonly gossip: 'accept' | 'ignore' | 'reject'
  /** The fault to record, if somebody is to blame. */
  readonly fault?: Fault
  /**
   * Set if the message was dropped for a harmless reason, such as being a duplicate. The value has the type `Fault`,
   * but is only for statistics and counts against no member.
   */
  readonly dropped?: Fault
}

/**
 * Decides whether gossip passes on a checked message, and which fault to record.
 *
 * @param relay the peer that delivered the message
 */
export function effectsOf(result: ValidationResult, relay: PeerId): ValidationEffects {
  if (result.verdict === 'accept') return { gossip: 'accept' }
  const { kind, culprit, tag } = result
  const fault: Fault = { peer: culprit, kind, ...(tag === undefined ? {} : { tag }) }
  if (result.verdict === 'ignore') return { gossip: 'ignore', dropped: fault }
  // Some faults depend on what this peer received from the sender before, such as another message under the same tag.
  // The relay cannot know this. So only the relay's own faults give `reject`.
  return { gossip: culprit === relay ? 'reject' : 'ignore', fault }
}
