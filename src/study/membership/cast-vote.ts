/** An operator's vote. It is a signed file, so this works whether or not the supervisor is running. */

import { rm } from 'node:fs/promises'
import { daemonError } from '../../daemon/errors.ts'
import { requireGuarantee } from '../../daemon/start/check-settings.ts'
import { readKey } from '../../daemon/state/key.ts'
import { writingDirectory } from '../../daemon/state/state-directory.ts'
import { resolveUncheckedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { studyError } from '../errors.ts'
import type { StudyHistory } from '../history.ts'
import { studyPaths } from '../study-directory.ts'
import { type Study, siteName } from '../study-file.ts'
import { changedStudy } from './changed-study.ts'
import { describeSiteChange } from './describe-change.ts'
import { type SiteChange, signSiteVote, siteChangeText, type Tally } from './site-change.ts'
import { hasPassed, listIdOf } from './site-lists.ts'
import { withVote } from './tallies.ts'
import { readOpenVotes, readOwnVote, writeOwnVote } from './vote-files.ts'
import { findSiteChangeProblem } from './vote-rules.ts'

type Voter = Pick<StudyHistory, 'study' | 'self'>

export const badSiteChange = (reason: string): Error => studyError({ code: 'STUDY_BAD_CHANGE', reason })

/**
 * Signs and stores this site's vote, and returns the study as it would be after the change.
 *
 * A site has one open vote, which may name several sites.
 *
 * @throws STUDY_*, DAEMON_WEAKER_ROSTER, AGREEMENT_*
 */
export async function castSiteVote(
  data: string,
  { study, self }: Voter,
  change: SiteChange,
  outsideProof: boolean,
): Promise<Study> {
  if (!study.sites.includes(self)) throw badSiteChange('only members vote, and this site is none')
  const { founder } = study.terms
  if (change.out.includes(founder))
    throw studyError({ code: 'STUDY_FOUNDER_STAYS', founder: siteName(study, founder) })
  const problem = findSiteChangeProblem(study, change)
  if (problem !== undefined) throw badSiteChange(problem)
  const next = changedStudy(study, { change, signatures: [], firstRun: 1 })
  requireGuarantee(resolveUncheckedSwarm(next.settings), outsideProof)
  if (!outsideProof) refuseLowerF(study, next)
  const open = (await readOwnVote(data))?.change
  if (open?.after === change.after && siteChangeText(open) !== siteChangeText(change))
    throw badSiteChange(
      `this site's vote to ${describeSiteChange(study, open)} is still open. Wait until it has passed, or run medoid study members withdraw`,
    )
  const identity = await readKey(data)
  if (identity?.peer !== self) throw studyError({ code: 'STUDY_NOT_LISTED', data })
  await writingDirectory(data, () => writeOwnVote(data, signSiteVote(identity, change)))
  return next
}

function refuseLowerF(before: Study, after: Study): void {
  const { n, f } = after.settings
  if (f < before.settings.f)
    throw daemonError({ code: 'DAEMON_WEAKER_ROSTER', n, f, before: before.settings.f })
  const [inFolds = 0, inEarlierFolds = 0] = [after, before].map(({ terms }) => terms.leaveOneOut?.f)
  if (inFolds < inEarlierFolds)
    throw daemonError({ code: 'DAEMON_WEAKER_ROSTER', n, f: inFolds, before: inEarlierFolds, isFold: true })
}

/** Returns the change that this site had voted for; undefined if its vote was damaged. @throws STUDY_BAD_CHANGE */
export async function withdrawSiteVote(
  data: string,
  { study }: Voter,
  about?: (change: SiteChange) => boolean,
): Promise<SiteChange | undefined> {
  const vote = await readOwnVote(data).catch(() => 'damaged' as const)
  const change = vote === 'damaged' ? undefined : vote?.change
  if (vote === undefined) throw badSiteChange('this site has no vote to withdraw')
  if (change !== undefined && hasPassed(study, change))
    throw badSiteChange(
      `the vote to ${describeSiteChange(study, change)} has passed, so only another vote undoes it`,
    )
  if (change !== undefined && about?.(change) === false)
    throw badSiteChange(`this site's only vote is to ${describeSiteChange(study, change)}`)
  await writingDirectory(data, () => rm(studyPaths(data).vote, { force: true }))
  return change
}

/** Returns the open votes that this site knows. Its own is the stored one, which the founder may not have yet. */
export async function readTallies(data: string, { study, self }: Voter): Promise<Tally[]> {
  const own = await readOwnVote(data)
  return withVote(
    await readOpenVotes(data, study),
    self,
    own?.change.after === listIdOf(study) ? own : undefined,
  )
}
