/** Counts the bytes of the members' vectors at one peer. They lie in memory, or on disk if the peer streams. */

import { stateVectorCount } from '../../protocols/parse-optimiser.ts'
import { modelTag } from '../../protocols/tags.ts'
import { traitsOf } from '../../protocols/traits.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'

/** The size of one float32 copy of the trainable parameters. */
export const copyBytesOf = ({ plan }: ResolvedSwarm): number =>
  Float32Array.BYTES_PER_ELEMENT * plan.dimension

export const roundsOf = ({ settings }: ResolvedSwarm): number =>
  settings.training.steps - (settings.continues?.step ?? 0)

/** Returns the uncompressed traffic of all members in a round, as the mean of the last `rounds` rounds. */
export function meanTraffic(
  { protocol, plan, settings }: ResolvedSwarm,
  unit: 'bytes' | 'messages',
  rounds: number,
): number {
  const last = Math.max(1, settings.training.steps)
  const count = Math.max(1, Math.min(rounds, last))
  let sum = 0
  for (let step = last - count + 1; step <= last; step++) sum += protocol.cost(plan, step)[unit]
  return sum / count
}

export interface MemberVectors {
  /** The peak of a run among honest members, in which one returns. */
  readonly usual: number
  /** The peak if the members' models differ, so that they exchange positions and whole models. */
  readonly most: number
  /** The messages that leave the window during the run. */
  readonly expired: number
}

/**
 * Under local steps with 4-bit quantisation, `most` is about 17 bytes for each parameter and member. LEARN with
 * `limits.window: 4` keeps up to 13 vectors for each member, and about half as many while the models are equal.
 */
export function memberVectors(swarm: ResolvedSwarm): MemberVectors {
  const { protocol, plan, roles, window } = swarm
  const copy = copyBytesOf(swarm)
  // A peer keeps the window, the present round, and the next one of faster members.
  const keptRounds = window + 2
  const ofRound = meanTraffic(swarm, 'bytes', keptRounds) / (roles.servers.length || Math.max(1, plan.n - 1))
  // A spare position, the quantisation error, and the optimiser's state. A return keeps an earlier state, and a base.
  const ownCopies = traitsOf(protocol).keepsPositions ? 3 + 2 * stateVectorCount(plan.serverOptimiser) : 0
  const usual = Math.min(keptRounds, roundsOf(swarm)) * ofRound + (plan.n + ownCopies) * copy
  return {
    usual,
    most: Math.max(usual, keptRounds * ofRound + 3 * plan.n * copy),
    expired: Math.max(0, roundsOf(swarm) - keptRounds) * ofRound,
  }
}

/** Returns how many more bytes a peer may have to keep if one member attacks. */
export function attackerBytes(swarm: ResolvedSwarm): number {
  const { protocol, plan, window, settings } = swarm
  const { steps } = settings.training
  const prefetched = protocol.describe(plan, [])(modelTag(steps))?.maxPrefetched
  if (prefetched === undefined) return window * protocol.maxTraffic(plan, steps).bytes
  const earlyUpdates = (window * protocol.cost(plan, 1).bytes) / Math.max(1, plan.n * (plan.n - 1))
  // Models that nobody needs, as many that the agreements use, and one old position of each member.
  return earlyUpdates + (2 * prefetched + plan.n) * copyBytesOf(swarm)
}
