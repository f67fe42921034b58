/** A site's side of the polls: it reports its own states, and takes the founder's runs into its history. */
import { firstDifference } from './difference.ts'
import { finishersOf, hasEnded, type SiteState, type StudyRun, type StudyRunState } from './history.ts'
import { isSiteOfRun, nextVotePoll, takeVoteAnswer } from './membership/member-votes.ts'
import { sitesOfRun } from './membership/site-lists.ts'
import {
  type AnnouncedRun,
  decodeStudyAnswer,
  type LostRun,
  maxLostRunsInPoll,
  maxReportsInPoll,
  type StudyCursor,
  type StudyPoll,
} from './messages.ts'
import { digestOfRequest, isSameRequest } from './missed/request-digest.ts'
import type { FounderTransfer } from './missed/transfer-messages.ts'
import { asCause, type RunEnd } from './run-book.ts'
import { quoteValue } from './run-settings.ts'
import type { SiteOptions, StudySite } from './site.ts'
import { type Study, siteName } from './study-file.ts'

/** A poll's lost runs end with the one that exceeds this length, which leaves room for a piece of a file. */
const lostRunsLength = 16_000

export class FounderView {
  readonly #site: StudySite
  #cursor: StudyCursor | undefined
  /** This site's state in each of the founder's runs, as the founder knows it. */
  readonly #acknowledged = new Map<number, StudyRunState>()
  /** The founder's runs whose numbers stand for other requests at this site. */
  readonly #conflicts = new Map<number, AnnouncedRun>()
  /** The lost runs of which the founder's process has heard. */
  readonly #claimed = new Set<number>()
  /** Whether the founder's process has announced all its runs. Only then does this site know which ones it lacks. */
  #knowsAllRuns = false
  /** The run whose process listens at the founder's address. */
  open: number | undefined
  /** Set while the founder has another study file, or another list of sites. */
  disagreement: string | undefined
  /** Whether the founder's last answer had no news of a run. */
  isUpToDate = false
  /** The part of the last answer that carries finished runs. */
  transfer: FounderTransfer | undefined

  constructor(site: StudySite) {
    this.#site = site
  }

  nextPoll(): Omit<StudyPoll, 'transfer'> {
    const { book, isSaved, awaitsRoom, options } = this.#site
    const reports = [...this.#acknowledged].flatMap(([number, known]) => {
      if (!isSiteOfRun(options, { number })) return []
      const own = this.#stateToReport(number)
      if (own === undefined || own.state === known || hasEnded(known)) return []
      const { request } = this.#conflicts.get(number) ?? book.get(number)
      return { number, digest: digestOfRequest(request), ...own }
    })
    return {
      study: options.study.id,
      cursor: this.#cursor,
      // The newest runs come first, because the founder may be waiting for one of them.
      reports: reports.sort((a, b) => b.number - a.number).slice(0, maxReportsInPoll),
      lost: this.#nextLostRuns(),
      obstacle: isSaved && !awaitsRoom ? this.disagreement : 'it cannot write to its disk',
      votes: nextVotePoll(this.#site),
    }
  }

  /** Whether the founder may lack runs of which this site has not told it yet. */
  get isComparing(): boolean {
    if (this.disagreement !== undefined) return false
    return !this.#knowsAllRuns || this.#nextLostRuns().length > 0
  }

  /** Returns the end of this site's run if the founder has given its number to another request. */
  endByConflict({ number, hasRoster }: StudyRun): RunEnd | undefined {
    if (!this.#conflicts.has(number)) return undefined
    const cause = `the founder now has another run with the number ${number}`
    return { state: hasRoster ? 'failed' : 'refused', cause }
  }

  #stateToReport(number: number): SiteState | undefined {
    const { book, options } = this.#site
    if (!this.#conflicts.has(number)) return book.get(number).sites[options.identity.peer]
    // The refusal travels with the lost runs, which explain it.
    if (!this.#knowsAllRuns) return undefined
    return { state: 'refused', cause: `it has already used studyRun.number ${number} for another run` }
  }

  #nextLostRuns(): LostRun[] {
    if (!this.#knowsAllRuns) return []
    const lost: LostRun[] = []
    for (const run of this.#site.book.runs) {
      const { number, request } = run
      const isKnown = this.#acknowledged.has(number) && !this.#conflicts.has(number)
      if (isKnown || this.#claimed.has(number)) continue
      lost.push({ number, request, state: finishersOf(run).length > 0 ? 'finished' : run.state })
      if (lost.length === maxLostRunsInPoll || JSON.stringify(lost).length > lostRunsLength) break
    }
    return lost
  }

  /** Returns whether the answer was valid. @param lost the lost runs in the poll that it answers */
  receive(text: string, lost: readonly LostRun[] = []): boolean {
    const answer = decodeStudyAnswer(text)
    if (answer === undefined) return false
    this.transfer = answer.is === 'runs' ? answer.transfer : undefined
    if (answer.is === 'other study') {
      this.open = undefined
      this.disagreement = describeOtherStudy(this.#site.options, answer.description)
      return true
    }
    const list = takeVoteAnswer(this.#site, answer.votes)
    this.isUpToDate = list === 'same' && answer.runs.length === 0
    if (list !== 'same') {
      this.open = undefined
      this.disagreement = list === 'behind' ? undefined : asCause(list.refusal)
      return true
    }
    for (const { number } of lost) this.#claimed.add(number)
    if (answer.cursor.process !== this.#cursor?.process) this.#forgetFounder()
    this.#knowsAllRuns ||= this.isUpToDate
    this.#cursor = answer.cursor
    this.open = answer.open
    this.disagreement = undefined
    this.#site.isPaused = answer.isPaused
    for (const run of answer.runs) this.#merge(run)
    // This site's own run may have ended since.
    for (const run of [...this.#conflicts.values()]) this.#merge(run)
    return true
  }

  #forgetFounder(): void {
    this.#acknowledged.clear()
    this.#conflicts.clear()
    this.#claimed.clear()
    this.#knowsAllRuns = false
  }

  /** Only this site decides its own state, and it takes the others' states only for the same request. */
  #merge(announced: AnnouncedRun): void {
    const { number, sites } = announced
    const { book, options } = this.#site
    const { study, identity } = options
    this.#acknowledged.set(number, sites[identity.peer]?.state ?? 'queued')
    if (!this.#takeRequest(announced)) {
      if (!this.#conflicts.has(number))
        options.log.warn(`the founder has another run ${number} than this site, as after a restored backup`)
      this.#conflicts.set(number, announced)
      return
    }
    this.#conflicts.delete(number)
    for (const peer of sitesOfRun(study, { number })) {
      const state = sites[peer]
      if (state !== undefined && peer !== identity.peer) book.report(number, peer, state)
    }
    const run = book.get(number)
    const end = run.state === 'queued' ? endByFounder(study, run) : undefined
    if (end !== undefined) book.end(number, end)
  }

  /** Returns whether the history now has the announced request. A run that has taken place always keeps its number. */
  #takeRequest(announced: AnnouncedRun): boolean {
    const { book } = this.#site
    const { number, request } = announced
    const own = book.has(number) ? book.get(number) : undefined
    if (own !== undefined && isSameRequest(own.request, request)) return true
    const wasOffered = own !== undefined && Object.keys(own.sites).length > 0
    if (wasOffered) {
      const isVoid = hasEnded(own.state) && own.startedAt === undefined && finishersOf(own).length === 0
      if (!isVoid || finishersOf(announced).length === 0) return false
    }
    book.put({ number, request, state: 'queued', sites: {} })
    if (wasOffered) book.end(number, { state: 'missed', cause: 'this site knew another run by this number' })
    return true
  }
}

/** Returns what the end of a run at the founder means for this site. */
export function endByFounder({ terms }: Study, run: StudyRun): RunEnd | undefined {
  const { state, cause } = run.sites[terms.founder] ?? {}
  if (!hasEnded(state)) return undefined
  if (state === 'cancelled' || state === 'refused') return { state, cause }
  if (state === 'failed') return { state: run.state === 'queued' ? 'missed' : 'failed', cause }
  return run.hasRoster
    ? undefined
    : { state: 'missed', cause: 'the run ended before this site had joined it' }
}

/** The founder shows this sentence too, so it names the site. */
function describeOtherStudy({ study, identity }: SiteOptions, other: string): string {
  try {
    const difference = firstDifference(JSON.parse(study.description), JSON.parse(other))
    if (difference !== undefined) {
      const { path, ours, theirs } = difference
      return asCause(
        `the study files differ: ${path} is ${quoteValue(theirs)} at the founder, and ${quoteValue(ours)} at ${siteName(study, identity.peer)}`,
      )
    }
  } catch {
    // The founder's text is no JSON, or too deeply nested to compare.
  }
  return 'the study files differ'
}
