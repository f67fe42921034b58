/**
 * Attestations: a member tells another one which model it holds, so that the other can choose the model to resume from.
 * It also lists the rounds that restarts have cost, because that knowledge must outlive the member's files.
 *
 * An attestation needs no signature, because connections are authenticated and nobody forwards it.
 *
 *     -> {"run":"<32 hex digits>"}
 *     <- {"model":{"step":18,"digest":"<64 hex digits>","lacking":[[5,6]]},"unawareStep":18}
 *
 * A returning member adds `"entering":19`, because its hello may arrive later than this request.
 *
 * A member that has missed a round asks for its inputs instead.
 *
 *     -> {"run":"<32 hex digits>","round":{"step":17,"changes":0}}
 *     <- {"inputs":{"senders":"1101","digest":"<64 hex digits>"}}
 */
import { peerIdFromString } from '@libp2p/peer-id'
import * as z from 'zod'
import type { PeerId } from '../../messaging/mesh.ts'
import { openConnection } from '../base/stream-io.ts'
import type { Host } from '../host/host.ts'
import { maxAttestationBytes, maxAttestedRanges } from '../limits/attestations.ts'
import { maxMembers } from '../limits/membership.ts'
import { answered, type CallResult, call, serveCalls } from '../membership/json-call.ts'
import { digestSchema } from '../membership/swarm-document.ts'

const step = z.int().min(0).max(1_000_000_000)

/** Sorted ranges of rounds that do not overlap, so that a member cannot list a round twice. */
const ranges = z
  .array(z.tuple([step, step]))
  .max(maxAttestedRanges)
  .refine((all) => all.every(([from, to], i) => from <= to && from > (all[i - 1]?.[1] ?? 0)))

/** `changes` names the roster, by the number of its changes. */
const round = z.object({ step, changes: z.int().min(0) })

/** `senders` has a 1 for each trainer whose update the round has used, in the order of the peer ids. */
const inputs = z.object({ senders: z.string().max(maxMembers), digest: digestSchema })

export const attestationProtocol = {
  name: 'attestation',
  request: z.object({ run: z.string().max(64), round: round.optional(), entering: step.optional() }),
  answer: z.object({
    /** Absent while the member is still loading, or if it takes part in another run. */
    model: z.object({ step, digest: digestSchema, lacking: ranges.optional() }).optional(),
    /** The last round for which the member has fixed its update without knowing of a return. */
    unawareStep: step.optional(),
    inputs: inputs.optional(),
    /** Present while the member is asking for these inputs too. It waits only for members with an earlier turn. */
    turn: z.int().min(0).optional(),
  }),
  maxBytes: maxAttestationBytes,
} as const

export type AttestationAnswer = z.infer<typeof attestationProtocol.answer>
export type AttestedInputs = z.infer<typeof inputs>
export type AttestationQuestion = Omit<z.infer<typeof attestationProtocol.request>, 'run'>

export type AskForAttestation = (
  peer: PeerId,
  question?: AttestationQuestion,
) => Promise<CallResult<AttestationAnswer>>

/**
 * Answers the members of `run` until the host closes. Returns the function that asks them in turn.
 *
 * @param attest describes the model that this member holds, or the inputs of a round
 */
export async function exchangeAttestations(
  host: Host,
  run: string,
  attest: (question: AttestationQuestion, asker: PeerId) => Promise<AttestationAnswer>,
): Promise<AskForAttestation> {
  await serveCalls(host, attestationProtocol, (request, asker) =>
    request.run === run ? attest(request, asker) : {},
  )
  return async (peer, question) => {
    const connection = openConnection(host.node, peerIdFromString(peer))
    const result = await call(connection, attestationProtocol, { run, ...question })
    // Such a member is starting, and has nothing to attest yet.
    return result.kind === 'unsupported' ? answered({}) : result
  }
}
