/**
 * The dial-back protocol, with which `medoid doctor` learns whether a member can reach this machine. Even strangers may
 * request a dial-back. To prevent abuse, the member dials only the IP address from which the request came, and reports
 * only whether a peer with the asker's key answered.
 *
 * - Request: field 1 is a multiaddr. Only its port and transport are used.
 * - Answer: field 1 is the multiaddr that the member dialled. Field 2 is 1 if it reached the asker, otherwise 0.
 */
import type { Connection, Libp2p, Stream } from '@libp2p/interface'
import { CODE_P2P, type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { protocolId } from '../../gossip/wire.ts'
import type { Milliseconds } from '../../messaging/mesh.ts'
import { LeakyBucket } from '../base/leaky-bucket.ts'
import { closeWithin } from '../base/stream-io.ts'
import { systemClock } from '../base/system.ts'
import { admissionCloseTimeoutMs } from '../limits/membership.ts'
import { dialRequestAllowance } from '../limits/network.ts'
import { endpointOf, transportFor, withEndpoint } from './addresses.ts'
import { abortOnError, receiveMessage, requireBytesField, sendMessage } from './control-messages.ts'
import { dialFirst } from './dial-first.ts'

/**
 * The time limit for a dial-back, which tests whether the requester is reachable.
 *
 * The requester may be a stranger, and idle strangers are disconnected after 10 seconds by default. This limit must be
 * shorter, so that the requester is still connected when the result is sent.
 */
const timeoutMs: Milliseconds = 5_000

export interface DialBack {
  /** The address that the member dialled. */
  readonly address: string
  readonly isReached: boolean
}

/**
 * Tests whether this peer is reachable, by asking the connected member to dial it. Returns a result for each request
 * that the member answered.
 *
 * @param own this peer's addresses. One request is sent for each distinct port.
 */
export async function requestDialBacks(connection: Connection, own: readonly string[]): Promise<DialBack[]> {
  const byPort = new Map(own.map((text) => multiaddr(text)).map((one) => [endpointOf(one).port, one]))
  const results = await Promise.allSettled(
    [...byPort.values()].map((one) => requestDialBack(connection, one)),
  )
  return results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []))
}

async function requestDialBack(connection: Connection, own: Multiaddr): Promise<DialBack> {
  const signal = AbortSignal.timeout(2 * timeoutMs)
  const stream = await connection.newStream(protocolId('dial-back'), { signal })
  return abortOnError(stream, async () => {
    sendMessage(stream, { 1: own.bytes })
    const answer = await receiveMessage(stream, signal)
    await stream.close({ signal })
    // The member is not trusted. Only an IP address is taken from its answer.
    const { host } = endpointOf(multiaddr(requireBytesField(answer, 1)))
    const address = withEndpoint(own, host, endpointOf(own).port).decapsulateCode(CODE_P2P)
    return { address: address.toString(), isReached: answer[2] === 1 }
  })
}

/**
 * Starts to answer dial-back requests: dials each requester, and reports whether the dial succeeded. Pending dials are
 * cancelled when `closing` aborts.
 */
export function answerDialBacks(node: Libp2p, closing: AbortSignal): Promise<void> {
  const usage = new LeakyBucket()
  const answer = async (stream: Stream, { remoteAddr, remotePeer }: Connection) => {
    if (!usage.take(1, dialRequestAllowance, systemClock.now())) throw new Error('too many requests')
    const asked = multiaddr(
      requireBytesField(await receiveMessage(stream, AbortSignal.timeout(timeoutMs)), 1),
    )
    if (transportFor(asked) === undefined) throw new Error('the address cannot be dialled')
    const address = withEndpoint(asked, endpointOf(remoteAddr).host, endpointOf(asked).port)
      .decapsulateCode(CODE_P2P)
      .encapsulate(`/p2p/${remotePeer}`)
    const reached = await dialFirst(node, [address], { timeoutMs, signal: closing }).catch(() => undefined)
    reached?.abort(new Error('the dial-back is complete'))
    sendMessage(stream, { 1: address.bytes, 2: reached === undefined ? 0 : 1 })
    await closeWithin(stream, timeoutMs, admissionCloseTimeoutMs)
  }
  return node.handle(protocolId('dial-back'), answer, { maxInboundStreams: dialRequestAllowance.atOnce })
}
