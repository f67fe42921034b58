/**
 * Constants that all peers of a swarm must share: the wire version, the protocol ids, the gossip topic, and the
 * prefixes of signed and hashed data. The frames are defined in announcement.ts, chunks.ts, pull-frames.ts, datagram.ts
 * and `peer/membership/admission-frames.ts`.
 */
import { toHex } from '../util/digest.ts'

/**
 * The version of the wire format, which all members of a swarm must share. Raise it when a message changes so that the
 * previous release would misread it. It is part of every protocol id and topic, and of nothing that is signed or stored.
 */
export const wireVersion = 3

/** The version in signed and hashed data. Stored signatures and saved rounds contain it, so it must never change. */
export const signedVersion = 2

export type ProtocolName =
  | 'admission'
  | 'attestation'
  | 'blocks'
  | 'datagram'
  | 'dial-back'
  | 'direct'
  | 'early-pull'
  | 'facts'
  | 'feature-statistics'
  | 'file'
  | 'first-model'
  | 'hello'
  | 'inventory'
  | 'mirror'
  | 'note'
  | 'packed-pull'
  | 'process'
  | 'pull'
  | 'record'
  | 'results'
  | 'roster'
  | 'score-copies'
  | 'own-scores'
  | 'own-score-copies'
  | 'scores'
  | 'signed-model'
  | 'start'
  | 'statement'
  | 'statistics'
  | 'study'

/** The libp2p protocol id, for example `/medoid/3/pull`. */
export function protocolId(name: ProtocolName, version = wireVersion): string {
  return `/medoid/${version}/${name}`
}

/** The wire version in a protocol id of medoid; undefined for other protocol ids. */
export function wireVersionOf(id: string): number | undefined {
  const match = /^\/medoid\/(\d{1,9})\//.exec(id)
  return match === null ? undefined : Number(match[1])
}

/** Returns the wire version of a peer with these protocol ids. Undefined if it speaks this one, or none. */
export function foreignWireVersion(ids: readonly string[]): number | undefined {
  const versions = ids.flatMap((id) => wireVersionOf(id) ?? [])
  return versions.includes(wireVersion) ? undefined : versions[0]
}

/** The gossip topic for one roster: `medoid/3/unsigned/<64 hex digits>`. */
export function topicOf(rosterDigest: Uint8Array): string {
  return `medoid/${wireVersion}/unsigned/${toHex(rosterDigest)}`
}

/**
 * Prefixes for data that is signed or hashed, one for each purpose. So a signature or digest made for one of these
 * purposes is not valid for another.
 */
export const prefixes = {
  announcement: `medoid/announcement/${signedVersion}\n`,
  caller: 'medoid/caller\0',
  change: `medoid/${signedVersion}/change\0`,
  /** The prefix `swarm` of wire version 1. It serves only to recognise stored documents. */
  firstSwarm: 'medoid/1/swarm\0',
  name: `medoid/${signedVersion}/name\0`,
  payload: `medoid/chunks/${signedVersion}\n`,
  roster: `medoid/${signedVersion}/roster\0`,
  scores: `medoid/${signedVersion}/scores\0`,
  'own-scores': `medoid/${signedVersion}/own-scores\0`,
  study: `medoid/${signedVersion}/study\0`,
  swarm: `medoid/${signedVersion}/swarm\0`,
} as const

/** The length of an Ed25519 signature in bytes. */
export const signatureBytes = 64

/**
 * The largest number of characters in a peer id. The ids of Ed25519 keys have 52 characters, and no peer id of libp2p
 * has more than 64.
 */
export const maxPeerIdLength = 64
