/** The options that tell a peer how to find its swarm. Several commands share these options. */
import type { Origin } from '../daemon/find-swarm.ts'
import { readSwarmFile } from '../daemon/swarm-file.ts'
import { parseInvitation } from '../peer/network/invitation.ts'
import { commandError } from './errors.ts'

export interface OriginFlags {
  /** A swarm file. */
  readonly swarm?: string
  /** An invitation, or multiaddrs of members. */
  readonly join?: string
  readonly swarmId?: string
  /** Whether to use multicast DNS in the local network. */
  readonly mdns?: boolean
}

/**
 * Decides from the flags whether this peer founds a swarm, joins one, or resumes its earlier one.
 *
 * @throws COMMAND_CONFLICT, COMMAND_BAD_OPTION, PEER_BAD_ADDRESS; SWARM_* if the file is invalid
 */
export async function readOrigin({ swarm, join, swarmId, mdns }: OriginFlags): Promise<Origin> {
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
