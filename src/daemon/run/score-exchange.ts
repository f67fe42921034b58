/**
 * Members exchange their grouped scores. A call carries the caller's report, and the answer the receiver's, if it
 * publishes one. score-copies.ts fetches the reports of members that are not there.
 *
 *     {"run":"...","publication":{"step":20,"report":{"classes":["ill","well"],"groups":[[],[...]]}}}
 */

import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { timeoutSignal } from '../../peer/base/own-time.ts'
import { systemClock } from '../../peer/base/system.ts'
import type { Host } from '../../peer/host/host.ts'
import { metricsTimeoutMs, scoresGraceMs } from '../../peer/limits/notes.ts'
import { type Sharing, shareWithMembers } from '../../peer/services/share-with-members.ts'
import { abortable } from '../../util/signal.ts'
import type { ScoreChannel, SignedPublication } from './score-channels.ts'
import { ScoreCopies } from './score-copies.ts'

const checkEveryMs: Milliseconds = 100

export class ScoreExchange<Publication extends SignedPublication> {
  /** The first publication of each member. A member therefore causes work only once. */
  readonly publications = new Map<PeerId, Publication | 'invalid'>()
  readonly #sharing: Sharing
  readonly #copies: ScoreCopies<Publication>
  /** The members that have called or answered, with or without a report. */
  readonly #heard = new Set<PeerId>()
  /** The members that are still working on their publications. */
  readonly #coming = new Set<PeerId>()
  #offered: Publication | undefined
  #isComing = false
  /** The members whose reports are fetched from each member that is heard for the first time. */
  #sought: readonly PeerId[] = []

  constructor(channel: ScoreChannel<Publication>, host: Host, run: string, onReceived: () => void) {
    this.#copies = new ScoreCopies(channel, host, run, this.publications, onReceived)
    this.#sharing = shareWithMembers(host, channel.exchange, {
      valueFor: () => ({
        run,
        publication: this.#offered,
        ...(this.#isComing && { isComing: true as const }),
      }),
      onValue: (peer, { run: theirRun, publication, isComing }) => {
        const connection = this.#heard.has(peer) ? undefined : this.#sharing.connected().get(peer)
        this.#heard.add(peer)
        if (isComing && theirRun === run) this.#coming.add(peer)
        else this.#coming.delete(peer)
        if (connection) void this.#copies.fetch(this.#unheard(this.#sought), [connection])
        if (theirRun !== run || publication === undefined || this.publications.has(peer)) return
        this.publications.set(peer, channel.schema.safeParse(publication).data ?? 'invalid')
        onReceived()
      },
    })
  }

  async serve(): Promise<void> {
    await this.#sharing.serve()
    await this.#copies.serve()
  }

  /** Sends this member's publication to all members, also to those that connect later. */
  offer(publication: Publication): void {
    this.#offered = publication
    this.announce(false)
  }

  /** Tells all members whether this member's publication is still to come. */
  announce(isComing: boolean): void {
    this.#isComing = isComing
    this.#sharing.changed()
  }

  /** The connected members that have announced a publication, and not yet sent it. */
  get awaited(): PeerId[] {
    const connected = this.#sharing.connected()
    return [...this.#coming].filter((peer) => connected.has(peer) && !this.publications.has(peer))
  }

  /** Waits until no member is awaited, for at most `limitMs`. A short loss of a connection does not end the wait. */
  async awaitAnnounced(limitMs: Milliseconds, awayMs: Milliseconds, signal: AbortSignal): Promise<void> {
    const limit = AbortSignal.any([signal, timeoutSignal(limitMs)])
    let seenAt = systemClock.now()
    while (!limit.aborted && [...this.#coming].some((peer) => !this.publications.has(peer))) {
      if (this.awaited.length > 0) seenAt = systemClock.now()
      else if (systemClock.now() - seenAt >= awayMs) return
      await systemClock.sleep(checkEveryMs, { signal: limit })
    }
  }

  askForMissing(): void {
    for (const peer of this.#sharing.connected().keys())
      if (!this.publications.has(peer) && !this.#heard.has(peer)) this.#sharing.ask(peer)
  }

  /** Waits until each of `peers` has called or answered, for at most `limitMs`. */
  async meet(peers: readonly PeerId[], limitMs: Milliseconds, signal: AbortSignal): Promise<void> {
    const limit = AbortSignal.any([signal, timeoutSignal(limitMs)])
    while (!limit.aborted && this.#unheard(peers).length > 0) {
      this.askForMissing()
      await systemClock.sleep(checkEveryMs, { signal: limit })
    }
  }

  /** From now on, asks each member that appears for the reports of those `peers` that have not. */
  seekCopiesOf(peers: readonly PeerId[]): void {
    this.#sought = peers
  }

  #unheard(peers: readonly PeerId[]): PeerId[] {
    return peers.filter((peer) => !this.#heard.has(peer))
  }

  /** Asks the connected members for the reports of those `peers` that have neither called nor answered. */
  async fetchCopies(peers: readonly PeerId[], limitMs: Milliseconds, signal: AbortSignal): Promise<void> {
    if (this.publications.size === 0) return
    const fetching = this.#copies.fetch(this.#unheard(peers), [...this.#sharing.connected().values()])
    // A copy that comes later is still stored.
    await abortable(fetching, AbortSignal.any([signal, timeoutSignal(limitMs)])).catch(() => {})
  }

  /** Waits briefly for the calls that are under way, and never for a report. The last `f` calls get even less time. */
  async settle(f: number, signal: AbortSignal): Promise<void> {
    const limit = AbortSignal.any([signal, timeoutSignal(metricsTimeoutMs)])
    await this.#sharing.settled(limit, { except: f })
    await this.#sharing.settled(AbortSignal.any([limit, timeoutSignal(scoresGraceMs)]))
  }
}
