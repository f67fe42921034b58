/** Votes for tests: those of operators at mock sites, and signed ones that a dishonest founder might hold. */
import { type StudyMembersFlags, studyMembers } from '../../../../src/cli/study/members.ts'
import { readStudyHistory } from '../../../../src/study/history.ts'
import { changedStudy } from '../../../../src/study/membership/changed-study.ts'
import {
  type DecidedChange,
  type SiteChange,
  signSiteVote,
} from '../../../../src/study/membership/site-change.ts'
import { decidedChanges, listIdOf } from '../../../../src/study/membership/site-lists.ts'
import type { Study } from '../../../../src/study/study-file.ts'
import { allKeys, type MockSites, type Name } from '../mock-sites.ts'

export const idOf = (name: Name) => allKeys[name].peer

export const three: Name[] = ['Bern', 'Geneva', 'Lugano']

/** Runs `medoid study members` at a site, and returns its output. */
export async function membersAt(
  data: string,
  words: readonly string[] = [],
  flags: Partial<StudyMembersFlags> = {},
): Promise<string> {
  const lines: string[] = []
  const defaults = { data, name: [], size: [], outsideProof: false, json: false }
  await studyMembers(words, { ...defaults, ...flags }, (line) => lines.push(line))
  return lines.join('\n')
}

export async function voteAt(
  sites: MockSites,
  voters: readonly Name[],
  words: readonly string[],
  flags: Partial<StudyMembersFlags> = {},
): Promise<void> {
  for (const name of voters) await membersAt(sites.data(name), words, flags)
}

export async function changesAt(sites: MockSites, name: Name): Promise<DecidedChange[]> {
  return decidedChanges((await readStudyHistory(sites.data(name))).study)
}

/** Waits until these sites have stored this many changes. */
export async function learn(sites: MockSites, names: readonly Name[], count = 1): Promise<void> {
  for (const name of names) await sites.until(async () => (await changesAt(sites, name)).length === count)
}

export function changeOf(study: Study, out: readonly Name[], added: readonly Name[] = []): SiteChange {
  return { after: listIdOf(study), out: out.map(idOf), in: added.map((name) => ({ peer: idOf(name), name })) }
}

export function decidedBy(voters: readonly Name[], change: SiteChange, firstRun = 1): DecidedChange {
  const signatures = voters.map((name): [string, string] => [
    idOf(name),
    signSiteVote(allKeys[name], change).signature,
  ])
  return { change, signatures, firstRun }
}

/** Applies a change without any votes. */
export function studyAfter(
  study: Study,
  out: readonly Name[],
  added: readonly Name[] = [],
  firstRun = 1,
): Study {
  return changedStudy(study, decidedBy([], changeOf(study, out, added), firstRun))
}
