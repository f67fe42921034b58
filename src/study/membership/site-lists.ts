/** The sites are a property of each run, because the members can vote to change them between two runs. */
import type { PeerId } from '../../messaging/mesh.ts'
import { type Study, siteName } from '../study-file.ts'
import { type DecidedChange, type SiteChange, siteChangeText } from './site-change.ts'

interface Numbered {
  readonly number: number
}

/** Returns the study with the sites, n and f of this run. */
export function studyOfRun(study: Study, run: Numbered): Study {
  const { changed } = study
  return changed === undefined || run.number >= changed.firstRun ? study : studyOfRun(changed.before, run)
}

/** The founder comes first. */
export const sitesOfRun = (study: Study, run: Numbered): readonly PeerId[] => studyOfRun(study, run).sites

/** Returns the study of the file, and then the study after each change. */
export function studyVersions(study: Study): Study[] {
  return study.changed === undefined ? [study] : [...studyVersions(study.changed.before), study]
}

/** Returns the present and former sites, in the order in which they joined. */
export function sitesEver(study: Study): PeerId[] {
  return [...new Set(studyVersions(study).flatMap(({ sites }) => sites))]
}

/** Returns undefined for a site without a name. */
export function listedName(study: Study, peer: PeerId): string | undefined {
  const name = siteName(study, peer)
  return name === peer ? undefined : name
}

/** Returns the id of the present list of sites. A vote names it, and so counts for no other list or study. */
export const listIdOf = ({ changed, id }: Study): string => changed?.listId ?? id

/** In the order in which they passed. */
export function decidedChanges(study: Study): DecidedChange[] {
  return studyVersions(study).flatMap(({ changed }) =>
    changed ? { change: changed.change, signatures: changed.signatures, firstRun: changed.firstRun } : [],
  )
}

export function hasPassed(study: Study, change: SiteChange): boolean {
  return decidedChanges(study).some((decided) => siteChangeText(decided.change) === siteChangeText(change))
}
