/**
 * Keeps other members up to date. Each connection has one delivery at a time, and news during a delivery cause one
 * more. A new connection gets a delivery, and a failed one is repeated with growing pauses.
 */
import { EventEmitter, once, setMaxListeners } from 'node:events'
import type { Connection } from '@libp2p/interface'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { systemClock } from '../base/system.ts'
import type { Host } from '../host/host.ts'
import { firstPauseMs, lastPauseMs } from '../limits/requests.ts'

export interface MemberSenderOptions {
  readonly isReceiver: (peer: PeerId) => boolean
  /** Sends the current state. Resolves to false if that must be repeated, and never rejects. */
  readonly deliver: (connection: Connection) => Promise<boolean>
}

export class MemberSender {
  readonly #host: Host
  readonly #options: MemberSenderOptions
  readonly #closing = new AbortController()
  /** The connections with a delivery under way. The value is true if another one must follow. */
  readonly #sending = new Map<Connection, boolean>()
  readonly #pausing = new Set<Connection>()
  readonly #progress = new EventEmitter<{ change: [] }>()

  constructor(host: Host, options: MemberSenderOptions) {
    this.#host = host
    this.#options = options
    setMaxListeners(0, this.#closing.signal)
    host.node.addEventListener('connection:open', ({ detail }) => this.update(detail))
    host.node.addEventListener('connection:close', () => this.recheck())
    host.node.addEventListener('stop', () => this.close())
  }

  update(connection: Connection): void {
    void this.#send(connection, firstPauseMs)
  }

  updateAll(): void {
    for (const connection of this.#host.node.getConnections()) this.update(connection)
  }

  /** The newest open connection to each receiver. */
  connected(): Map<PeerId, Connection> {
    const all = this.#host.node.getConnections().filter((one) => this.#isServed(one))
    return new Map(all.map((one) => [one.remotePeer.toString(), one]))
  }

  /**
   * Resolves when `signal` aborts, or when at most `except` connected receivers are awaited or have a delivery under
   * way. It does not wait for the repetition of a failed one.
   */
  async settled(
    signal: AbortSignal,
    { except = 0, isAwaited = (_: PeerId): boolean => false } = {},
  ): Promise<void> {
    const pending = () =>
      [...this.connected()].filter(([peer, one]) => this.#sending.has(one) || isAwaited(peer))
    while (!signal.aborted && pending().length > except)
      await once(this.#progress, 'change', { signal }).catch(() => {})
  }

  /** Call this when `isAwaited` of `settled` may have another result. */
  recheck(): void {
    this.#progress.emit('change')
  }

  close(): void {
    this.#closing.abort()
  }

  #isServed({ status, remotePeer }: Connection): boolean {
    return (
      status === 'open' && !this.#closing.signal.aborted && this.#options.isReceiver(remotePeer.toString())
    )
  }

  async #send(connection: Connection, pauseMs: Milliseconds): Promise<void> {
    if (!this.#isServed(connection)) return
    const isSending = this.#sending.has(connection)
    this.#sending.set(connection, isSending)
    if (isSending) return
    const isDelivered = await this.#options.deliver(connection)
    const hasNews = this.#sending.get(connection)
    this.#sending.delete(connection)
    this.recheck()
    if (hasNews) return this.update(connection)
    if (isDelivered || this.#pausing.has(connection)) return
    // The other side is starting, or does not know yet that this peer is a member.
    this.#pausing.add(connection)
    await systemClock.sleep(pauseMs, { signal: this.#closing.signal })
    this.#pausing.delete(connection)
    void this.#send(connection, Math.min(2 * pauseMs, lastPauseMs))
  }
}
