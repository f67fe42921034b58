/**
 * The two messages of a study. A site polls the founder with the states of its runs that the founder does not know yet.
 * The founder answers with the runs that have changed since the site's last poll. Both sides can lose or repeat any
 * message, so a restart needs no further step.
 */
import * as z from 'zod'
import type { PeerId } from '../messaging/mesh.ts'
import { type Identity, isSignedBy, signDocumentBytes } from '../peer/identity.ts'
import { digestSchema, signatureSchema } from '../peer/membership/swarm-document.ts'
import { causeSchema, runNumberSchema, runRequestSchema, siteStateSchema } from './history.ts'
import { voteAnswerSchema, votePollSchema } from './membership/vote-messages.ts'
import { founderTransferSchema, siteTransferSchema } from './missed/transfer-messages.ts'

export const maxReportsInPoll = 4
export const maxLostRunsInPoll = 64
export const maxRunsInAnswer = 64

/** A position in the founder's changes. `process` is random, because a restarted founder counts from 0 again. */
const cursorSchema = z.object({ process: z.uuid(), revision: z.int().min(0) })
export type StudyCursor = z.infer<typeof cursorSchema>

const reportSchema = siteStateSchema.extend({
  number: runNumberSchema,
  /** The digest of the run's request. */
  digest: digestSchema,
})

/** A run in a site's history that the founder lacks, or whose number the founder has given to another request. */
const lostRunSchema = z.object({
  number: runNumberSchema,
  request: runRequestSchema,
  state: siteStateSchema.shape.state,
})
export type LostRun = z.infer<typeof lostRunSchema>

const pollSchema = z.object({
  study: digestSchema,
  cursor: cursorSchema.optional(),
  reports: z.array(reportSchema).max(maxReportsInPoll),
  lost: z.array(lostRunSchema).max(maxLostRunsInPoll),
  /** What keeps this site from all runs, such as another study file. */
  obstacle: causeSchema.optional(),
  votes: votePollSchema,
  transfer: siteTransferSchema,
})
export type StudyPoll = z.infer<typeof pollSchema>

const envelopeSchema = z.object({ site: z.string(), poll: z.string(), signature: signatureSchema })

const announcedSchema = z.object({
  number: runNumberSchema,
  request: runRequestSchema,
  sites: z.record(z.string(), siteStateSchema),
})
export type AnnouncedRun = z.infer<typeof announcedSchema>

const answerSchema = z.discriminatedUnion('is', [
  z.object({
    is: z.literal('runs'),
    cursor: cursorSchema,
    runs: z.array(announcedSchema).max(maxRunsInAnswer),
    /** The run whose `medoid up` listens at the founder's address now. */
    open: runNumberSchema.optional(),
    isPaused: z.boolean(),
    votes: voteAnswerSchema,
    transfer: founderTransferSchema,
  }),
  z.object({ is: z.literal('other study'), description: z.string() }),
])
export type StudyAnswer = z.infer<typeof answerSchema>

/** The signature covers the throwaway key of the connection, so nobody else can replay the poll. */
const signedBytes = (caller: PeerId, poll: string) => Buffer.from(`${caller}\0${poll}`)

export async function encodePoll(site: Identity, caller: PeerId, content: StudyPoll): Promise<string> {
  const poll = JSON.stringify(content)
  const signature = await signDocumentBytes(site, 'study', signedBytes(caller, poll))
  return JSON.stringify({ site: site.peer, poll, signature: Buffer.from(signature).toString('base64') })
}

/** Returns undefined unless the poll is valid, and one of `sites` has signed it for this caller. */
export async function decodePoll(text: string, caller: PeerId, sites: readonly PeerId[]) {
  const envelope = decodeJson(text, envelopeSchema)
  if (envelope === undefined || !sites.includes(envelope.site)) return undefined
  const signature = Buffer.from(envelope.signature, 'base64')
  if (!(await isSignedBy(envelope.site, 'study', signedBytes(caller, envelope.poll), signature)))
    return undefined
  const poll = decodeJson(envelope.poll, pollSchema)
  return poll && { ...poll, site: envelope.site }
}

export const decodeStudyAnswer = (text: string): StudyAnswer | undefined => decodeJson(text, answerSchema)

export function decodeJson<T>(text: string, schema: z.ZodType<T>): T | undefined {
  try {
    return schema.parse(JSON.parse(text))
  } catch {
    return undefined
  }
}
