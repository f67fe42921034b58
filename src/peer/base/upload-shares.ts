/**
 * Gives each member one share of this peer's uplink, however much it asks for.
 *
 * TCP divides a link among connections, and the time for a round's updates allows for one share per member. So all
 * uploads to a member use one connection: that of its latest request. Its requests for models, positions or further
 * copies of an update then compete only with each other.
 *
 * An honest member always asks on its newest connection, and continues an aborted download there.
 */
import type { Connection, Stream } from '@libp2p/interface'
import type { PeerId } from '../../messaging/mesh.ts'
import { connectionChangeAllowance } from '../limits/connections.ts'
import { pieceBytes } from '../limits/pulls.ts'
import { unsentBytes } from './internals.ts'
import { LeakyBucket } from './leaky-bucket.ts'
import { systemClock } from './system.ts'
import { UploadPriority } from './upload-priority.ts'

interface Share {
  connection: Connection
  readonly uploads: Set<Stream>
  readonly changes: LeakyBucket
}

export class UploadShares {
  readonly priority = new UploadPriority(systemClock)
  readonly #shares = new Map<PeerId, Share>()

  /** Call this before a payload or a file is written to `stream`. */
  add(stream: Stream, connection: Connection): void {
    if (stream.status !== 'open') return
    const peer: PeerId = connection.remotePeer.toString()
    const share = this.#shares.get(peer) ?? { connection, uploads: new Set(), changes: new LeakyBucket() }
    this.#shares.set(peer, share)
    if (share.connection !== connection) endUploads(share)
    share.connection = connection
    share.uploads.add(stream)
    stream.addEventListener('close', () => share.uploads.delete(stream), { once: true })
  }
}

function endUploads({ connection, uploads, changes }: Share): void {
  if (connection.status !== 'open') return
  const reason = new Error('the member downloads on another connection')
  // Only a reset discards the queued bytes. A member that changes often could keep several sockets filled.
  const isRare = changes.take(1, connectionChangeAllowance, systemClock.now())
  if (!isRare || unsentBytes(connection) > pieceBytes) connection.abort(reason)
  else for (const stream of uploads) stream.abort(reason)
}
