/**
 * The datagrams that wait to be sent to one member. The queue sends them at an even rate, because a burst would
 * overflow the receiver's socket. Its capacity equals the receiver's limit on pending messages per sender, which is
 * enough for any honest member.
 */
import type { DatagramContent } from '../../gossip/datagram.ts'
import type { InboxLimits } from '../../messaging/inbox.ts'
import type { Milliseconds, Step } from '../../messaging/mesh.ts'

export interface DatagramQueueOptions {
  readonly limits: InboxLimits
  readonly bytesPerMs: number
  /** Sends a datagram now. Returns its size in bytes, or 0 if it can no longer be sent. */
  readonly send: (datagram: DatagramContent) => number
  /** Whether the queue must wait because the socket has too much to send. */
  readonly isBusy: () => boolean
}

export class DatagramQueue {
  readonly #options: DatagramQueueOptions
  #queue: DatagramContent[] = []
  /** The number of datagrams at the start of `#queue` that are already sent. */
  #sent = 0
  #bytes = 0
  #timer: NodeJS.Timeout | undefined

  constructor(options: DatagramQueueOptions) {
    this.#options = options
  }

  /** Queues a datagram, or returns false if the queue is full. The caller must not change a queued payload. */
  push(datagram: DatagramContent): boolean {
    const { maxPendingPerPeer, maxPendingBytesPerPeer } = this.#options.limits
    const { byteLength } = datagram.payload
    const count = this.#queue.length - this.#sent
    const hasRoom = count < maxPendingPerPeer && this.#bytes + byteLength <= maxPendingBytesPerPeer
    // An empty queue accepts a datagram of any size, as an inbox does.
    if (count > 0 && !hasRoom) return false
    this.#queue.push(datagram)
    this.#bytes += byteLength
    if (this.#timer === undefined) this.#run()
    return true
  }

  /** Drops the datagrams for steps before `step`. Returns the number of dropped datagrams. */
  forgetBefore(step: Step): number {
    const before = this.#queue.length - this.#sent
    this.#queue = this.#queue.slice(this.#sent).filter(({ tag }) => tag.step >= step)
    this.#sent = 0
    this.#bytes = this.#queue.reduce((sum, { payload }) => sum + payload.byteLength, 0)
    return before - this.#queue.length
  }

  close(): void {
    this.forgetBefore(Number.POSITIVE_INFINITY)
    clearTimeout(this.#timer)
  }

  /**
   * Sends a burst of datagrams, and schedules the next burst. A burst ends once it has at least `bytesPerMs` bytes, or
   * when the socket is busy. The pause after it keeps the average at the allowed rate.
   */
  #run(): void {
    const { bytesPerMs, isBusy } = this.#options
    let bytes = 0
    while (bytes < bytesPerMs && !isBusy()) {
      const next = this.#take()
      if (next === undefined) break
      bytes += this.#options.send(next)
    }
    const isIdle = bytes === 0 && this.#queue.length === 0
    const pauseMs: Milliseconds = Math.max(1, Math.round(bytes / bytesPerMs))
    this.#timer = isIdle ? undefined : setTimeout(() => this.#run(), pauseMs)
  }

  #take(): DatagramContent | undefined {
    const next = this.#queue[this.#sent]
    if (next === undefined) return undefined
    this.#sent += 1
    this.#bytes -= next.payload.byteLength
    if (this.#sent === this.#queue.length) {
      this.#queue = []
      this.#sent = 0
    }
    return next
  }
}
