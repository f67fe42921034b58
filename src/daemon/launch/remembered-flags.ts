/** Completes the command line of `up` and `doctor` with the options that the state directory remembers. */

import { resolve } from 'node:path'
import type { SwarmOrigin } from '../../daemon/membership/find-swarm.ts'
import { requireOptions } from '../../daemon/state/require-options.ts'
import type { StoredRunState } from '../../daemon/state/run-state.ts'
import {
  inheritedMinimum,
  OverwrittenOptions,
  type RememberedFlags,
  type RememberedOptions,
  writeOptions,
} from '../../daemon/state/stored-options.ts'
import { reasonOf } from '../../util/coded-error.ts'
import type { Log } from '../../util/log.ts'
import { choosesInterfaces } from './network-options.ts'

type Network = RememberedOptions['network']

export function rememberFlags(
  data: string,
  swarmId: string | undefined,
  flags: RememberedFlags,
  log: Log,
): void {
  try {
    writeOptions(data, swarmId, flags)
  } catch (error) {
    log.warn('the options could not be saved; repeat them at the next start', { reason: reasonOf(error) })
  }
}

/** Stores a flag such as `--no-publish-scores` at once, so that it holds even if this start never reaches the swarm. */
export function rememberWithdrawal(
  typed: RememberedFlags,
  { directory, options }: StoredRunState,
  log: Log,
): void {
  if (options === undefined || options instanceof Error) return
  const { swarmId, network, other, sinceEdition2 } = options
  const consents = ['publishMetrics', 'publishScores', 'publishOwn'] as const
  const withdrawn = consents.filter((name) => typed[name] === false && other[name])
  if (withdrawn.length === 0) return
  const changes = Object.fromEntries(withdrawn.map((name) => [name, false]))
  rememberFlags(directory, swarmId, { ...network, ...other, ...sinceEdition2, ...changes }, log)
}

/**
 * Uses the remembered options, and the data that a swarm file names, as defaults for `typed`.
 *
 * @throws COMMAND_BAD_OPTION if the remembered options are damaged
 */
export function recallFlags<Flags extends RememberedFlags>(
  typed: Flags,
  state: StoredRunState,
  origin: SwarmOrigin,
): Flags {
  const named = origin.kind === 'found' ? origin.swarm.dataset : undefined
  const ofFile = named === undefined ? {} : { dataset: named, datasetOfFile: resolve(named) }
  const options = usableOptions(typed, state, origin)
  if (options === undefined || !isReturn(state, options, origin))
    return recallInterfaces({ ...ofFile, ...typed }, state, origin)
  const { network, other, sinceEdition2 } = options
  return {
    ...other,
    ...sinceEdition2,
    // A path that has changed in the swarm file is newer than the remembered one.
    ...(ofFile.datasetOfFile !== other.datasetOfFile && ofFile),
    ...typed,
    ...mergeNetwork(typed, network),
    outsideProof: typed.outsideProof || other.outsideProof,
  }
}

/**
 * Recalls only `--listen`, `--dial-only` and `--min-count`, for a start in what may be another swarm. Data and consents must not carry
 * over to that swarm, but a closed port must stay closed.
 */
export function recallInterfaces<Flags extends RememberedFlags>(
  typed: Flags,
  state: StoredRunState,
  origin: SwarmOrigin,
): Flags {
  const options = usableOptions(typed, state, origin)
  const { listen = [], dialOnly } = options?.network ?? {}
  // Joiners dial the founder.
  const isClosed = dialOnly && origin.kind !== 'found'
  return {
    ...inheritedMinimum(options),
    ...typed,
    ...mergeNetwork(typed, { listen, announce: [], ...(isClosed && { dialOnly }) }),
  }
}

/** An admitted member can start only in its swarm, or in one that continues it. The daemon refuses any other. */
function isReturn({ run }: StoredRunState, { swarmId }: RememberedOptions, origin: SwarmOrigin): boolean {
  if (run !== undefined || origin.kind === 'resume') return true
  return origin.kind === 'join' && swarmId !== undefined && origin.swarmId === swarmId
}

/** Returns the remembered network options that still hold. `--announce` and `--upnp` depend on the listening address. */
function mergeNetwork(typed: Network, remembered: Network): Partial<Network> {
  if (choosesInterfaces(typed)) return {}
  return typed.announce.length > 0 || typed.upnp ? { listen: remembered.listen } : remembered
}

/** Where a script overwrites options.json, the operator relies on a complete command line for each start. */
function usableOptions(typed: Network, state: StoredRunState, origin: SwarmOrigin) {
  const isComplete = origin.kind !== 'resume' && choosesInterfaces(typed)
  return isComplete && state.options instanceof OverwrittenOptions ? undefined : requireOptions(state)
}
