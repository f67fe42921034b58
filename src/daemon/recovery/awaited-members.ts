/** Tells the exchanges of a protocol whom to wait for: the connected members that take part in the current step. */
import type { PeerId } from '../../messaging/mesh.ts'
import { Channel, untilAborted } from '../../util/channel.ts'

export class AwaitedMembers {
  readonly #watchers = new Set<Channel<ReadonlySet<PeerId>>>()
  readonly #onReturn: (peer: PeerId) => void
  /** Members that have announced their return. `onReturn` is called for each when it takes part again. */
  readonly #returning = new Set<PeerId>()
  #current: ReadonlySet<PeerId>

  /** @param onReturn called when a member that was away takes part again */
  constructor(self: PeerId, onReturn: (peer: PeerId) => void) {
    this.#current = new Set([self])
    this.#onReturn = onReturn
  }

  expectReturn(peer: PeerId): void {
    this.#returning.add(peer)
  }

  set(peers: readonly PeerId[]): void {
    for (const peer of peers) if (this.#returning.delete(peer)) this.#onReturn(peer)
    if (peers.length === this.#current.size && peers.every((peer) => this.#current.has(peer))) return
    this.#current = new Set(peers)
    for (const channel of this.#watchers) channel.push(this.#current)
  }

  /** Yields the set of members to wait for: once at the start, and again after every change. */
  async *watch(signal: AbortSignal): AsyncGenerator<ReadonlySet<PeerId>, void> {
    const channel = new Channel<ReadonlySet<PeerId>>()
    channel.push(this.#current)
    this.#watchers.add(channel)
    yield* untilAborted(channel, signal, () => this.#watchers.delete(channel))
  }
}
