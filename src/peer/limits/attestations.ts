/** Limits on attestations, in which members tell a returning one which model they hold. */
import type { Milliseconds } from '../../messaging/mesh.ts'

/** Maximum size of an attestation in bytes. It has up to 24 bytes for each range, and room for what a later release adds. */
export const maxAttestationBytes = 2048

/** How many ranges of lacking rounds an attestation lists. A member's own journal keeps earlier ones too. */
export const maxAttestedRanges = 32

/** The least time that a resuming member waits for each attestation. It covers a round trip between continents. */
export const minAttestationGraceMs: Milliseconds = 500

/** The most that a silent member delays each stage of a state transfer, unless its answer could change the model. */
export const maxAttestationGraceMs: Milliseconds = 2_500
