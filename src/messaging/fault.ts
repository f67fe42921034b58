/**
 * The kinds of faults: everything that a member can do wrong, each with a verdict and a sentence for the log. Users see
 * these codes in the log and in `medoid status`; docs/reference/ERRORS.md explains each.
 */

/**
 * How a peer treats a fault.
 * - `reject`: the member is blamed, because only a protocol violation can cause the fault.
 * - `ignore`: the message is dropped without blame, because an honest member that is early or late can also cause the
 *   fault.
 */
export type Verdict = 'reject' | 'ignore'

export const faultKinds = {
  MESH_EQUIVOCATION: ['reject', 'sent two different messages under one tag'],
  MESH_UNKNOWN_TAG: ['reject', 'sent a message under a tag that the protocol does not have'],
  MESH_TOO_LARGE: ['reject', 'announced a larger payload than its tag allows'],
  MESH_TOO_MANY_PENDING: ['reject', 'sent more within the window of steps than a member may'],
  MESH_TOO_FAR_AHEAD: ['ignore', 'sent a message for a step after the window'],
  MESH_STALE: ['ignore', 'sent a message for a step before the window'],
  MESH_REPLAY: ['ignore', 'sent a message again'],
  CODEC_WRONG_LENGTH: ['reject', 'sent a payload of the wrong length'],
  CODEC_NOT_FINITE: ['reject', 'sent a vector that contains NaN or an infinity'],
  CODEC_OUT_OF_RANGE: ['reject', 'sent a quantised vector with a scale or a value that does not exist'],
  AGREEMENT_BAD_REPORT: ['reject', 'reported vectors of fewer members than it must wait for'],
  AGREEMENT_BAD_SUMMARY: ['reject', 'sent an invalid summary of its data'],
  AGREEMENT_OUTVOTED: ['reject', 'sent a result that differs from the majority for the same task'],
  AGREEMENT_WRONG_PAYLOAD: ['reject', 'served a payload that does not match the digest it had sent'],
  AGREEMENT_BROKEN_COMMITMENT: ['reject', 'revealed another update than the one to which it had committed'],
  AGREEMENT_FALSE_SKIP: ['reject', 'said that it skips a round, and then committed in it'],
  AGREEMENT_WRONG_ROLE: ['reject', 'sent a message that only another role may send'],
  AGREEMENT_BANNED: ['reject', 'broke the protocol or missed its deadline, and is excluded from it'],
  AGREEMENT_UNSAID_MODEL: ['reject', 'sent a gradient for a model that the server had not sent yet'],
  AGREEMENT_OUT_OF_RANGE: ['reject', 'shared a vector that is longer than allowed'],
  GOSSIP_BAD_ENVELOPE: ['reject', 'sent bytes that are not a valid announcement'],
  GOSSIP_BAD_SIGNATURE: ['reject', 'sent an announcement with an invalid signature'],
  GOSSIP_WRONG_ROSTER: ['reject', 'sent an announcement for another roster'],
  GOSSIP_NOT_A_MEMBER: ['reject', 'sent an announcement in the name of a peer that is not a member'],
  GOSSIP_DIGEST_MISMATCH: ['reject', 'sent a payload that does not match its announcement'],
  PULL_BAD_FRAME: ['reject', 'broke the pull protocol'],
  PULL_WRONG_CHUNK: ['reject', 'served a chunk with the wrong hash'],
  PULL_STALLED: ['ignore', 'sent nothing for a while in the middle of a pull'],
  PULL_TOO_MANY: ['ignore', 'has more open requests than this peer serves at once'],
} as const satisfies Record<string, readonly [Verdict, string]>

export type FaultKind = keyof typeof faultKinds

export function verdictOf(kind: FaultKind): Verdict {
  return faultKinds[kind][0]
}

/** Whether `code` names a fault that no honest member causes. */
export function isViolation(code: string): code is FaultKind {
  return Object.hasOwn(faultKinds, code) && verdictOf(code as FaultKind) === 'reject'
}
