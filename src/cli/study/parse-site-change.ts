/** Reads the change of the sites that the arguments of `medoid study members` describe. */

import type { PeerId } from '../../messaging/mesh.ts'
import { isPeerId } from '../../peer/identity.ts'
import { isName, nameRule } from '../../peer/membership/names.ts'
import { shortPeer } from '../../results/dashboard/member-view.ts'
import { badSiteChange } from '../../study/membership/cast-vote.ts'
import { maxSitesInChange, type NewSite, type SiteChange } from '../../study/membership/site-change.ts'
import { listedName, listIdOf, sitesEver } from '../../study/membership/site-lists.ts'
import type { Study } from '../../study/study-file.ts'
import { commandError } from '../../util/command-errors.ts'

/** Each list is empty, or has one value for each new site. */
export interface NewSiteFlags {
  readonly name: readonly string[]
  readonly size: readonly string[]
}

/** The order in which an operator names the sites does not count. @throws STUDY_BAD_CHANGE, COMMAND_BAD_OPTION */
export function parseSiteChange(study: Study, words: readonly string[], flags: NewSiteFlags): SiteChange {
  const [leaving, joining] = splitSites(words)
  if (Math.max(leaving.length, joining.length) > maxSitesInChange)
    throw badSiteChange(`one vote names at most ${maxSitesInChange} sites`)
  return {
    after: listIdOf(study),
    out: leaving.map((word) => findSite(study, word)).sort(),
    in: parseNewSites(joining, flags).sort((a, b) => (a.peer < b.peer ? -1 : 1)),
  }
}

function splitSites(words: readonly string[]): [leaving: string[], joining: string[]] {
  const [action, ...sites] = words
  if (action === 'add' && sites.length > 0) return [[], sites]
  if (action === 'remove' && sites.length > 0) return [sites, []]
  if (action === 'replace' && sites.length === 2) return [sites.slice(0, 1), sites.slice(1)]
  throw badSiteChange(`"${words.join(' ')}" is none of add NEW, remove OLD, replace OLD NEW and withdraw`)
}

function parseNewSites(peers: readonly string[], { name: names, size: sizes }: NewSiteFlags): NewSite[] {
  const refuse = (option: string, value: string, allowed: string) =>
    commandError({ code: 'COMMAND_BAD_OPTION', option, value, allowed })
  for (const [option, values] of Object.entries({ '--name': names, '--size': sizes }))
    if (values.length > 0 && values.length !== peers.length)
      throw refuse(option, values.join(', '), 'given once for each new site, in their order')
  return peers.map((peer, i) => {
    const [name, size] = [names[i]?.normalize('NFC'), sizes[i]]
    if (!isPeerId(peer))
      throw badSiteChange(`"${peer}" is not a peer id, which medoid key prints at the new site`)
    if (name !== undefined && !isName(name)) throw refuse('--name', name, nameRule)
    if (size !== undefined && !/^[1-9]\d{0,14}$/.test(size))
      throw refuse('--size', size, 'a whole number from 1')
    return { peer, ...(name !== undefined && { name }), ...(size !== undefined && { size: Number(size) }) }
  })
}

/** A site goes by its id, its name, or the last six characters that the tables show. */
function isCalled(word: string, peer: PeerId, name: string | undefined): boolean {
  return word === peer || word.normalize('NFC') === name || [word, `…${word}`].includes(shortPeer(peer))
}

function findSite(study: Study, word: string): PeerId {
  const [peer, other] = sitesEver(study).filter((site) => isCalled(word, site, listedName(study, site)))
  if (peer === undefined) throw badSiteChange(`"${word}" is neither the name nor the id of a member`)
  if (other !== undefined)
    throw badSiteChange(`"${word}" fits both ${peer} and ${other}, so give the whole id`)
  return peer
}

export function isAboutSite(study: Study, change: SiteChange, word: string): boolean {
  const leaving = change.out.map((peer) => ({ peer, name: listedName(study, peer) }))
  return [...leaving, ...change.in].some(({ peer, name }) => isCalled(word, peer, name))
}
