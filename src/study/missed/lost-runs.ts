/**
 * A founder that was restored from a backup learns its later runs from the sites. It believes more than f of them, and
 * never starts a run on their word. The results then arrive like those of any missed run.
 */
import { rename } from 'node:fs/promises'
import { isPresent } from '../../daemon/state/damage/unreadable-file.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { cancelledCause, finishersOf, readStudyRuns, type StudyRun, type StudyRunState } from '../history.ts'
import type { LostRun } from '../messages.ts'
import type { RunEnd } from '../run-book.ts'
import { swarmOfRun } from '../run-settings.ts'
import type { StudySite } from '../site.ts'
import { lockStudy, runPaths } from '../study-directory.ts'
import { maxStudyRuns } from '../terms.ts'
import { digestOfRequest, isSameRequest } from './request-digest.ts'

/** It has only the request's digest, so that a lying site takes little memory. */
interface Claim {
  readonly digest: string
  readonly state: StudyRunState
}

interface ConfirmedRun extends Pick<StudyRun, 'number' | 'request'> {
  readonly end: RunEnd
}

export class LostRuns {
  readonly #site: StudySite
  readonly #claims = new Map<number, Map<PeerId, Claim>>()
  readonly #confirmed = new Map<number, ConfirmedRun>()

  constructor(site: StudySite) {
    this.#site = site
  }

  noteClaim(peer: PeerId, { number, request, state }: LostRun): void {
    const { study } = this.#site.options
    if (!study.sites.includes(peer)) return
    const digest = digestOfRequest(request)
    const claims = this.#claims.get(number) ?? new Map<PeerId, Claim>()
    this.#claims.set(number, claims.set(peer, { digest, state }))
    const agreeing = [...claims.values()].filter((claim) => claim.digest === digest)
    if (agreeing.length <= study.settings.f) return
    this.#claims.delete(number)
    this.#confirmed.set(number, { number, request, end: endOfLostRun(agreeing) })
  }

  /**
   * Takes the confirmed runs into the history, and returns whether there were any. Call it only between two runs.
   *
   * The founder's own figures, outputs and local tensors of these runs stay lost.
   *
   * @throws STUDY_DAMAGED, and the errors of the file system
   */
  async adopt(): Promise<boolean> {
    if (this.#confirmed.size === 0) return false
    const { book, options } = this.#site
    // `study add` must not hand out a number meanwhile. If it holds the lock, the next call tries again.
    using lock = await lockStudy(options.data, 'queueLock').catch(() => undefined)
    if (lock === undefined) return false
    for (const run of await readStudyRuns(options.data, book.runs.at(-1)?.number)) book.put(run)
    const lost = [...this.#confirmed.values()].filter((run) => this.#mayAdopt(run))
    this.#confirmed.clear()
    const displaced = this.#findDisplaced(lost)
    for (const { number, request, end } of lost) {
      const { folder } = runPaths(options.data, number)
      if (isPresent(folder)) await rename(folder, `${folder}-displaced-${Date.now()}`)
      book.put({ number, request, state: 'queued', sites: {} })
      book.end(number, end)
    }
    this.#queueAgain(displaced)
    await this.#site.save()
    return lost.length > 0
  }

  #mayAdopt(run: ConfirmedRun): boolean {
    const { book, options } = this.#site
    const own = book.has(run.number) ? book.get(run.number) : undefined
    if (own !== undefined && (own.hasRoster || isSameRequest(own.request, run.request))) return false
    try {
      swarmOfRun(options.study, run)
      return true
    } catch (error) {
      if (isCodedError(error)) return false
      throw error
    }
  }

  /** Returns the founder's runs that have the number of a lost one, and those that start from their models. */
  #findDisplaced(lost: readonly ConfirmedRun[]): StudyRun[] {
    const { book, options } = this.#site
    const numbers = new Set(lost.map(({ number }) => number).filter((number) => book.has(number)))
    for (const run of book.runs) {
      const hasBegun = run.hasRoster || finishersOf(run).length > 0
      if (!hasBegun && numbers.has(run.request.from ?? 0)) numbers.add(run.number)
    }
    const isCancelled = ({ number, state }: StudyRun) =>
      state === 'cancelled' || isPresent(runPaths(options.data, number).cancel)
    return book.runs
      .filter(({ number }) => numbers.has(number))
      .map((run) => (isCancelled(run) ? { ...run, state: 'cancelled' } : run))
  }

  /** A cancelled run moves too, because a later one may name it in `from`. */
  #queueAgain(displaced: readonly StudyRun[]): void {
    const { book, options } = this.#site
    const moved = new Map<number | undefined, number>()
    for (const run of displaced) {
      const number = (book.runs.at(-1)?.number ?? 0) + 1
      const fate = number > maxStudyRuns ? 'is dropped, because no number is left' : `is now run ${number}`
      const cause = `the founder had lost earlier runs, so the run that it queued as ${run.number} ${fate}`
      options.log.warn(cause)
      book.end(run.number, { state: 'cancelled', cause })
      if (number > maxStudyRuns) continue
      moved.set(run.number, number)
      const from = moved.get(run.request.from)
      book.put({ number, request: { ...run.request, ...(from && { from }) }, state: 'queued', sites: {} })
      if (run.state === 'cancelled') book.end(number, { state: 'cancelled', cause: cancelledCause })
    }
  }
}

/** Any end but `missed` also ends the run at the sites that still wait for the founder. */
function endOfLostRun(claims: readonly Claim[]): RunEnd {
  const cause = 'the founder had lost this run, as after a restored backup, and learned of it from the sites'
  const allAre = (...states: StudyRunState[]) => claims.every(({ state }) => states.includes(state))
  if (allAre('finished')) return { state: 'missed', cause }
  if (allAre('refused')) return { state: 'refused', cause }
  return { state: allAre('queued', 'cancelled') ? 'cancelled' : 'failed', cause }
}
