/** What a member of LEARN sends to one other member, if nobody attacks or is late. All sizes are in bytes. */
import { gradientFormatOf, lastFormatOf, usualBytesOf } from '../../agreement/gradients/format.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { copyBytesOf } from './member-vectors.ts'

/** Returns the size of a step's first gradient. Compression takes off more than framing and gossip add. */
export function firstGradientBytes(swarm: ResolvedSwarm, { isLast = false } = {}): number {
  const format = gradientFormatOf(swarm.plan)
  if (format === undefined) return copyBytesOf(swarm)
  return usualBytesOf(isLast ? lastFormatOf(format) : format)
}

/** Whether all further vectors of a step are equal, and cost only their digests. */
export function sendsOnlyFirstGradient(swarm: ResolvedSwarm): boolean {
  const { protocol, plan, settings, modelKind } = swarm
  const roundsAlike = modelKind !== 'own' || plan.equalModels === true
  const isGossiped = copyBytesOf(swarm) <= settings.limits.inlineBytes
  return protocol.repeatsVectors?.(plan) === true && roundsAlike && !isGossiped
}
