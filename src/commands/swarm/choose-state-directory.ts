/** Chooses the state directory of a peer that is started without `--data`. */
import { existsSync } from 'node:fs'
import { basename } from 'node:path'
import type { SwarmOrigin } from '../../daemon/membership/find-swarm.ts'
import {
  keyPath,
  readMembership,
  reserveDirectory,
  type StoredMembership,
} from '../../daemon/state/state-directory.ts'
import type { ResolvedSwarm } from '../../daemon/swarm/resolve-swarm.ts'
import { withReadingOf } from '../../daemon/swarm/signed-reading.ts'
import { decodeSwarmDescription, formatSwarmDescription } from '../../daemon/swarm/swarm-file.ts'
import type { SwarmSettings } from '../../daemon/swarm/swarm-schema.ts'
import { arrayPattern, findFiles, picturePattern } from '../../data/parts/find-files.ts'
import { tablePattern } from '../../data/tables/table-formats.ts'
import { swarmIdOf } from '../../peer/membership/swarm-document.ts'
import { valueAt } from '../../util/settings-table.ts'
import { founderDirectory, joinerDirectory } from '../shared/choices.ts'
import { commandError } from '../shared/errors.ts'

/**
 * Picks a state directory and reserves it, so that peers which start together get different ones. A founder tries
 * `founder`, `founder-2` and so on; a joiner tries `peer-1`, `peer-2` and so on. Skips directories that are in use or
 * belong to another swarm. A peer that resumes a run always gets `founder`, without a reservation.
 *
 * @param belongs decides whether a directory belongs to the swarm. By default, its settings must be those of `origin`
 */
export async function chooseStateDirectory(
  origin: SwarmOrigin,
  belongs?: (membership: StoredMembership) => boolean,
): Promise<string> {
  if (origin.kind === 'resume') return founderDirectory
  for (let k = 1; ; k++) {
    const data = origin.kind === 'join' ? `${joinerDirectory}-${k}` : founderDirectoryAt(k)
    const membership = await readMembership(data)
    const fits = membership === undefined || (belongs?.(membership) ?? isOfSwarm(membership, origin))
    if (fits && (await reserveDirectory(data))) return data
  }
}

const founderDirectoryAt = (k: number) => `${founderDirectory}${k === 1 ? '' : `-${k}`}`

/** Returns the runs in the directories among which a founder chooses. */
export async function readFoundedRuns(): Promise<StoredMembership[]> {
  const runs: StoredMembership[] = []
  for (let k = 1; existsSync(founderDirectoryAt(k)); k++) {
    const membership = await readMembership(founderDirectoryAt(k))
    if (membership !== undefined) runs.push(membership)
  }
  return runs
}

function isOfSwarm(
  { document, signed }: StoredMembership,
  origin: Exclude<SwarmOrigin, { kind: 'resume' }>,
): boolean {
  if (origin.kind === 'found') return isDescribedBy(document.description, origin.swarm)
  if (origin.swarmId !== undefined) return swarmIdOf(document) === origin.swarmId
  return signed.roster.members.some(({ peer }) => origin.address.endsWith(`/p2p/${peer}`))
}

/** Whether a swarm's signed `description` matches the settings of the given swarm file. */
function isDescribedBy(description: string, swarm: ResolvedSwarm): boolean {
  const signed = decodeSwarmDescription(description)
  const { settings, modelKind } = withReadingOf(signed, swarm)
  if (modelKind !== 'file') return description === formatSwarmDescription(settings)
  // If the model is a file, the founder adds facts about the model and its data to the settings before it signs them.
  const data = Object.assign({ reading: settings.data.reading }, valueAt(signed, ['data']))
  const facts = { data, modelFile: valueAt(signed, ['modelFile']) }
  const names = { model: basename(`${settings.model}`), weights: basename(settings.weights) }
  return description === formatSwarmDescription({ ...settings, ...names, ...facts } as SwarmSettings)
}

/**
 * Throws if a new state directory contains training data. The user has probably confused `--data` with `--dataset`, and
 * the private key would end up among the data files.
 *
 * @throws COMMAND_BAD_OPTION
 */
export async function rejectDatasetAsStateDirectory(data: string): Promise<void> {
  if (existsSync(keyPath(data))) return
  for (const pattern of [picturePattern, tablePattern, arrayPattern]) {
    const found = await findFiles(data, pattern).catch(() => undefined)
    if (found === undefined || found.train.length === 0) continue
    const allowed = "a directory for this peer's key and model. Name your samples with --dataset"
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--data', value: data, allowed })
  }
}
