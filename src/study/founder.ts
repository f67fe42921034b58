/** The founder's supervisor. It offers one run after another, and starts each once enough sites have accepted it. */
import { writeFile } from 'node:fs/promises'
import { relative } from 'node:path'
import { stringify } from 'yaml'
import { isPresent } from '../daemon/state/damage/unreadable-file.ts'
import { modelPath } from '../daemon/state/state-directory.ts'
import type { PeerId } from '../messaging/mesh.ts'
import type { AnswerPoll } from '../peer/services/study-channel.ts'
import type { SwarmSettings } from '../settings/swarm-file/swarm-schema.ts'
import { writeFileAtomic } from '../util/write-file.ts'
import { attendRun, hourMs, type RunRole } from './attend-run.ts'
import { FounderBoard } from './founder-board.ts'
import { cancelledCause, finishersOf, hasEnded, readStudyRuns, type StudyRun } from './history.ts'
import { decideSiteChange } from './membership/founder-votes.ts'
import { sitesOfRun } from './membership/site-lists.ts'
import { mayStartWithout, sitesThatEnded } from './missed/attendance.ts'
import { hasFinalModel, noFinalModel } from './missed/continuation.ts'
import type { RunEnd } from './run-book.ts'
import type { StudySite } from './site.ts'
import { runPaths, studyPaths } from './study-directory.ts'
import { siteName } from './study-file.ts'

/** Answers polls on the founder's port, until the result is closed. @throws PEER_CANNOT_LISTEN */
export type ListenForPolls = (answer: AnswerPoll) => Promise<{ close(): Promise<void> }>

const cancelled: RunEnd = { state: 'cancelled', cause: cancelledCause }

export class StudyFounder implements RunRole {
  readonly #site: StudySite
  readonly #board: FounderBoard
  readonly #listen: ListenForPolls
  #listener: Awaited<ReturnType<ListenForPolls>> | undefined
  #offeredAt = 0
  #failuresInARow = 0

  constructor(site: StudySite, listen: ListenForPolls) {
    this.#site = site
    this.#board = new FounderBoard(site)
    this.#listen = listen
  }

  /** Runs until the site's signal aborts. */
  async supervise(): Promise<never> {
    const end = new AbortController()
    const fetching = this.#board.transfers.fetcher.fetchUntil(end.signal)
    try {
      for (;;) await this.#takeNextRun()
    } finally {
      end.abort()
      await fetching
      await this.#board.transfers.close()
      await this.#releasePort()
    }
  }

  async #takeNextRun(): Promise<void> {
    const site = this.#site
    await this.#readQueue()
    await this.#adoptLostRuns()
    await this.#checkPause()
    const run = site.book.runs.find(({ state }) => !hasEnded(state))
    // The process of a killed supervisor may still hold the port.
    if (run?.state !== 'running') await this.#takePort()
    if (site.isPaused)
      return site.wait('the queue is paused after failed runs; medoid study resume continues it')
    if (run === undefined) return site.wait('the queue is empty; medoid study add queues runs')
    if (!(await site.save())) return site.wait('waiting until the history can be written')

    this.#offeredAt = Date.now()
    await attendRun(site, run.number, this)
    const ended = site.book.get(run.number)
    const { state } = ended
    // A restored queue may hold runs that the sites have finished since.
    if (state === 'refused' && finishersOf(ended).length > 0) return
    if (state === 'failed' || state === 'refused') this.#failuresInARow++
    else if (state !== 'cancelled') this.#failuresInARow = 0
  }

  async #adoptLostRuns(): Promise<void> {
    if (!(await this.#board.lostRuns.adopt())) return
    this.#board.transfers.forgetSummaries()
    // The sites refuse a number that they have used, which says nothing about the run's settings.
    this.#failuresInARow = 0
  }

  /** Takes in what `study add`, `study cancel` and `study members` have written. */
  async #readQueue(): Promise<void> {
    const { book, options } = this.#site
    for (const run of await readStudyRuns(options.data, book.runs.at(-1)?.number)) book.put(run)
    for (const run of book.runs)
      if (run.state === 'queued' && this.#isCancelled(run)) book.end(run.number, cancelled)
    // A new site gets the whole time to join.
    if (await decideSiteChange(this.#site)) this.#offeredAt = Date.now()
  }

  #isCancelled({ number }: StudyRun): boolean {
    return isPresent(runPaths(this.#site.options.data, number).cancel)
  }

  async #checkPause(): Promise<void> {
    const { data, study } = this.#site.options
    const { paused } = studyPaths(data)
    const isDue = this.#failuresInARow >= study.terms.pauseAfter
    // On a full disk, the count keeps the queue paused until the file can be written.
    if (isDue) await writeFile(paused, '').catch(() => {})
    const isRecorded = isPresent(paused)
    if (isRecorded) this.#failuresInARow = 0
    this.#site.isPaused = isDue || isRecorded
  }

  async #takePort(): Promise<void> {
    this.#listener ??= await this.#listen((poll, caller) => this.#board.answer(poll, caller))
  }

  async #releasePort(): Promise<void> {
    await this.#listener?.close()
    this.#listener = undefined
  }

  async prepare(run: StudyRun, settings: SwarmSettings): ReturnType<RunRole['prepare']> {
    const wait = this.#awaitSource(run) ?? this.#awaitSites(run, settings)
    if (wait !== undefined) {
      await this.#takePort()
      return wait
    }
    const weights = this.#weightsOf(run)
    const { swarm } = runPaths(this.#site.options.data, run.number)
    await writeFileAtomic(
      swarm,
      stringify({ format: 'script-1', ...settings, weights }, { aliasDuplicateObjects: false }),
    )
    await this.#releasePort()
    return {
      options: ['--swarm', swarm],
      answerPoll: (poll, caller) => this.#board.answer(poll, caller, run.number),
    }
  }

  /** Returns what keeps the founder from starting with the final model of `from`. @throws STUDY_BAD_RUN */
  #awaitSource({ request: { from } }: StudyRun): string | undefined {
    if (from === undefined || hasFinalModel(this.#site, from)) return undefined
    const { transfers } = this.#board
    if (!transfers.mayFetch(this.#site.book.get(from))) throw noFinalModel(from)
    return transfers.fetcher.describeWait(from)
  }

  #weightsOf({ number, request: { from } }: StudyRun): string {
    if (from === undefined) return 'none'
    const { data } = this.#site.options
    return relative(runPaths(data, number).folder, modelPath(runPaths(data, from).state))
  }

  #awaitSites(run: StudyRun, settings: SwarmSettings): string | undefined {
    const absent = this.#absentFrom(run)
    const missing = [...absent, ...sitesThatEnded(run)]
    if (mayStartWithout(missing, run, settings)) return undefined
    if (absent.length > 0) return `waits for ${this.#describeAbsent(absent)}`
    // Sites may have ended since `findEnd` looked. Its next call ends a run that has not begun.
    return run.hasRoster ? undefined : 'cannot start'
  }

  #absentFrom(run: StudyRun): PeerId[] {
    return sitesOfRun(this.#site.options.study, run).filter((peer) => run.sites[peer] === undefined)
  }

  #describeAbsent(absent: readonly PeerId[]): string {
    const described = absent.map((peer) => {
      const name = siteName(this.#site.options.study, peer)
      const obstacle = this.#board.obstacles.get(peer)
      return obstacle === undefined ? name : `${name} (${obstacle})`
    })
    return described.join(', ')
  }

  async findEnd(
    run: StudyRun,
    settings: SwarmSettings,
    awaited: readonly PeerId[],
  ): Promise<RunEnd | undefined> {
    await this.#readQueue()
    if (this.#isCancelled(run)) return cancelled
    return this.#findLostSites(run, settings) ?? this.#findLateSites(run, awaited)
  }

  /** Once a run has begun, it can do without f sites. */
  #findLostSites(run: StudyRun, settings: SwarmSettings): RunEnd | undefined {
    const { number, sites, hasRoster, request } = run
    const lost = sitesThatEnded(run).filter((peer) => !hasRoster || sites[peer]?.state !== 'finished')
    const peer = lost.find((one) => one === request.leftOut) ?? lost[0]
    const isTolerated = hasRoster ? lost.length <= settings.f : mayStartWithout(lost, run, settings)
    if (peer === undefined || isTolerated) return undefined
    const { state, cause = `it has already used studyRun.number ${number}` } = sites[peer] ?? {}
    // A site must not blame another one.
    const prefix = `${siteName(this.#site.options.study, peer)}: `
    return {
      state: hasRoster || state === 'failed' ? 'failed' : 'refused',
      cause: cause.startsWith(prefix) ? cause : prefix + cause,
    }
  }

  #findLateSites(run: StudyRun, awaited: readonly PeerId[]): RunEnd | undefined {
    const { hoursToJoin, founder } = this.#site.options.study.terms
    if (run.hasRoster || Date.now() - this.#offeredAt <= hoursToJoin * hourMs) return undefined
    const limit = `within ${hoursToJoin} hours (study.hoursToJoin)`
    const { from } = run.request
    if (from !== undefined && !hasFinalModel(this.#site, from))
      return { state: 'failed', cause: `the founder did not get the final model of run ${from} ${limit}` }
    const late = [...new Set([...this.#absentFrom(run), ...awaited])]
    // If no other site is awaited, the founder's own script has not started in time.
    const names = this.#describeAbsent(late.length > 0 ? late : [founder])
    return { state: 'failed', cause: `${names} did not join ${limit}` }
  }
}
