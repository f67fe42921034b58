/** The founder's part in a vote: it collects the signed votes, names the first run of a change, and passes both on. */
import type { PeerId } from '../../messaging/mesh.ts'
import { maxOpenVotes } from '../../peer/limits/membership.ts'
import { hasEnded, type StudyRun } from '../history.ts'
import type { StudySite } from '../site.ts'
import { type Study, siteName } from '../study-file.ts'
import { changedStudy } from './changed-study.ts'
import { describeSiteChange } from './describe-change.ts'
import type { SiteVote } from './site-change.ts'
import { decidedChanges, listIdOf, studyVersions } from './site-lists.ts'
import { openVoteOf, withVote } from './tallies.ts'
import { digestOfTallies, maxChangesInAnswer, type VoteAnswer, type VotePoll } from './vote-messages.ts'
import { isValidTally, missingVotes } from './vote-rules.ts'

/** Records the vote of a site, or that it has none. */
export function takeSiteVote({ votes, options }: StudySite, peer: PeerId, given: SiteVote | undefined): void {
  const { study, log } = options
  const known = openVoteOf(votes.open, peer)
  if (given?.signature === known?.signature) return
  const isValid =
    given && isValidTally(study, { change: given.change, signatures: [[peer, given.signature]] })
  const vote = isValid ? given : undefined
  if (vote === undefined && known === undefined) return
  votes.open = withVote(votes.open, peer, vote)
  const deed = vote ? `votes to ${describeSiteChange(study, vote.change)}` : 'has withdrawn its vote'
  log.info(`${siteName(study, peer)} ${deed}`)
}

/**
 * Applies a change that has enough votes, and returns whether there was one. No run may start meanwhile, so only the
 * supervisor's own loop calls this, and never the answer to a poll.
 */
export async function decideSiteChange(site: StudySite): Promise<boolean> {
  const { votes, book, options } = site
  const { study, identity } = options
  await votes.read(options)
  takeSiteVote(site, identity.peer, votes.own)
  const passed = votes.open.find((tally) => missingVotes(study, tally) === 0)
  if (passed === undefined) return false
  const firstRun = Math.max(firstUnstartedRun(book.runs), study.changed?.firstRun ?? 1)
  const next = changedStudy(study, { ...passed, firstRun })
  // No site may learn a change that the founder could forget.
  if (!(await votes.writeDecided(options, next))) return false
  site.changeSites(next)
  return true
}

/** A run that only waits for its sites gets the new ones, because it may be waiting for a site that has left. */
function firstUnstartedRun(runs: readonly StudyRun[]): number {
  const current = runs.find(({ state }) => !hasEnded(state))
  if (current === undefined) return (runs.at(-1)?.number ?? 0) + 1
  return current.state === 'running' ? current.number + 1 : current.number
}

/** Returns the study as far as a site may know it. For a former site, it ends with the change that removed the site. */
export function studyKnownTo(study: Study, peer: PeerId): Study {
  return studyVersions(study).find(({ changed }) => changed?.change.out.includes(peer)) ?? study
}

/** A new site learns all earlier runs, and a former one no later run. */
export function mayKnowRun(study: Study, peer: PeerId, { number }: Pick<StudyRun, 'number'>): boolean {
  return study.sites.includes(peer) || number < (studyKnownTo(study, peer).changed?.firstRun ?? 0)
}

export function answerVotePoll({ votes, options }: StudySite, peer: PeerId, poll: VotePoll): VoteAnswer {
  const study = studyKnownTo(options.study, peer)
  const open = study.sites.includes(peer) ? votes.open.slice(0, maxOpenVotes) : []
  return {
    list: listIdOf(study),
    changes: decidedChanges(study).slice(poll.changes, poll.changes + maxChangesInAnswer),
    ...(digestOfTallies(open) !== poll.seen && { open }),
  }
}
