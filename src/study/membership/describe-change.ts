/** Puts changes of a study's sites into words and commands. */

import type { PeerId } from '../../messaging/mesh.ts'
import type { RunFlag } from '../../results/dashboard/study/results.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { type Study, siteName, siteNames } from '../study-file.ts'
import type { DecidedChange, SiteChange } from './site-change.ts'
import { decidedChanges } from './site-lists.ts'

/** Returns the command with which another operator casts the same vote. */
export function voteCommand(study: Study, { out, in: added }: SiteChange): string {
  const action = out.length === 0 ? 'add' : added.length === 0 ? 'remove' : 'replace'
  return medoidCommand(
    ...['study', 'members', action],
    ...out.map((peer) => siteName(study, peer)),
    ...added.map(({ peer }) => peer),
    ...added.flatMap(({ name }) => (name === undefined ? [] : ['--name', name])),
    ...added.flatMap(({ size }) => (size === undefined ? [] : ['--size', `${size}`])),
  )
}

export function describeSiteChange(study: Study, { out, in: added }: SiteChange): string {
  const joining = added.map(({ peer, name }) => name ?? peer).join(', ')
  if (out.length === 0) return `add ${joining}`
  return added.length === 0
    ? `remove ${siteNames(study, out)}`
    : `replace ${siteNames(study, out)} by ${joining}`
}

/** @param study the study after that change */
export function describeDecision(study: Study, { change, firstRun }: DecidedChange): string {
  const { n, f } = study.settings
  return `the members have voted to ${describeSiteChange(study, change)}. From run ${firstRun} on, ${f} of ${n} members may attack`
}

export function describeWaitForVote(self: PeerId): string {
  const command = (...action: string[]) =>
    medoidCommand('study', 'members', ...action, self, '--name', 'NAME')
  return `waiting until the members vote this site in. Their operators run: ${command('add')}, or, if it has the data of the site OLD: ${command('replace', 'OLD')}`
}

/** Marks the first run after a change. From there on, runs differ in more than their settings. */
export function newSiteFlags(study: Study, run: { readonly number: number }): RunFlag[] {
  const changes = decidedChanges(study).filter(({ firstRun }) => firstRun === run.number)
  if (changes.length === 0) return []
  const decisions = changes.map(({ change }) => describeSiteChange(study, change)).join(', and to ')
  return [{ kind: 'new sites', text: `before it, the members voted to ${decisions}.` }]
}
