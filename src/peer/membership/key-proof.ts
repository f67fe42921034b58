/**
 * Lets a command that dials with a throwaway key show which site it acts for. It cannot dial with the site's own key,
 * because the members would take it for that site's daemon.
 */
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import { type Identity, isSignedBy, signDocumentBytes } from '../identity.ts'
import { peerIdSchema, signatureSchema } from './swarm-document.ts'

export const keyProofSchema = z.strictObject({ peer: peerIdSchema, signature: signatureSchema })
export type KeyProof = z.infer<typeof keyProofSchema>

/** The proof is useless to others, because the Noise handshake shows who the caller is. */
export async function proveKey(site: Identity, caller: PeerId): Promise<KeyProof> {
  const signature = await signDocumentBytes(site, 'caller', Buffer.from(caller))
  return { peer: site.peer, signature: Buffer.from(signature).toString('base64') }
}

/** Returns the peer that `caller` acts for, which is itself unless it has a valid proof. */
export async function provenPeer(caller: PeerId, proof: KeyProof | undefined): Promise<PeerId> {
  if (proof === undefined) return caller
  const signature = Buffer.from(proof.signature, 'base64')
  return (await isSignedBy(proof.peer, 'caller', Buffer.from(caller), signature)) ? proof.peer : caller
}
