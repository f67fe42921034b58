/**
 * Lets a stored run win. Its signed description is never rewritten, because the swarm's id is the digest of that text.
 * So the swarm file with which a run began must still describe it, although a new swarm would be signed differently.
 */
import { editionOf } from '../edition.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'

/** Releases up to 0.13.0 signed this key in the section `data` of some handwritten files. It has no meaning. */
const upgradeKey = "format in this medoid, which is older than the founder's. Upgrade medoid and join again"

/** Returns the description as `formatSwarmDescription` writes it. The text may come from another machine. */
export function withoutUpgradeNotice(description: string): string {
  return description.replace(`${JSON.stringify(upgradeKey)}:true,`, '')
}

/** Returns `swarm` with the edition of a stored run. @param signed that run's settings, checked or not */
export function withEditionOf(signed: unknown, swarm: ResolvedSwarm): ResolvedSwarm {
  const { edition: _, ...others } = swarm.settings
  const edition = editionOf(signed)
  return { ...swarm, settings: edition === 1 ? others : { edition, ...others } }
}
