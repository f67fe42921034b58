/**
 * Opens streams to members, and sends announcements directly to one member, without gossip. Direct streams carry:
 * - messages that are addressed to specific recipients;
 * - gossip that a member missed because it was away or not yet connected.
 *
 * A direct stream is one-way: only the peer that opened it writes to it. Each frame is an announcement
 * (`gossip/announcement.ts`).
 */
import type { Connection, PeerId as Libp2pPeerId, Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { maxAnnouncementBytes } from '../../gossip/announcement.ts'
import { type ProtocolName, protocolId } from '../../gossip/wire.ts'
import type { Fault, Member, Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { IdleTimer, timeoutSignal } from '../base/own-time.ts'
import { endReading, isInvalidFrame, openConnection, receiveFrames, sendFrames } from '../base/stream-io.ts'
import type { WireLimits } from '../limits/pulls.ts'
import type { Host } from './host.ts'
import { openForRequest } from './open-stream.ts'

export class MemberStreams {
  readonly #host: Host
  readonly #frameTimeoutMs: Milliseconds
  readonly #ids: ReadonlyMap<PeerId, Libp2pPeerId>

  constructor(host: Host, members: readonly Member[], frameTimeoutMs: Milliseconds) {
    this.#host = host
    this.#frameTimeoutMs = frameTimeoutMs
    this.#ids = new Map(members.map(({ peer }) => [peer, peerIdFromString(peer)]))
  }

  /** The connection on which streams to `peer` are opened. Undefined if `peer` is not connected. */
  connection(peer: PeerId): Connection | undefined {
    const id = this.#ids.get(peer)
    return id && openConnection(this.#host.node, id)
  }

  /** Opens a stream to `peer`. Undefined if `peer` is not connected or does not answer within `timeoutMs`. */
  async open(peer: PeerId, protocol: ProtocolName, timeoutMs: Milliseconds): Promise<Stream | undefined> {
    const connection = this.connection(peer)
    const id = protocolId(protocol)
    try {
      if (connection && (protocol.endsWith('pull') || protocol === 'mirror'))
        return await openForRequest(connection, id, timeoutMs)
      return await connection?.newStream(id, { signal: timeoutSignal(timeoutMs) })
    } catch {
      // The connection broke, or the peer has not opened its mesh yet. Callers try again later.
      return undefined
    }
  }

  /** Sends announcements to `peer` over a direct stream. Returns false if some announcements may not have arrived. */
  async send(peer: PeerId, announcements: Iterable<Uint8Array>): Promise<boolean> {
    const stream = await this.open(peer, 'direct', this.#frameTimeoutMs)
    if (stream === undefined) return false
    endReading(stream)
    try {
      await sendFrames(stream, announcements, this.#frameTimeoutMs)
      await stream.close({ signal: timeoutSignal(this.#frameTimeoutMs) })
      return true
    } catch {
      stream.abort(new Error('the announcements were not accepted'))
      return false
    }
  }
}

export interface DirectReceiverOptions {
  readonly limits: WireLimits
  /** Handles an announcement. If the function returns false, this peer stops reading from the stream. */
  readonly handle: (announcement: Uint8Array, relay: PeerId) => boolean
  readonly blame: (fault: Fault) => void
}

/** Returns the stream handler that reads announcements sent directly to this peer, without gossip. */
export function directReceiver({ limits, handle, blame }: DirectReceiverOptions) {
  const maxFrameBytes = maxAnnouncementBytes(limits.inlineLimit)
  return async (stream: Stream, { remotePeer }: Connection): Promise<void> => {
    const relay: PeerId = remotePeer.toString()
    const timer = new IdleTimer(limits.frameTimeoutMs, () =>
      stream.abort(new Error('an announcement took too long')),
    )
    try {
      for await (const frame of receiveFrames(stream, maxFrameBytes)) {
        timer.reset()
        if (handle(frame.subarray(), relay)) continue
        stream.abort(new Error('an announcement was rejected'))
        return
      }
      await stream.close()
    } catch (error) {
      // An invalid frame is the sender's fault. Any other error means that the stream broke, and the sender tries again
      // after it has reconnected.
      if (isInvalidFrame(error)) blame({ peer: relay, kind: 'GOSSIP_BAD_ENVELOPE' })
      stream.abort(error instanceof Error ? error : new Error('the stream broke'))
    } finally {
      timer.stop()
    }
  }
}
