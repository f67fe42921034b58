/** The supervisor of a site that is not the founder. It polls the founder, and checks each offered run itself. */

import { setTimeout as sleep } from 'node:timers/promises'
import { swarmIdOf } from '../peer/membership/swarm-document.ts'
import { describeDialFailure } from '../peer/network/local-network-permission.ts'
import { type FounderChannel, unlistedReason } from '../peer/services/study-channel.ts'
import { printable, reasonOf } from '../util/coded-error.ts'
import { acceptRun } from './acceptance.ts'
import { attendRun, type RunRole } from './attend-run.ts'
import { endByFounder, FounderView } from './founder-view.ts'
import { hasEnded, hasResult, type StudyRun } from './history.ts'
import { describeWaitForVote } from './membership/describe-change.ts'
import {
  awaitsVote,
  endByRemoval,
  isRemovedSite,
  isSiteOfRun,
  leaveStudy,
  refuseEarlierSites,
} from './membership/member-votes.ts'
import { sitesOfRun } from './membership/site-lists.ts'
import { encodePoll } from './messages.ts'
import { hasFinalModel, noFinalModel } from './missed/continuation.ts'
import { ContactWatch } from './missed/kept-out.ts'
import { MemberTransfers } from './missed/member-transfers.ts'
import type { RunEnd } from './run-book.ts'
import type { StudySite } from './site.ts'
import { siteNames } from './study-file.ts'

/** After a change, more are likely, so a site polls in each of this many ticks. */
const busyTicks = 20

/** Otherwise it polls in one of this many. */
const ticksPerIdlePoll = 10

/** Nobody answers while the founder's script starts. So only a longer silence is worth a note. */
const toleratedFailures = 30

export class StudyMember implements RunRole {
  readonly #site: StudySite
  readonly #channel: FounderChannel
  readonly #address: string
  readonly #view: FounderView
  readonly #transfers: MemberTransfers
  readonly #contact: ContactWatch
  /** It begins at the limit, so that a wrong address shows at once. */
  #failedPolls = toleratedFailures
  #silence: string | undefined

  constructor(site: StudySite, channel: FounderChannel, address: string) {
    this.#site = site
    this.#channel = channel
    this.#address = address
    this.#view = new FounderView(site)
    this.#transfers = new MemberTransfers(site)
    this.#contact = new ContactWatch(site)
  }

  /** Runs until the site's signal aborts. @throws STUDY_REMOVED */
  async supervise(): Promise<never> {
    // A run may have ended while this site was away.
    await this.#poll()
    const end = new AbortController()
    const polling = this.#pollUntil(end.signal)
    const fetching = this.#transfers.fetcher.fetchUntil(end.signal)
    try {
      for (;;) {
        const run = this.#nextRun()
        if (run === undefined && this.#mayLeave()) throw leaveStudy(this.#site)
        if (run === undefined) await this.#site.wait(this.#describeIdleness())
        else if (!(await this.#site.save())) await this.#site.wait('waiting until the history can be written')
        else await attendRun(this.#site, run.number, this)
      }
    } finally {
      end.abort()
      await Promise.all([polling, fetching])
    }
  }

  #nextRun(): StudyRun | undefined {
    const { book, options } = this.#site
    const open = book.runs.filter((run) => !hasEnded(run.state) && isSiteOfRun(options, run))
    const isOffered = ({ sites }: StudyRun) => sites[options.study.terms.founder] !== undefined
    return open.find(({ state }) => state !== 'queued') ?? open.find(isOffered)
  }

  /** A removed site first exchanges the ends and results of its last run with the founder, unless that is impossible. */
  #mayLeave(): boolean {
    if (!isRemovedSite(this.#site.options)) return false
    if ((this.#silence ?? this.#view.disagreement) !== undefined) return true
    const hasReported = this.#view.nextPoll().reports.length === 0 && !this.#transfers.isBusy
    return this.#view.isUpToDate && hasReported
  }

  #describeIdleness(): string {
    const { options } = this.#site
    if (awaitsVote(options) && this.#view.disagreement === undefined)
      return (
        describeWaitForVote(options.identity.peer) +
        (this.#silence === undefined ? '' : `. The founder does not answer at ${this.#address}`)
      )
    const idle = this.#site.isPaused
      ? "the founder's queue is paused after failed runs"
      : "waiting for the founder's next run"
    return this.#silence ?? this.#view.disagreement ?? idle
  }

  async #pollUntil(signal: AbortSignal): Promise<void> {
    const { book, options } = this.#site
    let revision = book.revision
    for (let quietTicks = 0; !signal.aborted; quietTicks++) {
      const isComparing = this.#failedPolls === 0 && !awaitsVote(this.#site.options) && this.#view.isComparing
      if (book.revision !== revision || this.#transfers.isBusy || isComparing) quietTicks = 0
      revision = book.revision
      if (quietTicks < busyTicks || quietTicks % ticksPerIdlePoll === 0) await this.#poll()
      await sleep(this.#transfers.isMovingFile ? 0 : options.tickMs, undefined, { signal }).catch(() => {})
    }
  }

  async #poll(): Promise<void> {
    try {
      await this.#site.votes.read(this.#site.options)
      const content = { ...this.#view.nextPoll(), transfer: await this.#transfers.nextPoll() }
      const poll = await encodePoll(this.#site.options.identity, this.#channel.caller, content)
      if (!this.#view.receive(await this.#channel.poll(poll), content.lost))
        throw new Error('its answer is invalid')
      await this.#transfers.receive(this.#view.transfer)
      if (this.#view.disagreement === undefined) this.#contact.noteAnswer(this.#view.isUpToDate)
      this.#endSilence()
    } catch (error) {
      this.#view.open = undefined
      this.#transfers.noteFailure()
      // Until the vote, a refusal is the only answer that a new site can get.
      if (awaitsVote(this.#site.options) && reasonOf(error) === unlistedReason) this.#endSilence()
      else if (++this.#failedPolls > toleratedFailures)
        this.#silence ??= `the founder does not answer at ${this.#address}: ${describeDialFailure(error)}`
    }
  }

  #endSilence(): void {
    this.#failedPolls = 0
    this.#silence = undefined
  }

  async prepare(run: StudyRun): ReturnType<RunRole['prepare']> {
    const joining = (swarmId: string) => ({ options: ['--join', this.#address, '--swarm-id', swarmId] })
    if (run.swarmId !== undefined) return joining(run.swarmId)
    const wait = this.#awaitSource(run)
    if (wait !== undefined) return wait
    if (this.#view.open !== run.number) return this.#describeWait(run)
    const document = await this.#channel.fetchDocument().catch((error) => printable(reasonOf(error)))
    if (typeof document === 'string') return `waits for the founder's signed settings: ${document}`
    // A poll may have brought a change of the sites meanwhile.
    const { book, options } = this.#site
    if (!isSiteOfRun(options, run)) return 'no longer includes this site'
    refuseEarlierSites(options.study, run)
    acceptRun(options.study, { ...run, document }, { runs: book.runs, now: Date.now() })
    // The id is a digest of the document, so the process can join only the run that was checked.
    return joining(swarmIdOf(document))
  }

  /** This site compares the run's first model with the final one of `from`, and so needs that. @throws STUDY_BAD_RUN */
  #awaitSource({ request: { from } }: StudyRun): string | undefined {
    const { book } = this.#site
    if (from === undefined || hasFinalModel(this.#site, from)) return undefined
    if (book.has(from) && hasResult(book.get(from))) throw noFinalModel(from)
    return this.#transfers.fetcher.describeWait(from)
  }

  #describeWait(run: StudyRun): string {
    const { study } = this.#site.options
    const obstacle = this.#silence ?? this.#view.disagreement
    if (obstacle !== undefined) return `waits, because ${obstacle}`
    const absent = sitesOfRun(study, run).filter((peer) => run.sites[peer] === undefined)
    return `waits for ${absent.length > 0 ? siteNames(study, absent) : "the founder's script"}`
  }

  async findEnd(run: StudyRun): Promise<RunEnd | undefined> {
    const { options } = this.#site
    if (!isSiteOfRun(options, run)) return endByRemoval
    return this.#view.endByConflict(run) ?? endByFounder(options.study, run)
  }
}
