/** The founder's side of the transfers: it serves finished runs, collects summaries, and fetches what it has missed. */
import { setImmediate } from 'node:timers/promises'
import type { PeerId } from '../../messaging/mesh.ts'
import { finishersOf, hasResult, type StudyRun } from '../history.ts'
import { settingsOfRun } from '../run-settings.ts'
import type { StudySite } from '../site.ts'
import { pieceTimeoutMs } from './piece-requests.ts'
import { RunFetcher } from './run-fetcher.ts'
import { readPiece } from './serve-run.ts'
import { hasSummary, openSummary, readSummaries, type StoredSummary, storeSummary } from './site-summary.ts'
import type { FounderTransfer, SignedSummary, SiteTransfer } from './transfer-messages.ts'

export class FounderTransfers {
  readonly fetcher: RunFetcher
  readonly #site: StudySite
  /** Each site's last poll. */
  readonly #polls = new Map<PeerId, { time: number; isPublishing: boolean }>()
  /** For each run, the sites whose summaries are stored, and whether they published when they signed. */
  readonly #collected = new Map<number, Promise<Map<PeerId, boolean>>>()
  readonly #writes = new Set<Promise<unknown>>()
  #isClosed = false

  constructor(site: StudySite) {
    this.#site = site
    this.fetcher = new RunFetcher(site, (run) => finishersOf(run).filter((peer) => this.#isThere(peer)))
  }

  /** Whether enough sites have finished the run. */
  mayFetch(run: StudyRun): boolean {
    return !hasResult(run) && finishersOf(run).length > settingsOfRun(this.#site.options.study, run).f
  }

  /** @param peer the present or former site that has signed the poll */
  async answer(peer: PeerId, transfer: SiteTransfer): Promise<FounderTransfer> {
    const { isPublishing, request, piece, pieceBytes, summary } = transfer
    this.#polls.set(peer, { time: Date.now(), isPublishing })
    const { requests } = this.fetcher
    requests.receive(peer, piece)
    // The download then asks for its next piece.
    if (piece !== undefined) await setImmediate()
    const wanted = await this.#findWantedSummary(peer, isPublishing)
    const isCollected = summary?.site === peer && summary.run === wanted && (await this.#collect(summary))
    const isCurrent = (one: StoredSummary) =>
      !one.isPublishing || this.#polls.get(one.signed.site)?.isPublishing !== false
    const mayFetch = this.#site.options.study.sites.includes(peer)
    return {
      piece:
        request && (mayFetch ? await readPiece(this.#site, request, { pieceBytes, isCurrent }) : request),
      request: requests.requestTo(peer),
      wantsSummary: isCollected ? await this.#findWantedSummary(peer, isPublishing) : wanted,
    }
  }

  /** Call this when runs have lost their folders, so that their summaries are collected again. */
  forgetSummaries(): void {
    this.#collected.clear()
  }

  /** A poll may still be answered after the supervisor has ended. From now on, it writes nothing. */
  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.allSettled(this.#writes)
  }

  #isThere(peer: PeerId): boolean {
    const { time = 0 } = this.#polls.get(peer) ?? {}
    return Date.now() - time < pieceTimeoutMs
  }

  /** A site that stops publishing replaces all its summaries, so that its figures go no further. */
  async #findWantedSummary(peer: PeerId, isPublishing: boolean): Promise<number | undefined> {
    for (const run of this.#site.book.runs) {
      if (!hasSummary(run.sites[peer]) || (await this.#collectedOf(run.number)).get(peer) === isPublishing)
        continue
      if (finishersOf(run).length > 0) return run.number
    }
    return undefined
  }

  #collectedOf(number: number): Promise<Map<PeerId, boolean>> {
    const read = async () => {
      const summaries = await readSummaries(this.#site.options.data, number)
      return new Map(Array.from(summaries, ([peer, { isPublishing }]) => [peer, isPublishing]))
    }
    const collected = this.#collected.get(number) ?? read()
    this.#collected.set(number, collected)
    return collected
  }

  /** Returns false if the summary is invalid or the disk is full. The site is then asked again. */
  async #collect(signed: SignedSummary): Promise<boolean> {
    const { data, study } = this.#site.options
    const summary = await openSummary(study.id, signed)
    if (summary === undefined || this.#isClosed) return false
    const write = storeSummary(data, signed)
    this.#writes.add(write)
    try {
      await write
    } catch {
      return false
    } finally {
      this.#writes.delete(write)
    }
    const collected = await this.#collectedOf(signed.run)
    collected.set(signed.site, summary.isPublishing)
    return true
  }
}
