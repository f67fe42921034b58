/** Takes this site through one run, from acceptance to the end. After a restart it continues where the history stands. */

import { startOfWatch } from '../daemon/project/find-changes.ts'
import { requireGuarantee } from '../daemon/start/check-settings.ts'
import { isPresent } from '../daemon/state/damage/unreadable-file.ts'
import { copyIdentity } from '../daemon/state/key.ts'
import { readRunState } from '../daemon/state/run-state.ts'
import { isInUse, makeStateDirectory, readMembership } from '../daemon/state/state-directory.ts'
import type { PeerId } from '../messaging/mesh.ts'
import { swarmIdOf } from '../peer/membership/swarm-document.ts'
import { resultReporter } from '../results/dashboard/progress-line.ts'
import type { SwarmSettings } from '../settings/swarm-file/swarm-schema.ts'
import { reasonOf } from '../util/coded-error.ts'
import { formatDuration } from '../util/format.ts'
import { advanceWarning } from '../util/signal.ts'
import { acceptRun } from './acceptance.ts'
import { bytesBelow, checkDiskLimit, isDiskFull, requireStudyRoom } from './disk.ts'
import { changedForEvaluation, readSiteRemarks } from './fidelity/site-remarks.ts'
import { copyFrozenCode, frozenFolder, manifestPath } from './frozen-code.ts'
import { findNewInputs, hasEnded, type StudyRun } from './history.ts'
import { sitesOfRun } from './membership/site-lists.ts'
import { inheritWaitVotes, prepareContinuation } from './missed/continuation.ts'
import { writePastRuns } from './missed/kept-out.ts'
import type { RunEnd } from './run-book.ts'
import { endOfError, endOfExit, endOfScriptFailure, isFounderRestart, isWorthRestart } from './run-ends.ts'
import type { RunLaunch, RunProcess } from './run-process.ts'
import { settingsOfRun } from './run-settings.ts'
import { checkSharedFiles } from './shared-files.ts'
import type { StudySite } from './site.ts'
import { runPaths } from './study-directory.ts'
import { siteName, siteNames } from './study-file.ts'

/** What differs between the founder and the other sites. */
export interface RunRole {
  /** Returns how to start the run's process, or else a sentence on what this site is waiting for. */
  prepare(run: StudyRun, settings: SwarmSettings): Promise<Omit<RunLaunch, 'paths'> | string>
  /** Returns the end that the operator or other sites have brought about. @param awaited those that the process waits for */
  findEnd(run: StudyRun, settings: SwarmSettings, awaited: readonly PeerId[]): Promise<RunEnd | undefined>
}

export const hourMs = 3_600_000

/** How often a crashed process is started again. */
const maxRestarts = 2

/** Measuring a run's folder reads all its entries, so it happens only in one of this many ticks. */
const ticksPerDiskCheck = 20

/**
 * How long a site goes on after the others have finished without it. It may still hold all that it needs.
 *
 * Afterwards it fetches the result, so it needs no help, whatever the run's log advises.
 */
const lateTicks = 120

/** Resolves when the run has ended at this site. Rejects only if the supervisor is stopped. */
export async function attendRun(site: StudySite, number: number, role: RunRole): Promise<void> {
  const { study, identity, signal } = site.options
  try {
    if (site.book.get(number).state === 'queued') await accept(site, number)
    site.book.end(number, await new AttendedRun(site, number, role).toEnd())
  } catch (error) {
    signal.throwIfAborted()
    const state = site.book.get(number).hasRoster ? 'failed' : 'refused'
    site.book.end(number, endOfError(siteName(study, identity.peer), state, error))
  }
  await site.save()
}

async function accept({ book, options }: StudySite, number: number): Promise<void> {
  const { data, study, identity, code, maxDiskBytes, outsideProof } = options
  requireGuarantee(acceptRun(study, book.get(number), { runs: book.runs, now: Date.now() }), outsideProof)
  await requireStudyRoom(data, await bytesBelow(frozenFolder(data, code)), maxDiskBytes)
  book.report(number, identity.peer, { state: 'waiting', code })
}

class AttendedRun {
  readonly #site: StudySite
  readonly #number: number
  readonly #role: RunRole
  readonly #paths: RunLaunch['paths']
  readonly #name: string
  readonly #resultLine = resultReporter()
  #process: RunProcess | undefined
  /** When this supervisor first started the run's process, and with which code. */
  #firstStart: { readonly atMs: number; readonly code: string } | undefined
  #restarts = 0
  #hasTakenAllSteps = false
  #awaited: readonly PeerId[] = []
  #ticksSinceOthersFinished = 0

  constructor(site: StudySite, number: number, role: RunRole) {
    const { data, study, identity } = site.options
    this.#site = site
    this.#number = number
    this.#role = role
    this.#paths = runPaths(data, number)
    this.#name = siteName(study, identity.peer)
  }

  get #run(): StudyRun {
    return this.#site.book.get(this.#number)
  }

  /** A vote can change them until the founder has started the run. */
  get #settings(): SwarmSettings {
    return settingsOfRun(this.#site.options.study, this.#run)
  }

  get #ageMs(): number {
    const { startedAt } = this.#run
    return startedAt === undefined ? 0 : Date.now() - startedAt
  }

  async toEnd(): Promise<RunEnd> {
    try {
      // The process of a killed supervisor stops by itself, but may first save its model.
      while (isInUse(this.#paths.state) && !this.#isOverdue())
        await this.#site.wait(
          `run ${this.#number} waits until an earlier process has left ${this.#paths.state}`,
        )
      return (await this.#readStoredEnd()) ?? (await this.#supervise())
    } finally {
      this.#site.awaitsRoom = false
      await this.#process?.stop(this.#site.options.signal.reason === advanceWarning)
      await this.#noteRoster()
      await this.#noteRemarks()
      await this.#warnOfSharedFiles()
    }
  }

  async #supervise(): Promise<RunEnd> {
    const { data, maxDiskBytes } = this.#site.options
    const otherBytes = (await bytesBelow(data)) - (await bytesBelow(this.#paths.folder))
    for (let tick = 1; ; tick++) {
      await this.#noteRoster()
      const end =
        (await this.#checkExit()) ?? this.#checkScript() ?? (await this.#checkOthers()) ?? this.#checkTime()
      if (end !== undefined) return end
      if (tick % ticksPerDiskCheck === 0)
        checkDiskLimit(otherBytes + (await bytesBelow(this.#paths.folder)), maxDiskBytes)
      const doing = await (this.#process === undefined ? this.#start() : this.#observe(this.#process))
      await this.#site.wait(`run ${this.#number} ${doing}`)
    }
  }

  /** A supervisor may have been killed between the end of its process and the record of that. */
  async #readStoredEnd(): Promise<RunEnd | undefined> {
    const { kind, lastStart } = await readRunState(this.#paths.state)
    this.#hasTakenAllSteps = kind === 'finished'
    const hasSucceeded = !(lastStart instanceof Error) && lastStart?.ended === 'finished'
    return hasSucceeded && isPresent(this.#paths.report) ? { state: 'finished' } : undefined
  }

  async #noteRoster(): Promise<void> {
    const membership = this.#run.hasRoster ? undefined : await readMembership(this.#paths.state)
    if (membership !== undefined)
      this.#site.book.update(this.#number, { hasRoster: true, swarmId: swarmIdOf(membership.document) })
  }

  /** Other sites hear them along with the run's end. */
  async #noteRemarks(): Promise<void> {
    const { study, identity, log } = this.#site.options
    const changed = changedForEvaluation(this.#run, this.#site.book.runs)
    // A report that a full disk has cut short must not turn a finished run into a failed one.
    const remarks = await readSiteRemarks(study, this.#paths.report, changed).catch((error: unknown) => {
      log.warn(
        `run ${this.#number} cannot be checked for unread settings and unfrozen code at this site: ${reasonOf(error)}`,
      )
      return {}
    })
    const own = this.#run.sites[identity.peer]
    if (own !== undefined) this.#site.book.report(this.#number, identity.peer, { ...own, ...remarks })
  }

  /** The names stay at this site. */
  async #warnOfSharedFiles(): Promise<void> {
    if (this.#firstStart === undefined) return
    const { data, dataset, log } = this.#site.options
    const { atMs, code } = this.#firstStart
    const warnings = await checkSharedFiles({ data, code, dataset }, atMs).catch((error: unknown) => [
      `Its shared files cannot be checked for changes: ${reasonOf(error)}`,
    ])
    for (const warning of warnings) log.warn(`run ${this.#number}: ${warning}`)
  }

  async #checkExit(): Promise<RunEnd | undefined> {
    const exit = this.#process?.exit()
    if (exit === undefined) return undefined
    this.#process = undefined
    if (isFounderRestart(exit) && !this.#run.hasRoster) return undefined
    // A full disk would use up all restarts within seconds, although the run can go on once there is room.
    if (isWorthRestart(exit) && (await isDiskFull(this.#paths.folder))) return undefined
    const end = endOfExit(this.#name, exit)
    // Sites may have trained by now, which the word "refused" would deny.
    if (end.state === 'refused' && this.#run.hasRoster) return { ...end, state: 'failed' }
    if (!isWorthRestart(exit) || this.#restarts === maxRestarts) return end
    this.#restarts++
    this.#site.options.log.warn(`run ${this.#number} starts again: ${end.localCause}`)
    return undefined
  }

  #checkScript(): RunEnd | undefined {
    const failure = this.#hasTakenAllSteps ? undefined : this.#process?.lastScriptFailure()
    return failure && endOfScriptFailure(this.#name, failure, this.#ageMs)
  }

  async #checkOthers(): Promise<RunEnd | undefined> {
    // Polls change the run at any time, and both checks must judge the same reports.
    const run = this.#run
    const end = await this.#role.findEnd(run, this.#settings, this.#awaited)
    // A site that has the final model completes its results, whatever has become of the others.
    if (this.#hasTakenAllSteps) return end?.state === 'cancelled' ? end : undefined
    return end ?? this.#checkMissed(run)
  }

  #checkMissed(run: StudyRun): RunEnd | undefined {
    const { study, identity } = this.#site.options
    const others = sitesOfRun(study, run)
      .filter((peer) => peer !== identity.peer)
      .map((peer) => run.sites[peer]?.state)
    // Up to f sites may lie.
    if (others.filter((state) => state === 'finished').length <= this.#settings.f) return undefined
    const isHopeless =
      this.#process === undefined && others.every((state) => state === undefined || hasEnded(state))
    if (!isHopeless && ++this.#ticksSinceOthersFinished < lateTicks) return undefined
    return {
      state: 'missed',
      cause: `${this.#name}: the other sites finished the run while this one was away`,
    }
  }

  #isOverdue(): boolean {
    return this.#ageMs > this.#site.options.study.terms.hoursPerRun * hourMs
  }

  #checkTime(): RunEnd | undefined {
    if (!this.#isOverdue()) return undefined
    const { study } = this.#site.options
    const awaited = this.#awaited.length > 0 ? `, while it waited for ${siteNames(study, this.#awaited)}` : ''
    const cause = `${this.#name}: the run was stopped after ${study.terms.hoursPerRun} hours (study.hoursPerRun)${awaited}`
    return { state: 'failed', cause }
  }

  async #start(): Promise<string> {
    const { options } = this.#site
    const { data, identity, startProcess, signal } = options
    this.#site.awaitsRoom = await isDiskFull(data)
    if (this.#site.awaitsRoom) return `waits for disk space, because the disk of ${data} is full`
    const launch = await this.#role.prepare(this.#run, this.#settings)
    if (typeof launch === 'string') return launch

    const paths = this.#paths
    const { code = options.code } = this.#run.sites[identity.peer] ?? {}
    if (!isPresent(paths.work)) await copyFrozenCode(data, code, paths.work)
    await makeStateDirectory(paths.state)
    await copyIdentity(data, paths.state)
    if (!this.#run.hasRoster) await this.#continueEarlierRun()
    await writePastRuns(this.#site, paths.state)
    this.#noteStart(code)
    // A run that is not on disk would escape the limits after a restart.
    if (!(await this.#site.save())) return 'waits until the history can be written'

    signal.throwIfAborted()
    const isLeftOut = this.#run.request.leftOut === identity.peer
    const own = ['--sign-script', manifestPath(data, code), ...(isLeftOut ? ['--evaluate-only'] : [])]
    this.#firstStart ??= { atMs: startOfWatch(), code }
    this.#process = startProcess({ ...launch, paths, options: [...launch.options, ...own] })
    return 'is running'
  }

  async #continueEarlierRun(): Promise<void> {
    const { book, options } = this.#site
    await inheritWaitVotes(this.#site, this.#run)
    const localTensors = await prepareContinuation(this.#site, this.#run)
    const own = this.#run.sites[options.identity.peer]
    if (own && localTensors) book.report(this.#number, options.identity.peer, { ...own, localTensors })
  }

  #noteStart(code: string): void {
    const { book, options } = this.#site
    const { identity, inputs } = options
    const { sites, hasRoster, startedAt = Date.now() } = this.#run
    const own = sites[identity.peer]
    const newInputs = [...new Set([...(own?.newInputs ?? []), ...findNewInputs(book.runs, inputs)])]
    book.report(this.#number, identity.peer, {
      ...own,
      state: 'running',
      code,
      ...(newInputs.length > 0 && { newInputs }),
      // If all sites restart together, none sees another return, and the record has no gap.
      ...(hasRoster && !this.#hasTakenAllSteps && { hasResumed: true }),
    })
    book.update(this.#number, { startedAt, inputs })
  }

  async #observe(process: RunProcess): Promise<string> {
    const status = await process.status()
    if (status === undefined) return this.#hasTakenAllSteps ? 'is ending' : 'is running'
    const { phase, doing, waitingFor, stalled, startsInMs, evaluation } = status
    const { study, identity, log } = this.#site.options
    const result = this.#resultLine(evaluation, this.#settings.training.steps)
    if (result !== undefined) log.info(`run ${this.#number}, round ${result}`)
    this.#hasTakenAllSteps ||= phase === 'done'
    this.#awaited = waitingFor.filter((peer) => peer !== identity.peer)
    if ((phase === 'admission' || stalled) && this.#awaited.length > 0) {
      const waits = `waits for ${siteNames(study, this.#awaited)}`
      if (startsInMs === undefined) return waits
      // Each new note is logged, so this one names the whole wait, and not the time that is left.
      const limit = formatDuration(this.#settings.membership.waitForAbsentMs ?? startsInMs)
      return `${waits}, and starts anyway within ${limit} (membership.waitForAbsentMs)`
    }
    return phase === 'done' ? `is ending: ${doing}` : 'is running'
  }
}
