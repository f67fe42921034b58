/** What the supervisors of the founder and of the other sites share: the history, the status, and their files. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Identity } from '../peer/identity.ts'
import { reasonOf } from '../util/coded-error.ts'
import type { Log } from '../util/log.ts'
import { makeDirectory } from '../util/write-file.ts'
import type { SiteInputs, StudyRun } from './history.ts'
import { describeDecision } from './membership/describe-change.ts'
import { sitesOfRun } from './membership/site-lists.ts'
import { VoteBox } from './membership/vote-box.ts'
import { RunBook } from './run-book.ts'
import type { StartRunProcess } from './run-process.ts'
import { runPaths, studyPaths, writeStudyJson } from './study-directory.ts'
import type { Study } from './study-file.ts'

export interface SiteOptions {
  /** The absolute path of the study's directory. */
  readonly data: string
  readonly study: Study
  readonly identity: Identity
  /** The digest of the frozen code for new runs. */
  readonly code: string
  readonly inputs: SiteInputs
  /** The path of `--dataset`. */
  readonly dataset?: string | undefined
  readonly maxDiskBytes: number
  readonly outsideProof: boolean
  /** Whether the operator has passed `--publish-metrics`. */
  readonly isPublishing?: boolean | undefined
  readonly startProcess: StartRunProcess
  /** The interval at which the supervisor looks at its queue and its run. */
  readonly tickMs: number
  readonly log: Log
  readonly signal: AbortSignal
}

export class StudySite {
  readonly book: RunBook
  readonly votes: VoteBox
  isPaused = false
  /** Whether the current run waits for room on a full disk. */
  awaitsRoom = false
  #options: SiteOptions
  #note = ''
  #savedStatus = ''
  #savedRevision: number
  #isSaved = true

  constructor(options: SiteOptions, stored: readonly StudyRun[]) {
    this.#options = options
    this.votes = new VoteBox(options.study)
    this.book = new RunBook(options.identity.peer, options.log)
    for (const run of stored) this.book.put(run)
    this.#savedRevision = this.book.revision
    this.#forgetFormerSites()
  }

  /** A vote replaces `study`, so read this again after every wait. */
  get options(): SiteOptions {
    return this.#options
  }

  /** @param study the present study after one more verified change */
  changeSites(study: Study): void {
    this.#options = { ...this.#options, study }
    this.votes.open = []
    this.votes.own = undefined
    this.#forgetFormerSites()
    if (study.changed) this.options.log.info(describeDecision(study, study.changed))
  }

  /** A site may have accepted a run that it no longer belongs to. */
  #forgetFormerSites(): void {
    const { study, identity } = this.options
    if (study.changed === undefined) return
    for (const run of this.book.runs) {
      const kept = [identity.peer, ...sitesOfRun(study, run)]
      const sites = Object.entries(run.sites).filter(([peer]) => kept.includes(peer))
      this.book.update(run.number, { sites: Object.fromEntries(sites) })
    }
  }

  /** Whether the last `save` has succeeded. */
  get isSaved(): boolean {
    return this.#isSaved
  }

  /** Shows what the supervisor is doing or waiting for, and then waits for one tick. */
  async wait(note: string): Promise<void> {
    const { log, tickMs, signal } = this.options
    if (note !== this.#note) log.info(note)
    this.#note = note
    await this.save()
    await sleep(tickMs, undefined, { signal }).catch(() => signal.throwIfAborted())
  }

  /** Writes all changes, and returns whether that has succeeded. The next call makes up for a failure. */
  async save(): Promise<boolean> {
    try {
      await this.#write()
      this.#isSaved = true
    } catch (error) {
      if (this.#isSaved) this.options.log.error(`the study's history cannot be written: ${reasonOf(error)}`)
      this.#isSaved = false
    }
    return this.#isSaved
  }

  async #write(): Promise<void> {
    const { data } = this.options
    // A run's record means nothing without its list of sites.
    await this.votes.write(this.options)
    for (const { run, revision } of this.book.changesAfter(this.#savedRevision)) {
      const { folder, record } = runPaths(data, run.number)
      await makeDirectory(folder, { mode: 0o700 })
      await writeStudyJson(record, run)
      this.#savedRevision = revision
    }
    const status = { note: this.#note, isPaused: this.isPaused }
    if (JSON.stringify(status) === this.#savedStatus) return
    await writeStudyJson(studyPaths(data).status, status)
    this.#savedStatus = JSON.stringify(status)
  }
}
