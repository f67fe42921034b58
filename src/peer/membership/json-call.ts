/** Sends a JSON request to another member and receives a JSON answer. Each call opens a new stream. */
import type { Connection, Stream, StreamHandler, StreamHandlerOptions } from '@libp2p/interface'
import type { z } from 'zod'
import { type ProtocolName, protocolId } from '../../gossip/wire.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { abortable } from '../../util/signal.ts'
import { timeoutSignal } from '../base/own-time.ts'
import { closeWithin, endReading, sendFrame } from '../base/stream-io.ts'
import type { Host } from '../host/host.ts'
import { callTimeoutMs } from '../limits/requests.ts'
import { maxCallStreams } from '../limits/streams.ts'
import { receiveJson } from './admission-frames.ts'

export interface CallProtocol<Request, Answer> {
  readonly name: ProtocolName
  readonly request: z.ZodType<Request>
  readonly answer: z.ZodType<Answer>
  /** The size of the largest frame. */
  readonly maxBytes: number
}

export type CallResult<Answer> =
  | { readonly kind: 'answered'; readonly answer: Answer }
  /** The member has refused the protocol. It is still starting, or has no use for it. */
  | { readonly kind: 'unsupported' }
  /** No valid answer has arrived in time. That says nothing about the member's state. */
  | { readonly kind: 'failed' }

export const answered = <Answer>(answer: Answer): CallResult<Answer> => ({ kind: 'answered', answer })
export const unsupported: CallResult<never> = { kind: 'unsupported' }
export const failed: CallResult<never> = { kind: 'failed' }

/** For callers that conclude nothing from a missing answer. */
export function answerOf<Answer>(result: CallResult<Answer>): Answer | undefined {
  return result.kind === 'answered' ? result.answer : undefined
}

/** Sends `request` once, and fails without a connection. `pollMembers` repeats questions, and `MemberSender` news. */
export async function call<Request, Answer>(
  connection: Connection | undefined,
  { name, answer, maxBytes }: CallProtocol<Request, Answer>,
  request: Request,
): Promise<CallResult<Answer>> {
  return withRequest(connection, name, request, (stream) => readJson(stream, answer, maxBytes))
}

/** Answers the calls of members until the host closes. */
export async function serveCalls<Request, Answer>(
  host: Host,
  protocol: CallProtocol<Request, Answer>,
  answer: (request: Request, peer: PeerId) => Answer | Promise<Answer>,
): Promise<void> {
  await serveRequests(host, protocol, async (request, peer, stream) =>
    sendFrame(stream, Buffer.from(JSON.stringify(await answer(request, peer)))),
  )
}

/** Sends a request on a new stream, and lets `read` read the answer. */
export async function withRequest<T>(
  connection: Connection | undefined,
  name: ProtocolName,
  request: unknown,
  read: (stream: Stream) => Promise<T>,
): Promise<CallResult<T>> {
  if (connection === undefined) return failed
  let stream: Stream | undefined
  try {
    stream = await connection.newStream(protocolId(name), { signal: timeoutSignal(callTimeoutMs) })
    sendFrame(stream, Buffer.from(JSON.stringify(request)))
    return answered(await read(stream))
  } catch (error) {
    return error instanceof Error && error.name === 'UnsupportedProtocolError' ? unsupported : failed
  } finally {
    stream?.abort(new Error('no longer needed'))
  }
}

/** Serves members' requests until the host closes. Calls `write` to send each answer. */
export async function serveRequests<Request>(
  { node, gater }: Host,
  protocol: Omit<CallProtocol<Request, unknown>, 'answer'>,
  write: (request: Request, peer: PeerId, stream: Stream, connection: Connection) => Promise<void>,
  limits: StreamHandlerOptions = { maxInboundStreams: maxCallStreams },
): Promise<void> {
  await node.handle(protocolId(protocol.name), gater.membersOnly(requestHandler(protocol, write)), limits)
}

/** Returns a handler that serves anybody's request. */
export function requestHandler<Request>(
  { request: schema, maxBytes }: Omit<CallProtocol<Request, unknown>, 'answer'>,
  write: (request: Request, peer: PeerId, stream: Stream, connection: Connection) => Promise<void>,
): StreamHandler {
  return async (stream, connection) => {
    try {
      const request = await readJson(stream, schema, maxBytes)
      endReading(stream)
      await write(request, connection.remotePeer.toString(), stream, connection)
      await closeWithin(stream, callTimeoutMs, callTimeoutMs)
    } catch (cause) {
      stream.abort(new Error('the request was not answered', { cause }))
    }
  }
}

/** Reads one frame of JSON. Rejects if no valid one arrives within `callTimeoutMs`. */
export async function readJson<T>(stream: Stream, schema: z.ZodType<T>, maxBytes: number): Promise<T> {
  const frames = receiveJson(stream, schema, maxBytes)
  const { value, done } = await abortable(frames.next(), timeoutSignal(callTimeoutMs))
  if (done) throw new Error('the stream ended before its frame')
  await frames.return()
  return value
}
