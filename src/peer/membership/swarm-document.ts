/**
 * The swarm document: the description of a swarm, signed by its founder. The swarm id is a digest of the description
 * and the founder's peer id. So a joiner that knows the id recognises the right document, no matter which peer sends
 * it. `settings/swarm-file/swarm-file.ts` reads the description.
 */

import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import { canonicalJson, type Json, sha256, toHex } from '../../util/digest.ts'
import { valueAt } from '../../util/settings-table.ts'
import { peerError } from '../errors.ts'
import { type Identity, isPeerId, isSignedBy, signDocumentBytes } from '../identity.ts'
import { maxDescriptionLength } from '../limits/membership.ts'

export interface SwarmDocument {
  /** The settings of the swarm, as canonical JSON. */
  readonly description: string
  readonly founder: PeerId
  /** The founder's signature over the field `description`, in base64. */
  readonly signature: string
}

export const peerIdSchema = z.string().refine(isPeerId)
/** A SHA-256 digest in hex, such as a swarm id. */
export const digestSchema = z.string().regex(/^[0-9a-f]{64}$/)
/** A signature in base64. */
export const signatureSchema = z.base64().max(128)

/** Validates the fields of a received or stored `SwarmDocument`. Use `verifyDocument` to check its signature. */
export const documentSchema = z.strictObject({
  description: z.string().max(maxDescriptionLength),
  founder: peerIdSchema,
  signature: signatureSchema,
})

export async function signDocument(founder: Identity, description: string): Promise<SwarmDocument> {
  const signature = await signDocumentBytes(founder, 'swarm', Buffer.from(description))
  return { description, founder: founder.peer, signature: Buffer.from(signature).toString('base64') }
}

/**
 * The swarm id, in hex: SHA-256 of the description, a zero byte and the founder's peer id.
 *
 * The layout of the swarm file, its comments, and defaults that are written out make no difference. If the founder signs
 * its model late, its two documents have one id: that of `outline`, a zero byte, and the description without the model.
 */
export function swarmIdOf({ description, founder }: Pick<SwarmDocument, 'description' | 'founder'>): string {
  const outline = withoutLateModel(description)
  return toHex(sha256(outline === undefined ? description : `outline\0${outline}`, '\0', founder))
}

/**
 * Whether a script can build the model only after the members have agreed on common statistics. The founder then signs
 * twice (settings/swarm-file/outline.ts). A continued run, and one from `weights` with statistics, need no agreement.
 */
export function hasLateModel(settings: unknown): boolean {
  return (
    valueAt(settings, ['scriptModel', 'afterStatistics']) === true &&
    valueAt(settings, ['continues']) === undefined &&
    valueAt(settings, ['modelFile', 'facts']) === undefined
  )
}

/** Returns undefined unless the founder signs its model late. The description may be any text. */
function withoutLateModel(description: string): string | undefined {
  if (!description.includes('"afterStatistics":true')) return undefined
  try {
    const settings = JSON.parse(description)
    if (!hasLateModel(settings)) return undefined
    const { model, firstModel, modelFile, lookupTables, scriptModel, ...fixed } = settings
    const { statistics, wishedTables } = scriptModel
    return canonicalJson({ ...fixed, scriptModel: { statistics, wishedTables } } as Json)
  } catch {
    return undefined
  }
}

/**
 * Checks a swarm document. Rejects with PEER_WRONG_SWARM if its swarm id is not `expectedId`, and with
 * PEER_FORGED_SWARM if its signature is invalid.
 */
export async function verifyDocument(document: SwarmDocument, expectedId?: string): Promise<void> {
  const swarmId = swarmIdOf(document)
  if (expectedId !== undefined && swarmId !== expectedId)
    throw peerError({ code: 'PEER_WRONG_SWARM', expected: expectedId, found: swarmId })
  const { description, founder } = document
  const signature = Buffer.from(document.signature, 'base64')
  if (!(await isSignedBy(founder, 'swarm', Buffer.from(description), signature)))
    throw peerError({ code: 'PEER_FORGED_SWARM', founder })
}
