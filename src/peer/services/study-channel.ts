/**
 * Carries the polls of a study's sites to its founder, and the answers back. `study/messages.ts` defines their content.
 *
 * A site polls with a throwaway key, because a second connection with its own key would look like a duplicate of its
 * running member. So the founder serves this protocol to strangers, within the limits for strangers.
 */
import type { Connection } from '@libp2p/interface'
import * as z from 'zod'
import { protocolId } from '../../gossip/wire.ts'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { abortable } from '../../util/signal.ts'
import { sendFrame } from '../base/stream-io.ts'
import { createHost, type Host } from '../host/host.ts'
import { type Identity, newIdentity } from '../identity.ts'
import { maxAdmissionAnswerBytes } from '../limits/membership.ts'
import { fetchDocument, requireSameWireVersion } from '../membership/admission-client.ts'
import { answerOf, call, requestHandler } from '../membership/json-call.ts'
import type { SwarmDocument } from '../membership/swarm-document.ts'
import { dialFirst, withTimeout } from '../network/dial-first.ts'
import { parseAddresses } from '../network/invitation.ts'

/** Returns the answer to a poll that the peer `caller` has sent; undefined if the poll deserves none. */
export type AnswerPoll = (poll: string, caller: PeerId) => Promise<string | undefined>

const protocol = {
  name: 'study',
  request: z.string(),
  answer: z.string(),
  maxBytes: maxAdmissionAnswerBytes,
} as const

/** Room for a piece of a file in base64, and for the longest causes of all runs in one poll, with their escapes. */
const maxPollBytes = 448 * 1024

/** A connection that has carried this much is closed, before the next poll could exceed a stranger's allowance. */
const maxConnectionBytes = 400 * 1024

const dialTimeoutMs: Milliseconds = 15_000

/** The founder closes a stranger's connection after 10 s, and logs that. A site stops using it in time, and hangs up first. */
const reuseMs: Milliseconds = 6_000
const hangUpMs: Milliseconds = 8_000

export async function servePolls({ node }: Host, answer: AnswerPoll): Promise<void> {
  const handler = requestHandler({ ...protocol, maxBytes: maxPollBytes }, async (poll, caller, stream) => {
    const text = await answer(poll, caller)
    if (text !== undefined) sendFrame(stream, Buffer.from(JSON.stringify(text)))
  })
  await node.handle(protocolId(protocol.name), handler, { maxInboundStreams: 2 })
}

/** The message with which a poll is rejected if the founder was reached, but gave no answer. */
export const unlistedReason = 'it runs no study that lists this site'

export interface FounderChannel extends AsyncDisposable {
  /** The id of the throwaway key. */
  readonly caller: PeerId
  /** Rejects if the founder cannot be reached or does not answer. */
  poll(text: string): Promise<string>
  /** Returns the verified document of the founder's current run. */
  fetchDocument(): Promise<SwarmDocument>
}

/** Opens no port. @param address multiaddrs that end in the founder's id, which the handshake then proves */
export async function openFounderChannel(
  address: string,
  site: Identity,
  signal: AbortSignal,
): Promise<FounderChannel> {
  const targets = parseAddresses(address)
  const host = await createHost({ key: (await newIdentity()).key, listen: [] })
  host.node.addEventListener('connection:open', ({ detail }) => {
    setTimeout(() => detail.abort(new Error('no longer needed')), hangUpMs).unref()
  })
  const isFresh = ({ status, timeline }: Connection) =>
    status === 'open' && Date.now() - timeline.open < reuseMs
  const carried = new WeakMap<Connection, number>()
  return {
    caller: host.self,
    async poll(text) {
      const connection =
        host.node.getConnections().find(isFresh) ??
        (await dialFirst(host.node, targets, { timeoutMs: dialTimeoutMs, signal }))
      const result = await abortable(call(connection, protocol, text), signal)
      if (result.kind === 'unsupported') await requireSameWireVersion(host.node, connection)
      const answer = answerOf(result)
      const bytes = (carried.get(connection) ?? 0) + text.length + (answer?.length ?? 0)
      carried.set(connection, bytes)
      if (bytes > maxConnectionBytes) connection.abort(new Error('no longer needed'))
      if (answer === undefined) throw new Error(unlistedReason)
      return answer
    },
    fetchDocument: () =>
      withTimeout(dialTimeoutMs, signal, (signal) =>
        fetchDocument(host.node, { address, actsFor: site, signal }),
      ),
    [Symbol.asyncDispose]: () => host.close(),
  }
}
