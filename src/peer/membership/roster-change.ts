/**
 * A roster change and its proof, in the form in which they are sent and stored. `roster-history.ts` checks the proofs.
 */
import * as z from 'zod'
import { maxSignedBytes } from '../../gossip/announcement.ts'
import { prefixes } from '../../gossip/wire.ts'
import { canonicalJson, sha256, toHex } from '../../util/digest.ts'
import { maxMembers, maxOpenVotes, maxRosterChanges } from '../limits/membership.ts'
import { digestSchema, peerIdSchema, signatureSchema } from './swarm-document.ts'

export const proposalSchema = z.strictObject({
  out: peerIdSchema.optional(),
  in: peerIdSchema.optional(),
  end: z.int().min(1).optional(),
})
/** A proposed roster change. It names a member to remove, a peer to add, or both. Or it names the step that ends the run early. */
export type Proposal = z.infer<typeof proposalSchema>

const idsSchema = z.array(digestSchema).max(maxRosterChanges)

const changeSchema = proposalSchema.extend({ after: idsSchema })
/**
 * A change of one specific version of the roster. Changes form a history, like git commits: `after` lists the ids of
 * the parents.
 */
export type RosterChange = z.infer<typeof changeSchema>

const signedPartSchema = z.base64().max(2 * maxSignedBytes)
export const equivocationSchema = z.strictObject({
  after: idsSchema,
  first: signedPartSchema,
  later: signedPartSchema,
})
/**
 * Proof that a member signed two different messages under one tag: the signed parts of both announcements, in base64.
 * `after` identifies the version of the roster under which they were signed.
 */
export type Equivocation = z.infer<typeof equivocationSchema>

export const provenChangeSchema = z.union([
  z.strictObject({
    change: changeSchema,
    signatures: z.array(z.tuple([peerIdSchema, signatureSchema])).max(maxMembers),
  }),
  z.strictObject({ change: changeSchema, equivocation: equivocationSchema }),
])
/**
 * A roster change with a proof that anyone can check. The proof is either the signatures of a majority, or two
 * conflicting messages signed by the member that is removed.
 */
export type ProvenChange = z.infer<typeof provenChangeSchema>
export const provenChangesSchema = z.array(provenChangeSchema).max(maxRosterChanges)

export const votesSchema = z
  .array(z.strictObject({ proposal: proposalSchema, signature: signatureSchema }))
  .max(maxOpenVotes)
/** One member's signature for a change of the current roster. */
export type RosterVote = z.infer<typeof votesSchema>[number]

/**
 * Returns the bytes that members sign to vote for a change. They include the run's id, so that a signature cannot be
 * replayed in another run.
 */
export function changeBytes(run: string, change: RosterChange): Uint8Array {
  const fields = {
    run,
    after: change.after,
    out: change.out ?? null,
    in: change.in ?? null,
    ...(change.end && { end: change.end }),
  }
  return Buffer.from(prefixes.change + canonicalJson(fields))
}

/**
 * Returns the id by which operators refer to a proposal. It depends only on who leaves and who joins, so it stays the
 * same when another change is decided first.
 */
export function proposalId(proposal: Proposal): string {
  return toHex(sha256(`${proposal.out ?? ''} ${proposal.in ?? ''}`)).slice(0, 16)
}

export function isSameProposal(a: Proposal, b: Proposal): boolean {
  return a.out === b.out && a.in === b.in && a.end === b.end
}
