/**
 * Frames of the admission protocol, with which a stranger joins a swarm. One stream carries one request and its
 * answers. Each frame is JSON in UTF-8 and starts with its length, as a varint.
 *
 *     joiner -> peer    {"ask":"document","swarmId":"...","proof":{...}}     both are optional
 *     peer   -> joiner  {"is":"document","document":{"description":"{...}","founder":"12D3...","signature":"..."}}
 *                   or  "candidate" or "refused", as below, if the joiner may not read the settings
 *
 *     joiner -> peer    {"ask":"admission","swarmId":"<64 hex digits>","addresses":["/ip4/..."],"process":"..."}
 *     peer   -> joiner  {"is":"waiting","present":2,"n":7}     when `present` changes, and every 20 seconds
 *     peer   -> joiner  {"is":"change","proven":{...}}         one for each change of the roster so far
 *     peer   -> joiner  {"is":"roster","signed":{...},"addresses":{"12D3...":["/ip4/..."]}}
 *                   or  {"is":"redirect","addresses":[...]}    the founder's addresses, if the peer has no roster yet
 *                   or  {"is":"candidate","needed":5}          the joiner first needs the votes of 5 members
 *                   or  {"is":"refused","code":"PEER_SWARM_FULL"}
 *
 * The request may have a "name", and the members' names precede the roster:
 *
 *     peer   -> joiner  {"is":"name","signed":{"peer":"12D3...","name":"Geneva","signature":"..."}}
 */

import type { Stream } from '@libp2p/interface'
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import { abortable } from '../../util/signal.ts'
import { isInvalidFrame, isTruncatedFrame, receiveFrames, sendFrame } from '../base/stream-io.ts'
import { maxAdmissionRequestBytes, maxMembers } from '../limits/membership.ts'
import { maxAddresses } from '../limits/network.ts'
import { keyProofSchema } from './key-proof.ts'
import { nameSchema, type SignedName, signedNameSchema } from './names.ts'
import { rosterSchema, type SignedRoster } from './roster.ts'
import { type ProvenChange, provenChangeSchema } from './roster-change.ts'
import { digestSchema, documentSchema, peerIdSchema } from './swarm-document.ts'

/**
 * The multiaddrs of each member. They need no signature: each address ends in a peer id, so the Noise handshake fails
 * if the address leads to a different peer.
 */
export type AddressBook = Readonly<Record<PeerId, readonly string[]>>

/** The result of admission: the members of the swarm and their addresses. */
export interface CompleteSwarm {
  readonly signed: SignedRoster
  readonly addresses: AddressBook
  /** The changes of the roster so far. Their signatures are not verified during admission. */
  readonly changes?: readonly ProvenChange[] | undefined
  /** Their signatures are not verified during admission either. */
  readonly names?: readonly SignedName[] | undefined
}

const addresses = z.array(z.string().max(256)).max(maxAddresses)

export const joinerRequestSchema = z.discriminatedUnion('ask', [
  z.strictObject({
    ask: z.literal('document'),
    /** The swarm that a new peer expects. */
    swarmId: z.string().max(64).optional(),
    proof: keyProofSchema.optional(),
    otherFact: z.string().max(64).optional(),
  }),
  z.strictObject({
    ask: z.literal('admission'),
    swarmId: digestSchema,
    addresses,
    /** A random string that distinguishes processes that use the same key. */
    process: z.string().max(64).optional(),
    name: nameSchema.optional(),
  }),
])
export type JoinerRequest = z.infer<typeof joinerRequestSchema>

/** The reasons for which a peer refuses a joiner. The joiner throws an error with the same code. */
export const admissionRefusals = [
  'PEER_SWARM_FULL',
  'PEER_NOT_LISTED',
  'PEER_KEY_IN_USE',
  'PEER_OTHER_SWARM',
  'PEER_NAME_TAKEN',
] as const

export const answerSchema = z.discriminatedUnion('is', [
  z.strictObject({ is: z.literal('document'), document: documentSchema }),
  z.strictObject({
    is: z.literal('waiting'),
    present: z.int().min(0).max(maxMembers),
    n: z.int().max(maxMembers),
  }),
  z.strictObject({
    is: z.literal('roster'),
    signed: rosterSchema,
    addresses: z.record(peerIdSchema, addresses),
  }),
  z.strictObject({ is: z.literal('change'), proven: provenChangeSchema }),
  z.strictObject({ is: z.literal('name'), signed: signedNameSchema }),
  z.strictObject({ is: z.literal('candidate'), needed: z.int().min(1).max(maxMembers) }),
  z.strictObject({ is: z.literal('redirect'), addresses }),
  z.strictObject({ is: z.literal('refused'), code: z.enum(admissionRefusals) }),
])
export type AdmissionAnswer = z.infer<typeof answerSchema>

/** The other side sent a frame that is too long or not part of the protocol. */
export class BadFrameError extends Error {
  override readonly name = 'BadFrameError'
}

/** Sends one frame as JSON. Throws if the stream is closed. */
export function sendJson(stream: Stream, frame: JoinerRequest | AdmissionAnswer): void {
  sendFrame(stream, Buffer.from(JSON.stringify(frame)))
}

/** Reads the request from an incoming stream. Rejects with BadFrameError if the request is invalid. */
export async function receiveRequest(stream: Stream, signal: AbortSignal): Promise<JoinerRequest> {
  const requests = receiveJson(stream, joinerRequestSchema, maxAdmissionRequestBytes)
  const { value, done } = await abortable(requests.next(), signal)
  if (done) throw new Error('the stream ended before the request')
  await requests.return()
  return value
}

/**
 * Yields the parsed frames of a stream until the other side closes it. Throws BadFrameError, or the error that broke
 * the stream.
 */
export async function* receiveJson<T>(
  stream: Stream,
  schema: z.ZodType<T>,
  maxBytes: number,
): AsyncGenerator<T, void> {
  try {
    for await (const frame of receiveFrames(stream, maxBytes)) yield parseFrame(schema, frame.subarray())
  } catch (cause) {
    if (isInvalidFrame(cause)) throw new BadFrameError('a frame is too long', { cause })
    // An honest peer that is stopped or killed can leave half a frame behind.
    if (isTruncatedFrame(cause)) throw new Error('the stream ended within a frame', { cause })
    throw cause
  }
}

/** Decodes one frame of JSON. Throws BadFrameError. */
export function parseFrame<T>(schema: z.ZodType<T>, frame: Uint8Array): T {
  const { success, data } = schema.safeParse(parseJson(frame))
  if (!success) throw new BadFrameError('a frame is not part of the protocol')
  return data
}

function parseJson(frame: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(frame))
  } catch {
    return undefined
  }
}
