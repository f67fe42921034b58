/** The files in which a site keeps the decided changes of the sites, the open votes, and its own vote. */

import * as z from 'zod'
import { maxMembers } from '../../peer/limits/membership.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { studyError } from '../errors.ts'
import { readStudyJson, studyPaths, writeStudyJson } from '../study-directory.ts'
import type { Study } from '../study-file.ts'
import {
  decidedChangeSchema,
  maxSiteChanges,
  type SiteVote,
  siteVoteSchema,
  type Tally,
  tallySchema,
} from './site-change.ts'
import { decidedChanges } from './site-lists.ts'
import { isValidTally, withDecidedChange } from './vote-rules.ts'

const changesSchema = z.array(decidedChangeSchema).max(maxSiteChanges)
const talliesSchema = z.array(tallySchema).max(maxMembers)

/** Returns the study of the file after all stored changes, and verifies their votes. @throws STUDY_DAMAGED */
export async function withStoredChanges(data: string, file: Study): Promise<Study> {
  const path = studyPaths(data).siteChanges
  const damaged = (reason: string, cause?: unknown) =>
    studyError({ code: 'STUDY_DAMAGED', path, reason, remedy: 'Copy it from another site' }, { cause })
  const stored = await readStudyJson(path, changesSchema).catch((cause) => {
    throw damaged('it is no readable list of changes', cause)
  })
  let study = file
  for (const [i, decided] of (stored ?? []).entries()) {
    const next = withDecidedChange(study, decided)
    if (next === undefined) throw damaged(`change ${i + 1} lacks the votes of this study's sites`)
    study = next
  }
  return study
}

export function writeSiteChanges(data: string, study: Study): Promise<void> {
  return writeStudyJson(studyPaths(data).siteChanges, decidedChanges(study))
}

/** A damaged file counts as empty, because every site repeats its vote in each poll. */
export async function readOpenVotes(data: string, study: Study): Promise<Tally[]> {
  const tallies = await readStudyJson(studyPaths(data).openVotes, talliesSchema).catch(() => undefined)
  return (tallies ?? []).filter((tally) => isValidTally(study, tally))
}

/** The vote may be for an earlier list of sites. @throws STUDY_DAMAGED */
export function readOwnVote(data: string): Promise<SiteVote | undefined> {
  const path = studyPaths(data).vote
  return readStudyJson(path, siteVoteSchema).catch((cause) => {
    const remedy = 'Run medoid study members withdraw, and vote again'
    throw studyError({ code: 'STUDY_DAMAGED', path, reason: 'it is no readable vote', remedy }, { cause })
  })
}

/** The vote is signed, so it needs no checksum. */
export function writeOwnVote(data: string, vote: SiteVote): Promise<void> {
  return writeFileAtomic(studyPaths(data).vote, `${JSON.stringify(vote, undefined, 2)}\n`)
}
