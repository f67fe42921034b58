/** Reads the options that `runDaemon` and several commands share, such as how a peer finds its swarm. */

import type { SwarmOrigin } from '../../daemon/membership/find-swarm.ts'
import type { DaemonOptions } from '../../daemon/start/options.ts'
import { parseInvitation } from '../../peer/network/invitation.ts'
import { readSwarmFile } from '../../settings/swarm-file/swarm-file.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { type BestMetric, parseBestMetric } from '../state/best-round.ts'

export interface OriginFlags {
  /** A swarm file. */
  readonly swarm?: string
  /** An invitation, or multiaddrs of members. */
  readonly join?: string
  readonly swarmId?: string
  /** Whether to use multicast DNS in the local network. */
  readonly mdns?: boolean
}

/** The options with which a member limits what a private swarm may cost it. */
export type PrivacyFlags = Pick<DaemonOptions, 'epsilon' | 'budget' | 'ledger' | 'unit'>

/**
 * Decides from the flags whether this peer founds a swarm, joins one, or resumes its earlier one.
 *
 * @throws COMMAND_CONFLICT, COMMAND_BAD_OPTION, PEER_BAD_ADDRESS; SWARM_* if the file is invalid
 */
export async function readOrigin({ swarm, join, swarmId, mdns }: OriginFlags): Promise<SwarmOrigin> {
  if (swarm !== undefined && join !== undefined)
    throw commandError({ code: 'COMMAND_CONFLICT', options: '--swarm and --join' })
  if (swarmId !== undefined && !/^[0-9a-f]{64}$/.test(swarmId)) {
    const allowed = '64 hexadecimal digits, as medoid init prints them'
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--swarm-id', value: swarmId, allowed })
  }
  if (swarm !== undefined) return { kind: 'found', swarm: await readSwarmFile(swarm) }
  if (join === undefined)
    return mdns && swarmId !== undefined ? { kind: 'join', address: '', swarmId } : { kind: 'resume' }
  const invitation = { ...(swarmId !== undefined && { swarmId }), ...parseInvitation(join) }
  if (swarmId !== undefined && invitation.swarmId !== swarmId)
    throw commandError({ code: 'COMMAND_CONFLICT', options: '--swarm-id and an invitation to another swarm' })
  return { kind: 'join', ...invitation }
}

/** Returns a warning for each part of `--join` that `readOrigin` leaves out. @throws PEER_BAD_ADDRESS */
export function joinWarnings({ join }: OriginFlags): CodedError[] {
  const warnings: CodedError[] = []
  if (join !== undefined) parseInvitation(join, (warning) => warnings.push(warning))
  return warnings
}

/** Reads `--metric`. @throws DAEMON_BAD_METRIC */
export const readMetricOption = ({
  metric,
}: {
  readonly metric?: string | undefined
}): BestMetric | undefined => (metric === undefined ? undefined : parseBestMetric(metric))

/** @throws COMMAND_CONFLICT */
export function checkPersonalise({
  personalise,
  own,
  baseline,
}: Readonly<Partial<Record<'personalise' | 'own' | 'baseline', boolean | undefined>>>): void {
  const other = own === false ? '--no-own' : baseline && '--baseline'
  if (personalise && other)
    throw commandError({ code: 'COMMAND_CONFLICT', options: `--personalise and ${other}` })
}
