/** Signed envelopes in the format DSSE (https://github.com/secure-systems-lab/dsse). The key id is the signer's peer id. */
import * as z from 'zod'
import type { Sign } from '../../gossip/announcement.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { createVerifier } from '../../peer/identity.ts'
import { maxStatementBytes } from '../../peer/limits/statements.ts'
import { peerIdSchema, signatureSchema } from '../../peer/membership/swarm-document.ts'

const payloadType = 'application/vnd.in-toto+json'

export const envelopeSchema = z.object({
  payloadType: z.literal(payloadType),
  payload: z.string().max(maxStatementBytes),
  signatures: z.tuple([z.object({ keyid: peerIdSchema, sig: signatureSchema })]),
})
export type DsseEnvelope = z.infer<typeof envelopeSchema>

/** DSSE allows both alphabets of base64. */
const anyBase64 = z
  .string()
  .max(maxStatementBytes)
  .transform((text) =>
    text
      .replaceAll('-', '+')
      .replaceAll('_', '/')
      .padEnd(4 * Math.ceil(text.length / 4), '='),
  )
const maxSignatures = 64

/** An envelope that other tools may have rewritten or countersigned. The first signature with a peer id is the member's. */
export const storedEnvelopeSchema = z
  .object({
    payloadType: z.literal(payloadType),
    payload: anyBase64,
    signatures: z.array(z.object({ keyid: z.string().nullish(), sig: anyBase64 })).max(maxSignatures),
  })
  .transform(({ signatures, ...rest }): unknown => ({
    ...rest,
    signatures: [signatures.find(({ keyid }) => peerIdSchema.safeParse(keyid).success)],
    countersignatures: signatures.length - 1,
  }))
  .pipe(envelopeSchema.extend({ countersignatures: z.int() }))

export const signerOf = ({ signatures }: DsseEnvelope): PeerId => signatures[0].keyid

/** DSSE's pre-authentication encoding. No other message that a peer signs begins with `DSSEv1`. */
function signedBytes(payload: Uint8Array): Uint8Array {
  return Buffer.concat([
    Buffer.from(`DSSEv1 ${payloadType.length} ${payloadType} ${payload.length} `),
    payload,
  ])
}

export function sealEnvelope(content: unknown, keyid: PeerId, sign: Sign): DsseEnvelope {
  const payload = Buffer.from(JSON.stringify(content))
  const sig = Buffer.from(sign(signedBytes(payload))).toString('base64')
  return { payloadType, payload: payload.toString('base64'), signatures: [{ keyid, sig }] }
}

/** Returns the payload; undefined if the signature is invalid. */
export function openEnvelope({ payload, signatures: [{ keyid, sig }] }: DsseEnvelope): string | undefined {
  const [bytes, signature] = [Buffer.from(payload, 'base64'), Buffer.from(sig, 'base64')]
  // Node.js skips foreign characters and spare bits, so another program could read other bytes.
  if (bytes.toString('base64') !== payload || signature.toString('base64') !== sig) return undefined
  const verdict = createVerifier([{ peer: keyid, role: '' }])(keyid, signedBytes(bytes), signature)
  return verdict === 'valid' ? bytes.toString() : undefined
}
