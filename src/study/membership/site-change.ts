/** A change of a study's sites and the votes for it, in the form in which they are sent and stored. */
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import { createSigner, createVerifier, type Identity } from '../../peer/identity.ts'
import { maxMembers } from '../../peer/limits/membership.ts'
import { nameSchema } from '../../peer/membership/names.ts'
import { digestSchema, peerIdSchema, signatureSchema } from '../../peer/membership/swarm-document.ts'
import { canonicalJson, type Json, sha256, toHex } from '../../util/digest.ts'
import { maxStudyRuns } from '../terms.ts'

/** The most sites that one change adds, and the most that it removes. It keeps a vote within the size of a poll. */
export const maxSitesInChange = 16

/**
 * The most changes of a study's sites.
 *
 * It bounds what every command must verify when it opens a study.
 */
export const maxSiteChanges = 256

const newSiteSchema = z.strictObject({
  peer: peerIdSchema,
  name: nameSchema.optional(),
  /** Its entry in `membership.sizes`. */
  size: z.int().min(1).optional(),
})
export type NewSite = z.infer<typeof newSiteSchema>

const siteChangeSchema = z.strictObject({
  /** The id of the list of sites that this changes. It depends on the study file, and on all earlier changes. */
  after: digestSchema,
  out: z.array(peerIdSchema).max(maxSitesInChange),
  /** Each takes the place of the site at the same index of `out`, if there is one. */
  in: z.array(newSiteSchema).max(maxSitesInChange),
})
export type SiteChange = z.infer<typeof siteChangeSchema>

export const siteVoteSchema = z.strictObject({ change: siteChangeSchema, signature: signatureSchema })
export type SiteVote = z.infer<typeof siteVoteSchema>

export const tallySchema = z.strictObject({
  change: siteChangeSchema,
  signatures: z.array(z.tuple([peerIdSchema, signatureSchema])).max(maxMembers),
})
/** A change with the votes for it. */
export type Tally = z.infer<typeof tallySchema>

export const decidedChangeSchema = tallySchema.extend({
  /** The first run with the new sites. The founder states it, because only it knows which runs have started. */
  firstRun: z
    .int()
    .min(1)
    .max(maxStudyRuns + 1),
})
export type DecidedChange = z.infer<typeof decidedChangeSchema>

/** Equal for equal changes, whatever the order of their fields. */
export const siteChangeText = (change: SiteChange): string => canonicalJson(change as Json)

export function listIdAfter({ change, firstRun }: DecidedChange): string {
  return toHex(sha256(`${siteChangeText(change)}\0${firstRun}`))
}

/** The prefix has no wire version, because stored votes must stay valid. No other signed message begins with it. */
const votedBytes = (change: SiteChange) => Buffer.from(`medoid/site-change\0${siteChangeText(change)}`)

export function signSiteVote({ key }: Identity, change: SiteChange): SiteVote {
  return { change, signature: Buffer.from(createSigner(key)(votedBytes(change))).toString('base64') }
}

/** @param peer a site of the study, so that its id is known to hold a key */
export function isVoteOf(peer: PeerId, { change, signature }: SiteVote): boolean {
  const verify = createVerifier([{ peer, role: '' }])
  return verify(peer, votedBytes(change), Buffer.from(signature, 'base64')) === 'valid'
}
