/** Chooses the state directory of a peer that is started without `--data`. */

import { existsSync, readdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { daemonError } from '../../daemon/errors.ts'
import type { SwarmOrigin } from '../../daemon/membership/find-swarm.ts'
import { arrayPattern, findFiles, picturePattern } from '../../data/parts/find-files.ts'
import { tablePattern } from '../../data/tables/table-formats.ts'
import { withRamps } from '../../model/built-in/table-text.ts'
import { createHost } from '../../peer/host/host.ts'
import { type Identity, newIdentity, readIdentity } from '../../peer/identity.ts'
import { swarmIdOf } from '../../peer/membership/swarm-document.ts'
import { founderDirectory, joinerDirectory, stateRoot } from '../../settings/choices.ts'
import { storedTables } from '../../settings/swarm-file/choose-tables.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { withReadingOf } from '../../settings/swarm-file/signed-reading.ts'
import { withEditionOf, withoutUpgradeNotice } from '../../settings/swarm-file/stored-description.ts'
import { decodeSwarmDescription, formatSwarmDescription } from '../../settings/swarm-file/swarm-file.ts'
import type { SwarmSettings } from '../../settings/swarm-file/swarm-schema.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { type Log, logLineOf } from '../../util/log.ts'
import { valueAt } from '../../util/settings-table.ts'
import { type FirstReleaseRun, readFirstReleaseRun, refuseFirstRelease } from '../state/first-release.ts'
import { hasIdentity, keyPath } from '../state/key-place.ts'
import { isInUse, readMembership, reserveDirectory, type StoredMembership } from '../state/state-directory.ts'
import { withStoredDefaults, withUnrecordedDefaults } from '../state/stored-defaults.ts'
import { defaultDirectories, fetchWithAnyKey, isUnknownKey } from './site-keys.ts'

export interface ChoiceOptions {
  /** Decides whether a directory belongs to the swarm. By default, its settings must be those of `origin`. */
  readonly belongs?: (membership: StoredMembership) => boolean
  /** Receives a warning if the peer gets a new key although this machine has the key of another run. */
  readonly log?: Log
  /** Whether the user asked for a new run, so that an earlier run with the same settings is no reason to stop. */
  readonly isNewRun?: boolean
  /** Whether only to name the directory, and to create and reserve nothing. */
  readonly isPeek?: boolean
  /** The key that the peer brings. Directories with another key are skipped. */
  readonly peer?: string | undefined
  readonly signal?: AbortSignal | undefined
}

/**
 * Picks a state directory and reserves it, so that peers which start together get different ones. A founder tries
 * `founder`, `founder-2` and so on; a joiner tries `peer-1`, `peer-2` and so on. Skips directories that are in use,
 * belong to another swarm, or hold a run of the release 8ddb182. A peer that resumes a run always gets `founder`,
 * without a reservation. A joiner prefers a key that the swarm lists.
 *
 * @throws DAEMON_EARLIER_RELEASE if the user seems to resume a run of the release 8ddb182
 * @throws DAEMON_UNKNOWN_FORMAT, DAEMON_NO_STATE_DIRECTORY
 */
export async function chooseStateDirectory(
  origin: SwarmOrigin,
  options: ChoiceOptions = {},
): Promise<string> {
  if (origin.kind === 'resume') return founderDirectory
  const { belongs, log, peer, isNewRun = false, isPeek = false } = options
  const take = async (data: string) => (isPeek ? !isInUse(data) : reserveDirectory(data))
  const listed = origin.kind === 'join' && !peer ? await findListedKey(origin, options) : undefined
  if (listed !== undefined && (await take(listed))) return listed
  const others: string[] = []
  let earlier: string | undefined
  for (let k = 1; ; k++) {
    const data = origin.kind === 'join' ? `${joinerDirectory}-${k}` : founderDirectoryAt(k)
    const membership = await readMembership(data)
    if (membership !== undefined) {
      const run = await readFirstReleaseRun(data)
      if (run !== undefined && !isNewRun && isResumed(run, origin)) earlier ??= data
      if (run !== undefined || !(belongs?.(membership) ?? (await isOfSwarm(data, membership, origin)))) {
        others.push(data)
        continue
      }
    }
    const hasKey = hasIdentity(data)
    if (peer && hasKey && (await readIdentity(keyPath(data)))?.peer !== peer) continue
    if (!hasKey && earlier !== undefined) await refuseFirstRelease(earlier)
    if (!(await take(data))) continue
    if (!hasKey && others.length > 0)
      log?.warn(...logLineOf(daemonError({ code: 'DAEMON_NEW_KEY', data, directories: others })))
    return data
  }
}

/**
 * Returns the directory under `.medoid` whose key the swarm lists, and that belongs to no run yet. Asks a member for the
 * list only if there is such a key that the joiner would not take anyway.
 */
async function findListedKey(
  origin: Extract<SwarmOrigin, { kind: 'join' }>,
  { log, signal = new AbortController().signal }: ChoiceOptions,
): Promise<string | undefined> {
  const spare = new Map<string, Identity>()
  for (const data of origin.address === '' ? [] : defaultDirectories()) {
    try {
      const key = await readIdentity(keyPath(data))
      if (key === undefined || isInUse(data)) continue
      const membership = await readMembership(data)
      if (membership === undefined) spare.set(data, key)
      else if (await isOfSwarm(data, membership, origin)) return undefined
    } catch {
      // A damaged directory is reported when it is chosen.
    }
  }
  if ([...spare.keys()].every((data) => data === `${joinerDirectory}-1`)) return undefined
  const host = await createHost({ key: (await newIdentity()).key, listen: [] })
  try {
    const onRetry = (problem: CodedError) => log?.warn(...logLineOf(problem))
    const { description, founder } = await fetchWithAnyKey(host.node, [...spare.values()], {
      ...origin,
      onRetry,
      signal,
    })
    const named = JSON.stringify(valueAt(decodeSwarmDescription(description), ['membership']) ?? {})
    return [...spare].find(([, { peer }]) => peer !== founder && named.includes(peer))?.[0]
  } catch (error) {
    // The daemon gets the same refusal, and names the key that it has taken.
    if (isUnknownKey(error)) return undefined
    throw error
  } finally {
    await host.close()
  }
}

/** Returns a free directory under `.medoid` that belongs to the swarm. It asks no member, and starts no script. */
export async function findRunOf(origin: SwarmOrigin): Promise<string | undefined> {
  if (origin.kind === 'resume' || !existsSync(stateRoot)) return undefined
  const prefix = origin.kind === 'join' ? joinerDirectory : founderDirectory
  for (const name of readdirSync(stateRoot).filter((name) => name.startsWith(basename(prefix)))) {
    const data = join(stateRoot, name)
    const membership = await readMembership(data).catch(() => undefined)
    if (membership !== undefined && (await isOfSwarm(data, membership, origin)) && !isInUse(data)) return data
  }
  return undefined
}

/** Whether `origin` names the swarm of `run`. */
function isResumed({ settings, swarmId }: FirstReleaseRun, origin: SwarmOrigin): boolean {
  if (origin.kind === 'join') return origin.swarmId === swarmId
  if (origin.kind !== 'found') return false
  const begun = withEditionOf(settings, withUnrecordedDefaults(settings, origin.swarm))
  return formatSwarmDescription(begun.settings) === formatSwarmDescription(settings)
}

const founderDirectoryAt = (k: number) => `${founderDirectory}${k === 1 ? '' : `-${k}`}`

/** Returns the runs in the directories among which a founder chooses. */
export async function readFoundedRuns(): Promise<{ data: string; membership: StoredMembership }[]> {
  const runs = []
  for (let k = 1; existsSync(founderDirectoryAt(k)); k++) {
    const membership = await readMembership(founderDirectoryAt(k))
    if (membership !== undefined) runs.push({ data: founderDirectoryAt(k), membership })
  }
  return runs
}

async function isOfSwarm(
  data: string,
  { document, signed }: StoredMembership,
  origin: Exclude<SwarmOrigin, { kind: 'resume' }>,
): Promise<boolean> {
  if (origin.kind === 'found')
    return isDescribedBy(
      withoutUpgradeNotice(document.description),
      await withStoredDefaults(data, origin.swarm),
    )
  if (origin.swarmId !== undefined) return swarmIdOf(document) === origin.swarmId
  return signed.roster.members.some(({ peer }) => origin.address.endsWith(`/p2p/${peer}`))
}

/** Whether a swarm's signed `description` matches the settings of the given swarm file. */
function isDescribedBy(description: string, swarm: ResolvedSwarm): boolean {
  const signed = decodeSwarmDescription(description)
  const { settings, modelKind } = withReadingOf(signed, withEditionOf(signed, swarm))
  if (modelKind !== 'file') return description === formatSwarmDescription(settings)
  // If the model is a file, the founder adds facts about the model and its data to the settings before it signs them.
  const data = Object.assign({ reading: settings.data.reading }, valueAt(signed, ['data']))
  const facts = { data, modelFile: valueAt(signed, ['modelFile']), lookupTables: storedTables(swarm, signed) }
  // If its data are no table, it also removes the ramps.
  const isOtherKind = settings.data.kind === 'table' && valueAt(data, ['kind']) !== 'table'
  const model = basename(`${settings.model}`)
  const names = { model: isOtherKind ? withRamps(model, 0) : model, weights: basename(settings.weights) }
  return description === formatSwarmDescription({ ...settings, ...names, ...facts } as SwarmSettings)
}

/**
 * Throws if a new state directory contains training data. The user has probably confused `--data` with `--dataset`, and
 * the private key would end up among the data files.
 *
 * @throws COMMAND_BAD_OPTION
 */
export async function rejectDatasetAsStateDirectory(data: string): Promise<void> {
  if (hasIdentity(data)) return
  for (const pattern of [picturePattern, tablePattern, arrayPattern]) {
    const found = await findFiles(data, pattern).catch(() => undefined)
    if (found === undefined || found.train.length === 0) continue
    const allowed = "a directory for this member's key and model. Name your samples with --dataset"
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--data', value: data, allowed })
  }
}
