/** A site's side of the transfers: it answers the founder's requests, and fetches from the founder what it has missed. */
import { setImmediate } from 'node:timers/promises'
import { reasonOf } from '../../util/coded-error.ts'
import { hasEnded, type StudyRun } from '../history.ts'
import type { StudySite } from '../site.ts'
import { RunFetcher } from './run-fetcher.ts'
import { readPiece } from './serve-run.ts'
import { signOwnSummary } from './site-summary.ts'
import {
  type FounderTransfer,
  maxFilePieceBytes,
  minFilePieceBytes,
  type SiteTransfer,
} from './transfer-messages.ts'

export class MemberTransfers {
  readonly fetcher: RunFetcher
  readonly #site: StudySite
  /** The founder's last answer. Undefined while it is away, or has another study. */
  #asked: FounderTransfer | undefined
  #pieceBytes = maxFilePieceBytes
  #unsignedRun: number | undefined

  constructor(site: StudySite) {
    this.#site = site
    this.fetcher = new RunFetcher(site, () =>
      this.#asked === undefined ? [] : [site.options.study.terms.founder],
    )
  }

  /** Whether either side waits for the other's next message. */
  get isBusy(): boolean {
    const wanted = this.#asked?.wantsSummary
    return this.isMovingFile || (wanted !== undefined && wanted !== this.#unsignedRun)
  }

  get isMovingFile(): boolean {
    return this.#asked !== undefined && (this.#asked.request ?? this.#ownRequest) !== undefined
  }

  get #ownRequest(): SiteTransfer['request'] {
    return this.fetcher.requests.requestTo(this.#site.options.study.terms.founder)
  }

  async nextPoll(): Promise<SiteTransfer> {
    const { book, options } = this.#site
    const { request, wantsSummary = 0 } = this.#asked ?? {}
    const pieceBytes = this.#pieceBytes
    // A poll has room for a piece or for a summary.
    const run = request === undefined && book.has(wantsSummary) ? book.get(wantsSummary) : undefined
    return {
      pieceBytes,
      isPublishing: options.isPublishing ?? false,
      request: this.#ownRequest,
      piece: request && (await readPiece(this.#site, request, { pieceBytes, isCurrent: () => false })),
      summary: run && hasEnded(run.state) ? await this.#signSummary(run) : undefined,
    }
  }

  /** An unreadable file must not fail the poll. The founder asks again until it gets the summary. */
  async #signSummary(run: StudyRun): Promise<SiteTransfer['summary']> {
    const { options } = this.#site
    try {
      return await signOwnSummary(options, run)
    } catch (error) {
      if (this.#unsignedRun !== run.number)
        options.log.warn(`the summary of run ${run.number} cannot be signed yet: ${reasonOf(error)}`)
      this.#unsignedRun = run.number
      return undefined
    }
  }

  async receive(answer: FounderTransfer | undefined): Promise<void> {
    if (this.isMovingFile) this.#pieceBytes = Math.min(maxFilePieceBytes, Math.round(1.25 * this.#pieceBytes))
    this.#asked = answer
    this.fetcher.requests.receive(this.#site.options.study.terms.founder, answer?.piece)
    // The download then asks for its next piece.
    if (answer?.piece !== undefined) await setImmediate()
  }

  /** A connection to the founder lasts only seconds, so a slow link needs smaller pieces. */
  noteFailure(): void {
    if (this.isMovingFile) this.#pieceBytes = Math.max(minFilePieceBytes, Math.floor(this.#pieceBytes / 4))
    this.#asked = undefined
  }
}
