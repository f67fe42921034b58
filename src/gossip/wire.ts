/**
 * Constants that all peers of a swarm must share: the wire version, the protocol ids, the gossip topic, and the
 * prefixes of signed and hashed data. The frames are defined in announcement.ts, chunks.ts, pull-frames.ts, datagram.ts
 * and `peer/membership/admission-frames.ts`.
 */
import { toHex } from '../util/digest.ts'

/**
 * The version of the wire format. Raise it when a frame, an announcement or a digest changes its meaning. It is part of
 * every protocol id and topic, so peers with different versions never misread each other's frames. If two peers have
 * different versions, the error message of the dialling peer names both versions.
 */
export const wireVersion = 2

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
  | 'metrics'
  | 'mirror'
  | 'named-admission'
  | 'note'
  | 'packed-pull'
  | 'process'
  | 'pull'
  | 'record'
  | 'results'
  | 'roster'
  | 'scores'
  | 'start'
  | 'statement'
  | 'statistics'
  | 'study'

/** The libp2p protocol id, for example `/medoid/2/pull`. */
export function protocolId(name: ProtocolName, version = wireVersion): string {
  return `/medoid/${version}/${name}`
}

/** The protocols of admission, the preferred one first. Only the first carries names; earlier releases lack it. */
export const admissionProtocols = [protocolId('named-admission'), protocolId('admission')]

/** The wire version in a protocol id of medoid; undefined for other protocol ids. */
export function wireVersionOf(id: string): number | undefined {
  const match = /^\/medoid\/(\d{1,9})\//.exec(id)
  return match === null ? undefined : Number(match[1])
}

/**
 * The gossip topic for one roster: `medoid/2/unsigned/<64 hex digits>`. Version 0.1 of medoid rejects gossip that lacks
 * gossipsub's own signature. It has another topic, and so gets its announcements over direct streams.
 */
export function topicOf(rosterDigest: Uint8Array): string {
  return `medoid/${wireVersion}/unsigned/${toHex(rosterDigest)}`
}

/**
 * Prefixes for data that is signed or hashed, one for each purpose. So a signature or digest made for one of these
 * purposes is not valid for another.
 */
export const prefixes = {
  announcement: `medoid/announcement/${wireVersion}\n`,
  caller: 'medoid/caller\0',
  change: `medoid/${wireVersion}/change\0`,
  /** The prefix `swarm` of wire version 1. It serves only to recognise stored documents. */
  firstSwarm: 'medoid/1/swarm\0',
  name: `medoid/${wireVersion}/name\0`,
  payload: `medoid/chunks/${wireVersion}\n`,
  roster: `medoid/${wireVersion}/roster\0`,
  study: `medoid/${wireVersion}/study\0`,
  swarm: `medoid/${wireVersion}/swarm\0`,
} as const

/** The length of an Ed25519 signature in bytes. */
export const signatureBytes = 64

/**
 * The largest number of characters in a peer id. The ids of Ed25519 keys have 52 characters, and no peer id of libp2p
 * has more than 64.
 */
export const maxPeerIdLength = 64
