import type { AgreementRule } from '../../../agreement/rule.ts'
import { f32 } from '../../../messaging/codec.ts'
import type { WaitPolicy } from '../../../messaging/exchange.ts'
import type { DescribeTag, Mesh, PeerId, Step, Tag, TagDescription } from '../../../messaging/mesh.ts'
import type { RunOptions, Traffic } from '../../../protocols/protocol.ts'
import { describeRendezvous } from '../../../protocols/rendezvous.ts'
import { peersWithRole, roleOf } from '../../../protocols/roles.ts'

export interface ReplicatedOptions extends Omit<RunOptions, 'wait'> {
  readonly wait: WaitPolicy
  readonly serverF: number
  /** The number of steps between two model exchanges among the servers. */
  readonly gather: number
  readonly contract: AgreementRule
}

/**
 * Doubles the deadline of `wait`, if it has one. Use this when waiting for a server, which may first spend a whole
 * deadline waiting for a silent worker.
 */
export function doubleDeadline(wait: WaitPolicy): WaitPolicy {
  return 'deadlineMs' in wait ? { ...wait, deadlineMs: 2 * wait.deadlineMs } : wait
}

export const roles = ['server', 'worker'] as const

export interface ReplicatedRoles {
  readonly role: (typeof roles)[number]
  readonly servers: readonly PeerId[]
  readonly workers: readonly PeerId[]
}

export function readReplicatedRoles({ self, members }: Mesh): ReplicatedRoles {
  const role = roleOf(self, members, roles)
  return { role, servers: peersWithRole(members, 'server'), workers: peersWithRole(members, 'worker') }
}

/** The tag under which servers exchange their models at the end of a step. */
export const serverModelTag = (step: Step): Tag => ({ step, phase: 'model', kind: 'value', round: 1 })

export function describeReplicated(dimension: number): DescribeTag {
  const vector: TagDescription = {
    maxBytes: 4 * dimension,
    codec: f32(dimension),
    audience: 'recipients',
    isPublic: true,
  }
  return (tag) => {
    const { phase, kind, round, origin, part } = tag
    if (kind !== 'value' || origin !== undefined || part !== undefined) return describeRendezvous(tag)
    return (phase === 'model' && round <= 1) || (phase === 'gradient' && round === 0) ? vector : undefined
  }
}

export function vectorTraffic(messages: number, dimension: number): Traffic {
  return { messages, bytes: 4 * dimension * messages }
}
