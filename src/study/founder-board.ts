/** The founder's side of the polls: it records what sites report, and tells each what has changed. */
import { randomUUID } from 'node:crypto'
import type { PeerId } from '../messaging/mesh.ts'
import { answerVotePoll, mayKnowRun, takeSiteVote } from './membership/founder-votes.ts'
import { sitesEver, sitesOfRun } from './membership/site-lists.ts'
import {
  type AnnouncedRun,
  decodePoll,
  maxRunsInAnswer,
  type StudyAnswer,
  type StudyCursor,
} from './messages.ts'
import { FounderTransfers } from './missed/founder-transfers.ts'
import { LostRuns } from './missed/lost-runs.ts'
import { digestOfRequest } from './missed/request-digest.ts'
import type { StudySite } from './site.ts'
import { siteName } from './study-file.ts'

/** An answer ends with the run that exceeds this length, so that it crosses a slow link within one connection. */
const answerLength = 32_000

const otherStudy = (description: string): string =>
  JSON.stringify({ is: 'other study', description } satisfies StudyAnswer)

export class FounderBoard {
  readonly #site: StudySite
  readonly #process = randomUUID()
  /** Each site's own word on what keeps it from all runs. */
  readonly obstacles = new Map<PeerId, string | undefined>()
  readonly transfers: FounderTransfers
  readonly lostRuns: LostRuns

  constructor(site: StudySite) {
    this.#site = site
    this.transfers = new FounderTransfers(site)
    this.lostRuns = new LostRuns(site)
  }

  /** @param open the run whose process has received the poll */
  async answer(text: string, caller: PeerId, open?: number): Promise<string | undefined> {
    const poll = await decodePoll(text, caller, sitesEver(this.#site.options.study).slice(1))
    if (poll === undefined) return undefined
    const { book, isPaused, options } = this.#site
    const { study, log } = options
    const { site, obstacle } = poll
    if (!this.obstacles.has(site)) log.info(`${siteName(study, site)} has reached the founder`)
    if (obstacle !== undefined && obstacle !== this.obstacles.get(site))
      log.warn('a site cannot take part', { peer: siteName(study, site), reason: obstacle })
    this.obstacles.set(site, obstacle)
    if (poll.study !== study.id) return otherStudy(study.description)

    for (const { number, digest, ...state } of poll.reports) {
      if (!book.has(number) || !sitesOfRun(study, { number }).includes(site)) continue
      if (digest === digestOfRequest(book.get(number).request)) book.report(number, site, state)
    }
    for (const run of poll.lost) this.lostRuns.noteClaim(site, run)
    takeSiteVote(this.#site, site, poll.votes.vote)
    const transfer = await this.transfers.answer(site, poll.transfer)
    return JSON.stringify({
      is: 'runs',
      ...this.#changesAfter(poll.cursor, site),
      open,
      isPaused,
      votes: answerVotePoll(this.#site, site, poll.votes),
      transfer,
    } satisfies StudyAnswer)
  }

  #changesAfter(given: StudyCursor | undefined, site: PeerId) {
    const { book, options } = this.#site
    const cursor = { process: this.#process, revision: given?.process === this.#process ? given.revision : 0 }
    const runs: AnnouncedRun[] = []
    let length = 0
    const changes = book
      .changesAfter(cursor.revision)
      .filter(({ run }) => mayKnowRun(options.study, site, run))
    for (const { run, revision } of changes.slice(0, maxRunsInAnswer)) {
      const announced = { number: run.number, request: run.request, sites: run.sites }
      runs.push(announced)
      cursor.revision = revision
      length += JSON.stringify(announced).length
      if (length > answerLength) break
    }
    return { cursor, runs }
  }
}
