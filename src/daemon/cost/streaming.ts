/**
 * Decides whether a peer keeps the members' vectors on disk. The choice does not affect the messages, so each peer
 * makes it independently.
 */

import { isLargeModel } from '../../agreement/model-buffers.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { wasmMemoryBytes } from '../../util/machine/address-space.ts'
import { memoryLimit } from '../../util/machine/memory-limit.ts'
import { memberVectors } from './member-vectors.ts'

/** The options of `runDaemon` that decide whether received vectors are kept on disk instead of in memory. */
export interface StreamingChoice {
  readonly stream?: boolean | undefined
  readonly attack?: unknown
}

/** The share of the memory that the members' vectors may take. It is small, because the training needs the rest. */
const memoryShare = 1 / 16
/** The same share for all members of a rehearsal together. */
const rehearsalShare = 1 / 4
/** Received vectors lie in one WebAssembly memory, which cannot hold more than this. */
const maxVectorBytes = wasmMemoryBytes()

/**
 * Returns how many bytes of the members' vectors a peer keeps in memory by default.
 *
 * @param memory the memory of the machine, or the limit of the container or job
 * @param members how many members a rehearsal runs in that memory
 */
export function vectorBudget(
  memory = memoryLimit(),
  members = Number(process.env.MEDOID_REHEARSAL_MEMBERS) || 1,
): number {
  return Math.min(maxVectorBytes, memory * memoryShare, (memory * rehearsalShare) / members)
}

/** Under LEARN, an attacker holds three models of each step in the window: its honest one, its forged one and the others'. */
function isWanted(swarm: ResolvedSwarm, choice: StreamingChoice): boolean {
  const isLargeAttacker =
    choice.attack !== undefined && isLargeModel(swarm.plan.dimension) && obstacle(swarm, choice) === undefined
  return choice.stream ?? (isLargeAttacker || memberVectors(swarm).most > vectorBudget())
}

/**
 * Returns the reason why this peer cannot keep vectors on disk: the protocol, policy or attack that needs them in
 * memory. Returns undefined if there is no such reason.
 */
function obstacle({ protocol, plan }: ResolvedSwarm, { attack }: StreamingChoice): string | undefined {
  if (!protocol.canStream) return `the protocol ${protocol.text}`
  if (plan.policy === 'reliable') return 'the policy reliable'
  return attack === undefined || protocol.canStreamAttacks ? undefined : 'an attack'
}

/** Whether this peer could work block by block, and reuse the memory of its own vectors. An attack may keep those. */
export const canWorkInBlocks = (swarm: ResolvedSwarm, choice: StreamingChoice): boolean =>
  choice.attack === undefined && obstacle(swarm, choice) === undefined

export function isStreaming(swarm: ResolvedSwarm, choice: StreamingChoice): boolean {
  return isWanted(swarm, choice) && obstacle(swarm, choice) === undefined
}

/** Returns a warning if this peer should keep received vectors on disk but cannot. */
export function streamingWarning(swarm: ResolvedSwarm, choice: StreamingChoice): string | undefined {
  const part = isWanted(swarm, choice) ? obstacle(swarm, choice) : undefined
  return part && `${part} cannot stream, so the vectors of members stay in memory`
}
