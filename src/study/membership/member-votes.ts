/** The part of the other sites in a vote: each sends its vote, and verifies every change that the founder passes on. */

import { studyError } from '../errors.ts'
import type { StudyRun } from '../history.ts'
import type { RunEnd } from '../run-book.ts'
import { outsideStudy } from '../run-settings.ts'
import type { SiteOptions, StudySite } from '../site.ts'
import { type Study, siteName } from '../study-file.ts'
import { decidedChanges, listIdOf, sitesEver, sitesOfRun } from './site-lists.ts'
import { digestOfTallies, type VoteAnswer, type VotePoll } from './vote-messages.ts'
import { isValidTally, withDecidedChange } from './vote-rules.ts'

export function nextVotePoll({ votes, options }: StudySite): VotePoll {
  return { changes: decidedChanges(options.study).length, vote: votes.own, seen: digestOfTallies(votes.open) }
}

/** `behind`: the founder has more changes than fit into one answer. A `refusal` names the site, for the founder's log. */
export type ListComparison = 'same' | 'behind' | { readonly refusal: string }

export function takeVoteAnswer(site: StudySite, { list, changes, open }: VoteAnswer): ListComparison {
  const { identity, study: before } = site.options
  const name = siteName(before, identity.peer)
  for (const decided of changes) {
    const next = withDecidedChange(site.options.study, decided)
    if (next === undefined) return { refusal: `${name} refuses a change of the sites that lacks valid votes` }
    const begun = site.book.runs.findLast(({ state, hasRoster }) => hasRoster || state === 'running')
    if (begun !== undefined && begun.number >= decided.firstRun)
      return { refusal: `${name} refuses to change the sites of run ${begun.number}, which has started` }
    site.changeSites(next)
  }
  const { study } = site.options
  if (list !== listIdOf(study))
    return changes.length > 0
      ? 'behind'
      : {
          refusal: `the founder has an older or another list of sites than ${name}. It needs the site-changes.json of ${name}`,
        }
  if (open !== undefined) site.votes.open = open.filter((tally) => isValidTally(study, tally))
  return 'same'
}

export const awaitsVote = ({ study, identity }: SiteOptions): boolean =>
  !sitesEver(study).includes(identity.peer)

export const isRemovedSite = (options: SiteOptions): boolean =>
  !awaitsVote(options) && !options.study.sites.includes(options.identity.peer)

export const isSiteOfRun = ({ study, identity }: SiteOptions, run: Pick<StudyRun, 'number'>): boolean =>
  sitesOfRun(study, run).includes(identity.peer)

/** Of the runs before the latest change, a site joins only the one that was under way. @throws STUDY_OUTSIDE */
export function refuseEarlierSites({ changed }: Study, { number }: Pick<StudyRun, 'number'>): void {
  if (changed === undefined || number >= changed.firstRun - 1) return
  const allowed = `no further run with the sites from before run ${changed.firstRun}`
  throw outsideStudy('studyRun.number', number, allowed)
}

export const endByRemoval: RunEnd = { state: 'missed', cause: 'the members removed this site before the run' }

/** Ends the runs that a removed site will never get, and returns the error with which its supervisor ends. */
export function leaveStudy({ book, options }: StudySite): Error {
  const { data, study } = options
  for (const run of book.runs) if (!isSiteOfRun(options, run)) book.end(run.number, endByRemoval)
  return studyError({ code: 'STUDY_REMOVED', data, firstRun: study.changed?.firstRun ?? 1 })
}
