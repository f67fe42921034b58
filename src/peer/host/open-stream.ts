/**
 * Opens streams without the round trip of multistream-select. Once a peer has agreed to a protocol on a connection,
 * the request can follow the proposal at once. The bytes on the wire stay the same.
 */
import type { Connection, Stream } from '@libp2p/interface'
import { encode } from 'it-length-prefixed'
import type { Milliseconds } from '../../messaging/mesh.ts'
import { muxerOf, skipFirstBytes } from '../base/internals.ts'
import { timeoutSignal } from '../base/own-time.ts'

/** The protocols to which the other side has agreed. */
const agreedProtocols = new WeakMap<Connection, Set<string>>()

/** Like `connection.newStream`. A refusal may abort the stream only later, so the caller must wait for an answer. */
export async function openForRequest(
  connection: Connection,
  protocol: string,
  timeoutMs: Milliseconds,
): Promise<Stream> {
  const agreed = agreedProtocols.get(connection) ?? new Set<string>()
  agreedProtocols.set(connection, agreed)
  if (!agreed.has(protocol)) {
    const stream = await connection.newStream(protocol, { signal: timeoutSignal(timeoutMs) })
    agreed.add(protocol)
    return stream
  }
  const stream = await muxerOf(connection).createStream()
  const frames = ['/multistream/1.0.0', protocol].map((id) =>
    encode.single(Buffer.from(`${id}\n`)).subarray(),
  )
  const proposal = Buffer.concat(frames)
  stream.protocol = protocol
  // The other side agrees by repeating the proposal.
  skipFirstBytes(stream, proposal)
  stream.send(proposal)
  return stream
}
