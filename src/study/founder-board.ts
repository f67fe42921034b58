/** The founder's side of the polls: it records what sites report, and tells each what has changed. */
import { randomUUID } from 'node:crypto'
import type { PeerId } from '../mesh/mesh.ts'
import {
  type AnnouncedRun,
  decodePoll,
  maxRunsInAnswer,
  type StudyAnswer,
  type StudyCursor,
} from './messages.ts'
import type { StudySite } from './site.ts'
import { siteName } from './study-file.ts'

/** An answer ends with the run that exceeds this length, so that it crosses a slow link within one connection. */
const answerLength = 32_000

export class FounderBoard {
  readonly #site: StudySite
  readonly #process = randomUUID()
  /** Each site's own word on what keeps it from all runs. */
  readonly obstacles = new Map<PeerId, string | undefined>()

  constructor(site: StudySite) {
    this.#site = site
  }

  /** @param open the run whose process has received the poll */
  async answer(text: string, caller: PeerId, open?: number): Promise<string | undefined> {
    const { book, isPaused, options } = this.#site
    const { study, log } = options
    const poll = await decodePoll(text, caller, study.sites.slice(1))
    if (poll === undefined) return undefined
    const { site, obstacle } = poll
    if (!this.obstacles.has(site)) log.info(`${siteName(study, site)} has reached the founder`)
    if (obstacle !== undefined && obstacle !== this.obstacles.get(site))
      log.warn('a site cannot take part', { peer: siteName(study, site), reason: obstacle })
    this.obstacles.set(site, obstacle)
    if (poll.study !== study.id)
      return JSON.stringify({ is: 'other study', description: study.description } satisfies StudyAnswer)

    for (const { number, ...state } of poll.reports) if (book.has(number)) book.report(number, site, state)
    return JSON.stringify({
      is: 'runs',
      ...this.#changesAfter(poll.cursor),
      open,
      isPaused,
    } satisfies StudyAnswer)
  }

  #changesAfter(given: StudyCursor | undefined) {
    const cursor = { process: this.#process, revision: given?.process === this.#process ? given.revision : 0 }
    const runs: AnnouncedRun[] = []
    let length = 0
    for (const { run, revision } of this.#site.book.changesAfter(cursor.revision).slice(0, maxRunsInAnswer)) {
      const announced = { number: run.number, request: run.request, sites: run.sites }
      runs.push(announced)
      cursor.revision = revision
      length += JSON.stringify(announced).length
      if (length > answerLength) break
    }
    return { cursor, runs }
  }
}
