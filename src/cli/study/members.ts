/** `medoid study members`: lists the sites of a study, or casts a vote on them. */

import type { PeerId } from '../../messaging/mesh.ts'
import { readStudyHistory, type StudyHistory } from '../../study/history.ts'
import {
  badSiteChange,
  castSiteVote,
  readTallies,
  withdrawSiteVote,
} from '../../study/membership/cast-vote.ts'
import { siteNumber } from '../../study/membership/changed-study.ts'
import {
  describeSiteChange,
  describeWaitForVote,
  voteCommand,
} from '../../study/membership/describe-change.ts'
import type { SiteChange, Tally } from '../../study/membership/site-change.ts'
import {
  decidedChanges,
  hasPassed,
  listedName,
  listIdOf,
  sitesEver,
} from '../../study/membership/site-lists.ts'
import { openVoteOf } from '../../study/membership/tallies.ts'
import { readOpenVotes, readOwnVote } from '../../study/membership/vote-files.ts'
import { majorityOf, missingVotes, needsAllVotes, requiredVoters } from '../../study/membership/vote-rules.ts'
import { type Study, siteNames } from '../../study/study-file.ts'
import { alignColumns } from '../../util/format.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { describeNeededVotes } from '../shared/describe-votes.ts'
import { isAboutSite, type NewSiteFlags, parseSiteChange } from './parse-site-change.ts'

export interface StudyMembersFlags extends NewSiteFlags {
  readonly data: string
  readonly outsideProof: boolean
  readonly json: boolean
}

/**
 * @param words `add NEW...`, `remove OLD...`, `replace OLD NEW` or `withdraw [ID]`. Empty to list the sites
 * @throws STUDY_*, COMMAND_BAD_OPTION, DAEMON_WEAKER_ROSTER, AGREEMENT_*
 */
export async function studyMembers(
  words: readonly string[],
  flags: StudyMembersFlags,
  print: (line: string) => void,
): Promise<void> {
  const { data } = flags
  const history = await readStudyHistory(data)
  const [action] = words
  if (action !== 'add' && action !== 'replace' && flags.name.length + flags.size.length > 0)
    throw badSiteChange('--name and --size describe a new site, so they need add or replace')
  const lines =
    action === undefined
      ? await listSites(data, history)
      : action === 'withdraw' && words.length <= 2
        ? await withdraw(data, history, words[1])
        : await vote(history, parseSiteChange(history.study, words, flags), flags)
  if (action !== undefined && !history.isRunning)
    lines.push('note: this takes effect once medoid study up runs here again')
  if (flags.json) print(JSON.stringify(sitesAsJson(history, await readTallies(data, history))))
  else for (const line of lines) print(line)
}

async function vote(
  history: StudyHistory,
  change: SiteChange,
  { data, outsideProof }: StudyMembersFlags,
): Promise<string[]> {
  const { study, self } = history
  const next = await castSiteVote(data, history, change, outsideProof)
  const own = (await readTallies(data, history)).filter((tally) => openVoteOf([tally], self) !== undefined)
  return [
    `the change: ${describeSiteChange(study, change)}`,
    `after it, ${describeBound(next)}`,
    ...change.in.map(({ peer, name }) => `${name ?? peer} would be member ${siteNumber(next, peer)}`),
    ...own.flatMap((tally) => [
      describeNeededVotes(votersOf(tally).length + missingVotes(study, tally)),
      describeTally(study, tally),
    ]),
    ...(own.some((tally) => missingVotes(study, tally) > 0)
      ? [
          `the latest votes may not have arrived here yet; to count again: ${medoidCommand('study', 'members', '--data', data)}`,
        ]
      : []),
    `to take this vote back: ${medoidCommand('study', 'members', 'withdraw', '--data', data)}`,
  ]
}

async function withdraw(data: string, history: StudyHistory, word: string | undefined): Promise<string[]> {
  const about = (change: SiteChange) => word === undefined || isAboutSite(history.study, change, word)
  await withdrawSiteVote(data, history, about)
  return ['withdrawn; a member that has kept the signature can still use it']
}

async function listSites(data: string, history: StudyHistory): Promise<string[]> {
  const { study, self } = history
  const rows = study.sites.map((peer) => [
    `${siteNumber(study, peer)}`,
    peer,
    listedName(study, peer) ?? '',
    [peer === study.terms.founder && 'founder', peer === self && 'this site'].filter(Boolean).join(', '),
  ])
  const everyone = needsAllVotes(study) ? ', and those of all sites that stay' : ''
  return [
    ...alignColumns([['member', 'id', 'name', ''], ...rows]),
    `${describeBound(study)}; a change needs ${majorityOf(study)} votes${everyone}`,
    ...decidedChanges(study).map(
      ({ change, firstRun, signatures }) =>
        `decided from run ${firstRun} on: ${describeSiteChange(study, change)} (votes: ${siteNames(study, votersOf({ signatures }))})`,
    ),
    ...(await readTallies(data, history)).map((tally) => describeTally(study, tally)),
    ...(await notesOnOwnVote(data, history)),
    ...(sitesEver(study).includes(self) ? [] : [describeWaitForVote(self)]),
  ]
}

async function notesOnOwnVote(data: string, { study, self }: StudyHistory): Promise<string[]> {
  const own = await readOwnVote(data)
  if (own === undefined || hasPassed(study, own.change)) return []
  if (own.change.after !== listIdOf(study))
    return [
      `note: your vote to ${describeSiteChange(study, own.change)} has lapsed, because another change passed first`,
    ]
  if (openVoteOf(await readOpenVotes(data, study), self)?.signature === own.signature) return []
  return ['note: the founder has not confirmed your vote yet. medoid study up must run here and there']
}

const votersOf = ({ signatures }: Pick<Tally, 'signatures'>): PeerId[] => signatures.map(([peer]) => peer)

function describeBound({ settings: { n, f }, terms: { leaveOneOut } }: Study): string {
  return `${f} of ${n} members may attack${leaveOneOut ? `, and ${leaveOneOut.f} in a fold` : ''}`
}

function describeTally(study: Study, tally: Tally): string {
  const voters = votersOf(tally)
  const missing = missingVotes(study, tally)
  const count = `${voters.length} of ${voters.length + missing} members (${siteNames(study, voters)}) want to ${describeSiteChange(study, tally.change)}`
  if (missing === 0) return `${count}; it is decided once the founder has these votes`
  const required = requiredVoters(study, tally.change).filter((peer) => !voters.includes(peer))
  const where = required.length === missing ? siteNames(study, required) : `${missing} more`
  return `${count}; run at ${where}: ${voteCommand(study, tally.change)}`
}

function sitesAsJson({ study, self }: StudyHistory, tallies: readonly Tally[]) {
  const withVoters = (tally: Tally) => ({
    out: tally.change.out,
    in: tally.change.in,
    signers: votersOf(tally),
  })
  return {
    f: study.settings.f,
    members: study.sites.map((peer) => ({
      peer,
      name: listedName(study, peer),
      number: siteNumber(study, peer),
      self: peer === self,
    })),
    changes: decidedChanges(study).map((decided) => ({ ...withVoters(decided), firstRun: decided.firstRun })),
    proposals: tallies.map((tally) => ({
      ...withVoters(tally),
      needed: tally.signatures.length + missingVotes(study, tally),
    })),
  }
}
