/**
 * A peer's identity: an Ed25519 key in a file. The peer id is derived from the public key, so anybody who has the file
 * can act as the peer. The file has libp2p's format (a protobuf PrivateKey), and only its owner may read it.
 *
 * This module also signs and verifies documents and announcements.
 */
import { createPrivateKey, createPublicKey, type KeyObject, sign, verify } from 'node:crypto'
import { readFile, stat } from 'node:fs/promises'
import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import type { Ed25519PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id'
import type { Sign } from '../gossip/announcement.ts'
import type { VerifySignature } from '../gossip/validate.ts'
import { prefixes, signatureBytes } from '../gossip/wire.ts'
import type { Member, PeerId } from '../messaging/mesh.ts'
import { writeFileAtomic } from '../util/write-file.ts'
import { peerError } from './errors.ts'

export interface Identity {
  readonly key: Ed25519PrivateKey
  readonly peer: PeerId
}

/** Makes an identity without writing a file. */
export async function newIdentity(): Promise<Identity> {
  return identityOf(await generateKeyPair('Ed25519'))
}

/**
 * Makes an identity and writes it to `path`. Never replaces a key: if the file exists, rejects with PEER_KEY_EXISTS.
 */
export async function createIdentity(path: string): Promise<Identity> {
  return writeIdentity(path, await newIdentity())
}

/** @throws PEER_KEY_EXISTS */
export async function writeIdentity(path: string, identity: Identity): Promise<Identity> {
  try {
    await writeFileAtomic(path, privateKeyToProtobuf(identity.key), { mode: 0o600, create: true })
  } catch (error) {
    if (hasCode(error, 'EEXIST')) throw peerError({ code: 'PEER_KEY_EXISTS', path })
    throw error
  }
  return identity
}

/**
 * Reads the identity in the file `path`. Undefined if the file does not exist. Rejects with PEER_KEY_EXPOSED or
 * PEER_KEY_UNREADABLE.
 */
export async function readIdentity(path: string): Promise<Identity | undefined> {
  const status = await stat(path).catch((error) => {
    if (hasCode(error, 'ENOENT')) return undefined
    throw error
  })
  if (status === undefined) return undefined
  // Windows does not have these permissions. Node.js reports there that everybody can read every file.
  if (process.platform !== 'win32' && (status.mode & 0o077) !== 0)
    throw peerError({ code: 'PEER_KEY_EXPOSED', path })
  return identityOf(await decodeKey(path, await readFile(path)))
}

export async function readOrCreateIdentity(path: string): Promise<Identity> {
  return (await readIdentity(path)) ?? (await createIdentity(path))
}

function identityOf(key: Ed25519PrivateKey): Identity {
  return { key, peer: peerIdFromPrivateKey(key).toString() }
}

/** The file has both halves of the key. If one is damaged, every handshake would fail without a hint. */
async function halvesMatch(key: Ed25519PrivateKey): Promise<boolean> {
  return key.publicKey.verify(key.publicKey.raw, await key.sign(key.publicKey.raw))
}

async function decodeKey(path: string, bytes: Uint8Array): Promise<Ed25519PrivateKey> {
  try {
    const key = privateKeyFromProtobuf(bytes)
    if (key.type === 'Ed25519' && (await halvesMatch(key))) return key
  } catch (cause) {
    throw peerError({ code: 'PEER_KEY_UNREADABLE', path }, { cause })
  }
  throw peerError({ code: 'PEER_KEY_UNREADABLE', path })
}

function hasCode(error: unknown, code: string): boolean {
  return error instanceof Error && 'code' in error && error.code === code
}

/** Whether `text` is the id of an Ed25519 key in the only form that medoid uses: base58btc, `12D3KooW...`. */
export function isPeerId(text: string): text is PeerId {
  if (!/^12D3KooW[1-9A-HJ-NP-Za-km-z]{44}$/.test(text)) return false
  try {
    return peerIdFromString(text).type === 'Ed25519'
  } catch {
    return false
  }
}

/** The kinds of signed documents: those of a founder, the polls of a study's sites, a site's throwaway keys, and its scores. */
export type DocumentKind = 'roster' | 'swarm' | 'study' | 'caller' | 'scores' | 'own-scores'

/** Returns the signature of a document. The signature is valid only for documents of the kind `kind`. */
export async function signDocumentBytes(
  { key }: Identity,
  kind: DocumentKind,
  document: Uint8Array,
): Promise<Uint8Array> {
  return key.sign(withPrefix(kind, document))
}

/**
 * Whether `signature` proves that `peer` signed `document` as this `kind` of document, for example as a roster. False
 * if `peer` is not the id of an Ed25519 key.
 */
export async function isSignedBy(
  peer: PeerId,
  kind: DocumentKind | 'firstSwarm',
  document: Uint8Array,
  signature: Uint8Array,
): Promise<boolean> {
  if (!isPeerId(peer)) return false
  const { publicKey } = peerIdFromString(peer)
  if (publicKey === undefined || signature.byteLength !== signatureBytes) return false
  return publicKey.verify(withPrefix(kind, document), signature)
}

function withPrefix(kind: keyof typeof prefixes, document: Uint8Array): Uint8Array {
  return Buffer.concat([Buffer.from(prefixes[kind]), document])
}

/**
 * Returns a function that signs announcements. The function is faster than libp2p's `sign`, which prepares the key
 * again for every signature.
 */
export function createSigner(key: Ed25519PrivateKey): Sign {
  const jwk = {
    kty: 'OKP',
    crv: 'Ed25519',
    d: base64url(key.raw.subarray(0, 32)),
    x: base64url(key.publicKey.raw),
  }
  const secret = createPrivateKey({ format: 'jwk', key: jwk })
  return (message) => sign(null, message, secret)
}

/**
 * Returns a function that verifies announcements of members. Throws PEER_FOREIGN_KEY if a member has no Ed25519 key.
 */
export function createVerifier(members: readonly Member[]): VerifySignature {
  const keys = new Map(members.map(({ peer }) => [peer, publicKeyOf(peer)]))
  return (from, message, signature) => {
    const key = keys.get(from)
    if (key === undefined) return 'stranger'
    return verify(null, message, key, signature) ? 'valid' : 'invalid'
  }
}

function publicKeyOf(peer: PeerId): KeyObject {
  const { publicKey } = peerIdFromString(peer)
  if (publicKey?.type !== 'Ed25519') throw peerError({ code: 'PEER_FOREIGN_KEY', peer })
  return createPublicKey({ format: 'jwk', key: { kty: 'OKP', crv: 'Ed25519', x: base64url(publicKey.raw) } })
}

function base64url(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64url')
}
