/** The part of a poll and of its answer that is about the list of sites. */
import * as z from 'zod'
import { maxOpenVotes } from '../../peer/limits/membership.ts'
import { digestSchema } from '../../peer/membership/swarm-document.ts'
import { sha256, toHex } from '../../util/digest.ts'
import {
  decidedChangeSchema,
  maxSiteChanges,
  siteVoteSchema,
  type Tally,
  tallySchema,
} from './site-change.ts'

export const maxChangesInAnswer = 8

export const votePollSchema = z.object({
  /** How many decided changes the site has. */
  changes: z.int().min(0).max(maxSiteChanges),
  /** A poll without it withdraws the site's vote. */
  vote: siteVoteSchema.optional(),
  /** The digest of the open votes that the site has. */
  seen: digestSchema,
})
export type VotePoll = z.infer<typeof votePollSchema>

export const voteAnswerSchema = z.object({
  /** The id of the founder's list of sites. */
  list: digestSchema,
  /** The next decided changes that the site lacks. */
  changes: z.array(decidedChangeSchema).max(maxChangesInAnswer),
  /** Absent if the site has them already. */
  open: z.array(tallySchema).max(maxOpenVotes).optional(),
})
export type VoteAnswer = z.infer<typeof voteAnswerSchema>

export const digestOfTallies = (tallies: readonly Tally[]): string =>
  toHex(sha256(JSON.stringify(tallies.map(({ signatures }) => signatures))))
