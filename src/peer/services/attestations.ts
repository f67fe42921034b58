/**
 * Attestations: a member tells another one which model it holds, so that the other can choose the model to resume from.
 * It also lists the rounds that restarts have cost, because that knowledge must outlive the member's files.
 *
 * An attestation needs no signature, because connections are authenticated and nobody forwards it. Members of 0.5.0 and
 * earlier give none.
 *
 *     -> {"run":"<32 hex digits>"}
 *     <- {"model":{"step":18,"digest":"<64 hex digits>","lacking":[[5,6]]}}
 */
import { peerIdFromString } from '@libp2p/peer-id'
import * as z from 'zod'
import type { PeerId } from '../../mesh/mesh.ts'
import { openConnection } from '../base/stream-io.ts'
import type { Host } from '../host/host.ts'
import { maxAttestationBytes, maxAttestedRanges } from '../limits.ts'
import { call, serveCalls } from '../membership/json-call.ts'
import { digestSchema } from '../membership/swarm-document.ts'

const step = z.int().min(0).max(1_000_000_000)

/** Sorted ranges of rounds that do not overlap, so that a member cannot list a round twice. */
const ranges = z
  .array(z.tuple([step, step]))
  .max(maxAttestedRanges)
  .refine((all) => all.every(([from, to], i) => from <= to && from > (all[i - 1]?.[1] ?? 0)))

export const attestationProtocol = {
  name: 'attestation',
  request: z.object({ run: z.string().max(64) }),
  answer: z.object({
    /** Absent while the member is still loading, or if it takes part in another run. */
    model: z.object({ step, digest: digestSchema, lacking: ranges.optional() }).optional(),
  }),
  maxBytes: maxAttestationBytes,
} as const

type Answer = z.infer<typeof attestationProtocol.answer>

/** Returns undefined if the member does not answer. */
export type AskForAttestation = (peer: PeerId) => Promise<Answer | undefined>

/**
 * Answers the members of `run` until the host closes. Returns the function that asks them in turn.
 *
 * @param attest describes the model that this member holds
 */
export async function exchangeAttestations(
  host: Host,
  run: string,
  attest: () => Answer['model'],
): Promise<AskForAttestation> {
  await serveCalls(host, attestationProtocol, (request) => (request.run === run ? { model: attest() } : {}))
  return async (peer) => {
    const connection = openConnection(host.node, peerIdFromString(peer))
    return connection && call(connection, attestationProtocol, { run })
  }
}
