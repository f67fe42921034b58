/** What one exchange knows about its senders: who has answered, and who is still *awaited*. It has no clock. */
import type { CollectOptions, ExchangeResult } from './exchange-types.ts'
import { gatherValues } from './gather-values.ts'
import type { Delivery, Mesh, PeerId } from './mesh.ts'

export class SenderTable<T> {
  readonly isSender: (peer: PeerId) => boolean
  readonly #countsForQuorum: (peer: PeerId) => boolean
  readonly #options: CollectOptions<T>
  readonly #values: ReturnType<typeof gatherValues<T>>
  /** The senders that have gone on to a later step, and have probably skipped this one. */
  readonly #ahead = new Set<PeerId>()
  readonly #excused = new Set<PeerId>()
  /** Undefined until the mesh has reported the connections. Until then, nobody counts as disconnected. */
  #present: ReadonlySet<PeerId> | undefined
  /** The senders that were connected at any time during this exchange. */
  readonly #wasPresent = new Set<PeerId>()
  /** The senders that were disconnected at any time during this exchange. */
  readonly #wasAway = new Set<PeerId>()
  /** The number of received values that count towards the quorum. */
  #counted = 0
  /** No sender before this index is awaited. Scanning all senders after every message would cost O(n^2). */
  #firstAwaited = 0

  constructor(mesh: Mesh, options: CollectOptions<T>) {
    const { from, quorumAmong, codec } = options
    this.isSender = membership(mesh, from)
    this.#countsForQuorum = quorumAmong === undefined ? this.isSender : membership(mesh, quorumAmong)
    this.#options = options
    this.#values = gatherValues(mesh, codec)
  }

  /** Returns whether the value is valid. Otherwise its sender is blamed. */
  add(delivery: Delivery): boolean {
    const isNew = !this.#hasValue(delivery.from)
    const isValid = this.#values.add(delivery)
    if (isValid && isNew && this.#countsForQuorum(delivery.from)) this.#counted += 1
    return isValid
  }

  addAhead(peer: PeerId): void {
    this.#ahead.add(peer)
  }

  /** Returns whether that is news. */
  excuse(peer: PeerId): boolean {
    if (!this.isSender(peer) || this.#excused.has(peer)) return false

    this.#excused.add(peer)
    return true
  }

  setPresent(present: ReadonlySet<PeerId>): void {
    this.#present = present
    for (const peer of this.#options.from) {
      if (present.has(peer)) this.#wasPresent.add(peer)
      else this.#wasAway.add(peer)
    }

    this.rescan()
  }

  /** Call this if a sender may be awaited again. `isAnyAwaited` may have passed it while it was not. */
  rescan(): void {
    this.#firstAwaited = 0
  }

  wasAway(peer: PeerId): boolean {
    return this.#wasAway.has(peer)
  }

  /** @param expected the number of further values to count as if they had arrived */
  hasQuorum(expected = 0): boolean {
    return this.#counted + expected >= this.#options.quorum
  }

  isAnyAwaited(): boolean {
    const { from } = this.#options
    while (this.#firstAwaited < from.length && !this.#isAwaited(from[this.#firstAwaited] ?? ''))
      this.#firstAwaited += 1
    return this.#firstAwaited < from.length
  }

  awaited(): PeerId[] {
    return this.#options.from.filter((peer) => this.#isAwaited(peer))
  }

  /** Returns the senders whose value would bring the quorum closer, awaited or not. */
  lacking(): PeerId[] {
    return this.#options.from.filter((peer) => this.#isLacking(peer))
  }

  /** Returns the senders without a value that were connected all the time, and have no excuse. */
  silent(): PeerId[] {
    return this.#options.from.filter(
      (peer) => !this.#hasValue(peer) && !this.wasAway(peer) && !this.#excused.has(peer),
    )
  }

  /** Returns the disconnected members of `quorumAmong` if there can be no quorum without them, and otherwise none. */
  neededButAway(): PeerId[] {
    const { quorumAmong = [] } = this.#options
    return this.#ifNeeded(quorumAmong.filter((peer) => !this.#hasValue(peer) && this.#isDisconnected(peer)))
  }

  /** Returns the excused members if there can be no quorum without them, and otherwise none. */
  neededButExcused(): PeerId[] {
    return this.#ifNeeded([...this.#excused].filter((peer) => this.#isLacking(peer)))
  }

  /** Call this after the exchange. Later ones do not wait for a member that has missed too many deadlines. */
  recordAttendance(): void {
    const { from, wait } = this.#options
    if (wait.policy !== 'synchronous') return

    for (const peer of from) {
      if (this.#hasValue(peer)) wait.attendance.recordReceived(peer)
      else if (wait.adaptive !== undefined && !this.#isAwaited(peer)) wait.attendance.recordSkipped(peer)
      // A member that was disconnected all the time has delayed nobody.
      else if (!this.#values.invalid.has(peer) && !this.#excused.has(peer) && this.#wasPresent.has(peer))
        wait.attendance.recordMissed(peer)
    }
  }

  result(): ExchangeResult<T> {
    return this.#values.resultOf(this.#options.from)
  }

  /** Whether `peer` is worth a wait beyond the quorum. Any sender's value counts if it arrives before the end. */
  #isAwaited(peer: PeerId): boolean {
    const { wait } = this.#options
    if (this.#hasValue(peer) || this.#values.invalid.has(peer)) return false
    if (this.#ahead.has(peer) || this.#excused.has(peer) || this.#options.isAbsent?.(peer)) return false

    // Members start together under the policy `everyone`, so it also waits for those that have yet to connect.
    if (wait.policy !== 'synchronous') return true
    return !this.#isDisconnected(peer) && wait.attendance.isWaitedFor(peer)
  }

  #hasValue(peer: PeerId): boolean {
    return this.#values.received.has(peer)
  }

  #isLacking(peer: PeerId): boolean {
    return this.#countsForQuorum(peer) && !this.#hasValue(peer)
  }

  #isDisconnected(peer: PeerId): boolean {
    return this.#present?.has(peer) === false
  }

  #ifNeeded(peers: PeerId[]): PeerId[] {
    const { from, quorumAmong = from, quorum } = this.#options
    return quorumAmong.length - peers.length < quorum ? peers : []
  }
}

function membership(mesh: Mesh, peers: readonly PeerId[]): (peer: PeerId) => boolean {
  if (peers.length === mesh.members.length) return () => true
  const set = new Set(peers)
  return (peer) => set.has(peer)
}
