/** Derives the study after a change of its sites. Every site does this itself, so all get the same n and f. */

import type { PeerId } from '../../messaging/mesh.ts'
import { resizeSwarm } from '../../settings/swarm-file/resize-swarm.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { resolveUncheckedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import type { Study } from '../study-file.ts'
import type { StudyTerms } from '../terms.ts'
import { type DecidedChange, listIdAfter, type SiteChange } from './site-change.ts'
import { studyVersions } from './site-lists.ts'

/** Checks no votes. @throws SWARM_* if the file's settings do not fit the new sites */
export function changedStudy(before: Study, decided: DecidedChange): Study {
  const [file = before] = studyVersions(before)
  const sites = sitesAfter(before.sites, decided.change)
  // The rule of a single run: f is the largest that the guarantee allows, and never above that of the file.
  const { f } = resizeSwarm(resolveUncheckedSwarm(file.settings), sites.length).settings
  const membership = membershipAfter(before.settings, sites, decided.change)
  const { settings } = resolveUncheckedSwarm({ ...file.settings, n: sites.length, f, membership })
  return {
    ...file,
    sites,
    settings,
    terms: termsWith(file, sites.length),
    changed: { ...decided, before, listId: listIdAfter(decided) },
  }
}

function sitesAfter(sites: readonly PeerId[], { out, in: added }: SiteChange): PeerId[] {
  const kept = sites.flatMap((peer) => (out.includes(peer) ? (added[out.indexOf(peer)]?.peer ?? []) : peer))
  return [...kept, ...added.slice(out.length).map(({ peer }) => peer)]
}

function membershipAfter(
  { membership }: SwarmSettings,
  sites: readonly PeerId[],
  change: SiteChange,
): SwarmSettings['membership'] {
  const { names: oldNames, sizes: oldSizes, roles, ...rest } = membership
  const ofSites = <Value>(old: Record<PeerId, Value> | undefined, added: [PeerId, Value | undefined][]) => {
    const values = new Map([...Object.entries(old ?? {}), ...added])
    const entries = sites.flatMap((peer) => {
      const value = values.get(peer)
      return value === undefined ? [] : [[peer, value] as const]
    })
    return old === undefined && entries.length === 0 ? undefined : Object.fromEntries(entries)
  }
  const names = ofSites(
    oldNames,
    change.in.map(({ peer, name }) => [peer, name]),
  )
  const sizes = ofSites(
    oldSizes,
    change.in.map(({ peer, size }) => [peer, size]),
  )
  const reserved = Object.entries(roles).map(([role, peers]) => [
    role,
    peers.filter((peer) => sites.includes(peer)),
  ])
  return {
    ...rest,
    peers: sites.slice(1),
    roles: Object.fromEntries(reserved),
    ...(names && { names }),
    ...(sizes && { sizes }),
  }
}

function termsWith(file: Study, n: number): StudyTerms {
  const { terms } = file
  if (terms.leaveOneOut === undefined) return terms
  // A single site has no folds, and `study add` says so.
  const f = n === 1 ? 0 : resizeSwarm(foldOf(file, terms.leaveOneOut.f), n).settings.f
  return { ...terms, leaveOneOut: { f } }
}

function foldOf({ settings, terms }: Study, f: number): ResolvedSwarm {
  const membership = { ...settings.membership, evaluators: [terms.founder] }
  return resolveUncheckedSwarm({ ...settings, f, membership })
}

/**
 * Returns the number by which scripts know a site. It never changes, and only a replacement gets it again.
 *
 * After a removal, a number may therefore exceed n.
 */
export function siteNumber(study: Study, peer: PeerId): number | undefined {
  const [file = study, ...later] = studyVersions(study)
  const numbers = new Map(file.sites.map((site, i) => [site, i + 1]))
  let highest = numbers.size
  for (const { out, in: added } of later.flatMap(({ changed }) => changed?.change ?? []))
    for (const [i, site] of added.entries()) numbers.set(site.peer, numbers.get(out[i] ?? '') ?? ++highest)
  return numbers.get(peer)
}
