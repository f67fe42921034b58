/** Fetches the runs that other sites have finished without this one, in the background and one at a time. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { PeerId } from '../../messaging/mesh.ts'
import { printable, reasonOf } from '../../util/coded-error.ts'
import { finishersOf, hasEnded, type StudyRun } from '../history.ts'
import type { StudySite } from '../site.ts'
import { siteName } from '../study-file.ts'
import { type DownloadFile, fetchResult, fetchSummaries } from './fetch-run.ts'
import { PieceRequests } from './piece-requests.ts'
import { hasSummary, readSummaries } from './site-summary.ts'

/** The pause after an incomplete attempt doubles from the first number of ticks to the second. */
const [minPauseTicks, maxPauseTicks] = [4, 1200]

/** The others' summaries reach the founder some seconds after a run's end, so the first attempts may fail. */
const quietAttempts = 3

interface Progress {
  attempts: number
  dueAt: number
  problem?: string | undefined
}

export class RunFetcher {
  readonly requests = new PieceRequests()
  readonly #site: StudySite
  readonly #sourcesOf: (run: StudyRun) => readonly PeerId[]
  readonly #progress = new Map<number, Progress>()

  /** @param sourcesOf returns the sites that can be asked for a run now */
  constructor(site: StudySite, sourcesOf: (run: StudyRun) => readonly PeerId[]) {
    this.#site = site
    this.#sourcesOf = sourcesOf
  }

  /** Says that this site waits for the run's final model, and why the last attempt has failed. */
  describeWait(number: number): string {
    const problem = this.#progress.get(number)?.problem
    return `waits for the final model of run ${number}${problem === undefined ? '' : ` (${problem})`}`
  }

  /** Never rejects. */
  async fetchUntil(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const run = this.#nextRun()
      if (run !== undefined) await this.#attempt(run, signal)
      await sleep(this.#site.options.tickMs, undefined, { signal }).catch(() => {})
    }
  }

  /** A run from which another one waits to start comes first. */
  #nextRun(): StudyRun | undefined {
    const { runs } = this.#site.book
    const due = runs.filter((run) => this.#isDue(run))
    const awaited = runs.find(({ state }) => !hasEnded(state))?.request.from
    return due.find(({ number }) => number === awaited) ?? due[0]
  }

  #isDue(run: StudyRun): boolean {
    if (!hasEnded(run.state) || run.state === 'finished' || finishersOf(run).length === 0) return false
    const { dueAt = 0 } = this.#progress.get(run.number) ?? {}
    return Date.now() >= dueAt && !this.#isComplete(run) && this.#sourcesOf(run).length > 0
  }

  #isComplete(run: StudyRun): boolean {
    const included = run.fetched?.sites
    if (included === undefined) return false
    const self = this.#site.options.identity.peer
    return Object.entries(run.sites).every(
      ([peer, site]) => peer === self || !hasSummary(site) || included.includes(peer),
    )
  }

  async #attempt(run: StudyRun, signal: AbortSignal): Promise<void> {
    const { study, tickMs, log } = this.#site.options
    const progress = this.#progress.get(run.number) ?? { attempts: 0, dueAt: 0 }
    this.#progress.set(run.number, progress)
    const sources = this.#sourcesOf(run)
    const source = sources[progress.attempts++ % sources.length] as PeerId
    try {
      await this.#fetch(run, source, signal)
      progress.problem = undefined
    } catch (error) {
      if (signal.aborted) return
      const problem = printable(`from ${siteName(study, source)}: ${reasonOf(error)}`, 400)
      if (progress.attempts > quietAttempts && problem !== progress.problem)
        log.warn(`run ${run.number} cannot be fetched yet ${problem}`)
      if (progress.attempts > quietAttempts) progress.problem = problem
    }
    // Every source gets its turn before the pause grows.
    const pauseTicks = minPauseTicks * 2 ** Math.floor((progress.attempts - 1) / sources.length)
    progress.dueAt = Date.now() + Math.min(pauseTicks, maxPauseTicks) * tickMs
  }

  async #fetch(run: StudyRun, source: PeerId, signal: AbortSignal): Promise<void> {
    const site = this.#site
    const { data, study, log } = site.options
    const { number, fetched } = run
    const download: DownloadFile = (file, maxBytes, offset = 0) =>
      this.requests.download(source, { run: number, file, offset }, maxBytes, signal)
    // The founder collects the summaries of all runs anyway.
    if (source === study.terms.founder) await fetchSummaries(site, number, download)
    if (fetched?.sites.length === (await readSummaries(data, number)).size) return
    await fetchResult(site, number, download)
    if (fetched === undefined) log.info(`run ${number} was fetched from ${siteName(study, source)}`)
  }
}
