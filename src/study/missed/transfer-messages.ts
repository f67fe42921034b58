/**
 * The part of a poll, and of its answer, that carries finished runs. Most sites can only dial out, so all files pass
 * through the founder. Either side may ask for one piece of a file, and gets it with the other side's next message.
 */
import * as z from 'zod'
import { maxMetricsBytes } from '../../peer/limits/notes.ts'
import { peerIdSchema, signatureSchema } from '../../peer/membership/swarm-document.ts'
import { runNumberSchema } from '../history.ts'

/** Two pieces in base64 stay within the bytes that a stranger may send on one connection. */
export const maxFilePieceBytes = 256 * 1024

/** Only a file's last piece may be smaller, so that nobody can drag a transfer out byte by byte. */
export const minFilePieceBytes = 8 * 1024

/** Nothing else of a run ever leaves a site. */
const fileSchema = z.enum(['summaries', 'record', 'model'])
export type RunFile = z.infer<typeof fileSchema>

const requestSchema = z.object({ run: runNumberSchema, file: fileSchema, offset: z.int().min(0) })
export type PieceRequest = z.infer<typeof requestSchema>

const pieceSchema = requestSchema.extend({
  /** Absent if the sender lacks the file. */
  content: z
    .object({
      fileBytes: z.int().min(1),
      base64: z.string().max(4 * Math.ceil(maxFilePieceBytes / 3)),
    })
    .optional(),
})
export type FilePiece = z.infer<typeof pieceSchema>

/** `site-summary.ts` defines the text. */
export const signedSummarySchema = z.object({
  run: runNumberSchema,
  site: peerIdSchema,
  text: z.string().max(maxMetricsBytes),
  signature: signatureSchema,
})
export type SignedSummary = z.infer<typeof signedSummarySchema>

const bothWays = z.object({ request: requestSchema.optional(), piece: pieceSchema.optional() })

export const siteTransferSchema = bothWays.extend({
  /** The size of a piece that crosses this site's link in time. */
  pieceBytes: z.int().min(minFilePieceBytes).max(maxFilePieceBytes),
  isPublishing: z.boolean(),
  summary: signedSummarySchema.optional(),
})
export type SiteTransfer = z.infer<typeof siteTransferSchema>

export const founderTransferSchema = bothWays.extend({
  /** The run of which the founder lacks this site's current summary. */
  wantsSummary: runNumberSchema.optional(),
})
export type FounderTransfer = z.infer<typeof founderTransferSchema>
