/**
 * Decides which changes of a study's sites are possible, and which have passed. It trusts nothing that the founder sends.
 *
 * A site has one open vote, and the vote names the list that it changes. Any two majorities share an honest site. So two
 * changes of one list can both pass only with a vote that was withdrawn.
 */
import type { PeerId } from '../../messaging/mesh.ts'
import { maxMembers } from '../../peer/limits/membership.ts'
import { findLookAlike } from '../../peer/membership/names.ts'
import { isCodedError, reasonOf } from '../../util/coded-error.ts'
import { type Study, siteName } from '../study-file.ts'
import { changedStudy } from './changed-study.ts'
import { type DecidedChange, isVoteOf, maxSiteChanges, type SiteChange, type Tally } from './site-change.ts'
import { decidedChanges, listedName, listIdOf, sitesEver } from './site-lists.ts'

/** As in a single run: even without f attackers, the voters are a majority of the honest sites. */
export const majorityOf = ({ settings: { n, f } }: Study): number => Math.floor((n + f) / 2) + 1

/** The sites of a study of edition 2 have consented only to changes of the sites on which all that stay agree. */
export const needsAllVotes = ({ settings }: Study): boolean => settings.edition === 2

export function requiredVoters(study: Study, { out }: SiteChange): PeerId[] {
  return needsAllVotes(study) ? study.sites.filter((peer) => !out.includes(peer)) : []
}

/** Returns how many more votes the change needs. The signatures must be valid. */
export function missingVotes(study: Study, { change, signatures }: Tally): number {
  const voters = new Map(signatures)
  const required = requiredVoters(study, change).filter((peer) => !voters.has(peer))
  return Math.max(required.length, majorityOf(study) - voters.size)
}

/** Whether the change fits the study, and each signature is the only one of a present site. */
export function isValidTally(study: Study, { change, signatures }: Tally): boolean {
  return (
    new Map(signatures).size === signatures.length &&
    signatures.every(
      ([peer, signature]) => study.sites.includes(peer) && isVoteOf(peer, { change, signature }),
    ) &&
    findSiteChangeProblem(study, change) === undefined
  )
}

/** Returns the study after a change; undefined unless its sites have voted for that change. */
export function withDecidedChange(study: Study, decided: DecidedChange): Study | undefined {
  const isInOrder = decided.firstRun >= (study.changed?.firstRun ?? 1)
  const hasPassed = isInOrder && missingVotes(study, decided) === 0 && isValidTally(study, decided)
  return hasPassed ? changedStudy(study, decided) : undefined
}

/** Returns why a change does not fit the study, for an error message. */
export function findSiteChangeProblem(study: Study, change: SiteChange): string | undefined {
  const { out, in: added, after } = change
  if (after !== listIdOf(study)) return 'it is for another list of sites'
  if (decidedChanges(study).length >= maxSiteChanges) return `a study has at most ${maxSiteChanges} changes`
  const peers = [...out, ...added.map(({ peer }) => peer)]
  if (peers.length === 0) return 'it names no site'
  if (new Set(peers).size < peers.length) return 'it names a site twice'
  if (out.includes(study.terms.founder)) return 'the founder cannot leave'
  const stranger = out.find((peer) => !study.sites.includes(peer))
  if (stranger !== undefined) return `${siteName(study, stranger)} is not a member`
  if (study.sites.length + added.length - out.length > maxMembers)
    return `a study has at most ${maxMembers} sites`
  return findNewSiteProblem(study, change) ?? findSettingsProblem(study, change)
}

function findNewSiteProblem(study: Study, { in: added }: SiteChange): string | undefined {
  const known = sitesEver(study)
  // The tables know sites by their names, so those of former sites stay taken.
  const names = [...known.map((peer) => ({ peer, name: listedName(study, peer) })), ...added].flatMap(
    ({ peer, name }) => (name === undefined ? [] : [[peer, name] as const]),
  )
  for (const { peer, name, size } of added) {
    if (study.sites.includes(peer)) return `${siteName(study, peer)} is a member already`
    if (known.includes(peer)) return `${siteName(study, peer)} was removed, and needs a new key to return`
    const taken = name === undefined ? undefined : findLookAlike(names, peer, name)
    if (taken !== undefined) return `the name "${name}" looks like "${taken}", which another site has or had`
    if (size !== undefined && study.settings.membership.sizes === undefined)
      return 'it states a size, but the study file has no membership.sizes'
  }
  return undefined
}

function findSettingsProblem(study: Study, change: SiteChange): string | undefined {
  try {
    changedStudy(study, { change, signatures: [], firstRun: 1 })
    return undefined
  } catch (error) {
    if (!isCodedError(error)) throw error
    return `the study's settings would not fit its sites (${reasonOf(error)})`
  }
}
