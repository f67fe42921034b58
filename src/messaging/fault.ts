/**
 * The kinds of faults: everything that a member can do wrong, each with a verdict and a sentence for the log. Users see
 * these codes in the log and in `medoid status`; docs/reference/ERRORS.md explains each.
 */

/**
 * How a peer treats a fault.
 * - `reject`: the member is blamed, because only a protocol violation can cause the fault.
 * - `ignore`: the message is dropped without blame, because an honest member that is early or late can also cause the
 *   fault.
 *
 * Either way the message is not used, and the member counts as missing from the exchange. A failed download continues
 * from another member. The log has each code at most every ten seconds for each peer. It has `ignore` at the level
 * `info`, or `debug` for the `MESH_` codes.
 */
export type Verdict = 'reject' | 'ignore'

export const faultKinds = {
  /**
   * The member signed two different messages under one tag. Ask whether its state directory was copied.
   *
   * This peer uses the first one that it received, and keeps both in memory as evidence.
   */
  MESH_EQUIVOCATION: ['reject', 'sent two different messages under one tag'],
  /** The protocol has no such tag. */
  MESH_UNKNOWN_TAG: ['reject', 'sent a message under a tag that the protocol does not have'],
  /**
   * The payload is larger than its tag allows.
   *
   * A model with d parameters may have 4 d bytes, for example. No tag allows more than 32 GiB.
   */
  MESH_TOO_LARGE: ['reject', 'announced a larger payload than its tag allows'],
  /**
   * The member sent more than the protocol needs.
   *
   * This peer stores as many payloads and bytes as an honest member can send within the window.
   */
  MESH_TOO_MANY_PENDING: ['reject', 'sent more within the window of rounds than a member may'],
  /**
   * The message is too many rounds ahead, and is postponed. If more than f members are that far ahead, this peer has
   * fallen behind, and must return like a restarted one.
   *
   * The window covers `limits.window` rounds before and after this peer's own, and at least 8 under the default
   * protocol.
   */
  MESH_TOO_FAR_AHEAD: ['ignore', 'sent a message for a round after the window'],
  /** The message is too many rounds old, and is dropped. */
  MESH_STALE: ['ignore', 'sent a message for a round before the window'],
  /** The member sent a message again, as gossip often does. */
  MESH_REPLAY: ['ignore', 'sent a message again'],
  /** The payload's size does not fit its tag. */
  CODEC_WRONG_LENGTH: ['reject', 'sent a payload of the wrong length'],
  /**
   * The vector contains NaN or an infinity.
   *
   * The member's learning may have diverged.
   */
  CODEC_NOT_FINITE: ['reject', 'sent a vector that contains NaN or an infinity'],
  /**
   * A quantised vector has an invalid scale or value.
   *
   * The scale is negative, or a value lies outside the range of its bits.
   */
  CODEC_OUT_OF_RANGE: ['reject', 'sent a quantised vector with a scale or a value that does not exist'],
  /**
   * Under reliable broadcast, the member reported fewer than n - f vectors.
   *
   * So it does not count as a witness.
   */
  AGREEMENT_BAD_REPORT: ['reject', 'reported vectors of fewer members than it must wait for'],
  /**
   * The member's summary of its data is invalid.
   *
   * Its data do not count for the common means and categories.
   */
  AGREEMENT_BAD_SUMMARY: ['reject', 'sent an invalid summary of its data'],
  /**
   * A DRACO worker's answer differs from the others' for the same batches.
   *
   * Unless the worker attacks, its backend does not give bit-identical results.
   */
  AGREEMENT_OUTVOTED: ['reject', 'sent a result that differs from the majority for the same task'],
  /** A payload does not match its digest. */
  AGREEMENT_WRONG_PAYLOAD: ['reject', 'served a payload that does not match the digest it had sent'],
  /** The revealed update does not match the member's commitment. */
  AGREEMENT_BROKEN_COMMITMENT: ['reject', 'revealed another update than the one to which it had committed'],
  /** The member committed in a round that it said it would skip. */
  AGREEMENT_FALSE_SKIP: ['reject', 'said that it skips a round, and then committed in it'],
  /** Only another role may send this message. */
  AGREEMENT_WRONG_ROLE: ['reject', 'sent a message that only another role may send'],
  /**
   * A BTARD member broke the protocol or missed a deadline.
   *
   * All members can verify that, and ban it for the rest of the run. If it is honest, its own log gives the reason.
   */
  AGREEMENT_BANNED: ['reject', 'broke the protocol or missed its deadline, and is excluded from it'],
  /** A Kardam worker's gradient is for a model that was never sent. */
  AGREEMENT_UNSAID_MODEL: ['reject', 'sent a gradient for a model that the server had not sent yet'],
  /**
   * In two-server aggregation, a worker's vector failed the range check.
   *
   * It exceeds the norm limit, or its range proof is invalid. Compare `clipNorm` and `fractionBits`.
   */
  AGREEMENT_OUT_OF_RANGE: ['reject', 'shared a vector that is longer than allowed'],
  /**
   * The member sent a malformed or misrouted message.
   *
   * The bytes are not a valid announcement, datagram or datagram invitation. Or the message travelled in a way that its
   * tag does not allow: a private one was relayed, or one for all members was sent by datagram.
   */
  GOSSIP_BAD_ENVELOPE: ['reject', 'sent bytes that are not a valid announcement'],
  /** The announcement's signature is invalid. */
  GOSSIP_BAD_SIGNATURE: ['reject', 'sent an announcement with an invalid signature'],
  /** The announcement belongs to another roster. */
  GOSSIP_WRONG_ROSTER: ['reject', 'sent an announcement for another roster'],
  /** The announcement's author is not a member. */
  GOSSIP_NOT_A_MEMBER: ['reject', 'sent an announcement in the name of a peer that is not a member'],
  /** A payload or its list of chunks does not match the announcement. */
  GOSSIP_DIGEST_MISMATCH: ['reject', 'sent a payload that does not match its announcement'],
  /**
   * The member broke the download protocol.
   *
   * It sent a malformed or oversized frame, an answer to another request, or, as a relay, chunk hashes that do not
   * match the digest.
   */
  PULL_BAD_FRAME: ['reject', 'broke the pull protocol'],
  /**
   * A downloaded chunk has the wrong hash.
   *
   * The member that served it is not asked for this payload again.
   */
  PULL_WRONG_CHUNK: ['reject', 'served a chunk with the wrong hash'],
  /** The member paused during a download. If that recurs, it is overloaded. */
  PULL_STALLED: ['ignore', 'sent nothing for a while in the middle of a pull'],
  /**
   * The member has too many open requests.
   *
   * After an outage, requests on its dead connections still count.
   */
  PULL_TOO_MANY: ['ignore', 'has more open requests than this member serves at once'],
} as const satisfies Record<string, readonly [Verdict, string]>

export type FaultKind = keyof typeof faultKinds

export function verdictOf(kind: FaultKind): Verdict {
  return faultKinds[kind][0]
}

/** Whether the fault makes the message under its tag useless, whoever passes that message on. */
export function spoilsMessage(kind: FaultKind): boolean {
  const others: readonly FaultKind[] = ['MESH_EQUIVOCATION', 'MESH_TOO_LARGE', 'AGREEMENT_BROKEN_COMMITMENT']
  return kind.startsWith('CODEC_') || others.includes(kind)
}

/** Whether `code` names a fault that no honest member causes. */
export function isViolation(code: string): code is FaultKind {
  return Object.hasOwn(faultKinds, code) && verdictOf(code as FaultKind) === 'reject'
}
