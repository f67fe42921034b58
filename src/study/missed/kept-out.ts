/**
 * A founder could keep a site out of a run, and pass it off as absent. The site notices that if it was in contact all the
 * time. It says so in its statement of the next run, which reaches the other sites without the founder's help. The same
 * statements list the runs that their signers have finished, so a run that the founder has hidden also comes to light.
 */
import { pastRunsFile } from '../../daemon/run/past-runs.ts'
import { confirmedRounds, type Rounds } from '../../results/record/rounds.ts'
import { finishersOf, type StudyRun } from '../history.ts'
import { isSiteOfRun } from '../membership/member-votes.ts'
import type { StudySite } from '../site.ts'

export class ContactWatch {
  readonly #site: StudySite
  #answeredAt = 0
  /** The last run that had begun when this site came into contact. Undefined until it has all the founder's news. */
  #lastBegun: number | undefined

  constructor(site: StudySite) {
    this.#site = site
  }

  /** Call this after each answer. @param isUpToDate whether the answer had no news of a run */
  noteAnswer(isUpToDate: boolean, now = Date.now()): void {
    const { book, options } = this.#site
    const { settings, terms } = options.study
    // An honest founder holds a run open for the whole wait, so a site with shorter gaps cannot miss it.
    if (2 * (now - this.#answeredAt) >= (settings.membership.waitForAbsentMs ?? 0))
      this.#lastBegun = undefined
    this.#answeredAt = now
    if (!isUpToDate) return
    const hasBegun = (run: StudyRun) =>
      run.sites[terms.founder]?.state === 'running' || finishersOf(run).length > 0
    const { runs } = book
    this.#lastBegun ??= runs.findLast(hasBegun)?.number ?? 0
    for (const run of runs) {
      const isMissed = run.state === 'missed' && !run.hasRoster && finishersOf(run).length > 0
      if (run.number <= this.#lastBegun || !isMissed || run.wasKeptOut || !isSiteOfRun(options, run)) continue
      book.update(run.number, { wasKeptOut: true })
      options.log.warn(
        `this site did not get into run ${run.number}, although it was in contact with the founder. If its own log shows no cause, tell the other sites`,
      )
    }
  }
}

/** Gives the process of a run what it must sign about the earlier ones. */
export async function writePastRuns({ book, options }: StudySite, state: string): Promise<void> {
  if (options.study.settings.membership.waitForAbsentMs === undefined) return
  const numbersOf = (fits: (run: StudyRun) => boolean | undefined) =>
    confirmedRounds(
      book.runs.filter(fits).map(({ number }): Rounds => [[number, number]]),
      0,
    )
  await pastRunsFile(state).write({
    finished: numbersOf((run) => run.state === 'finished'),
    keptOut: numbersOf((run) => run.wasKeptOut),
  })
}
