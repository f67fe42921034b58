/**
 * Members exchange their grouped scores. A call carries the caller's report, and the answer the receiver's, if it
 * publishes one. score-copies.ts fetches the reports of members that are not there.
 *
 *     {"run":"...","publication":{"step":20,"report":{"classes":["ill","well"],"groups":[[],[...]]}}}
 */

import * as z from 'zod'
import type { Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { timeoutSignal } from '../../peer/base/own-time.ts'
import { systemClock } from '../../peer/base/system.ts'
import type { Host } from '../../peer/host/host.ts'
import { maxScoresBytes, metricsTimeoutMs, scoresGraceMs } from '../../peer/limits/notes.ts'
import { type Sharing, shareWithMembers } from '../../peer/services/share-with-members.ts'
import { publicationSchema, type ScorePublication } from '../../state/stored-scores.ts'
import { abortable } from '../../util/signal.ts'
import { ScoreCopies } from './score-copies.ts'

/** The publication is checked apart, so that the results can name the sender of an invalid one. */
const message = z.object({ run: z.string().max(128), publication: z.unknown().optional() })
export const scoresProtocol = {
  name: 'scores',
  request: message,
  answer: message,
  maxBytes: maxScoresBytes,
} as const

const checkEveryMs: Milliseconds = 100

export class ScoreExchange {
  /** The first publication of each member. A member therefore causes work only once. */
  readonly publications = new Map<PeerId, ScorePublication | 'invalid'>()
  readonly #sharing: Sharing
  readonly #copies: ScoreCopies
  /** The members that have called or answered, with or without a report. */
  readonly #heard = new Set<PeerId>()
  #offered: ScorePublication | undefined
  /** The members whose reports are fetched from each member that is heard for the first time. */
  #sought: readonly PeerId[] = []

  constructor(host: Host, run: string, onReceived: () => void) {
    this.#copies = new ScoreCopies(host, run, this.publications, onReceived)
    this.#sharing = shareWithMembers(host, scoresProtocol, {
      valueFor: () => ({ run, publication: this.#offered }),
      onValue: (peer, { run: theirRun, publication }) => {
        const connection = this.#heard.has(peer) ? undefined : this.#sharing.connected().get(peer)
        this.#heard.add(peer)
        if (connection) void this.#copies.fetch(this.#unheard(this.#sought), [connection])
        if (theirRun !== run || publication === undefined || this.publications.has(peer)) return
        this.publications.set(peer, publicationSchema.safeParse(publication).data ?? 'invalid')
        onReceived()
      },
    })
  }

  async serve(): Promise<void> {
    await this.#sharing.serve()
    await this.#copies.serve()
  }

  /** Sends this member's publication to all members, also to those that connect later. */
  offer(publication: ScorePublication): void {
    this.#offered = publication
    this.#sharing.changed()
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
