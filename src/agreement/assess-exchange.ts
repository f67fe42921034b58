/** Decides what is proven for an exchange that ended without some vectors (src/agreement/PROOFS.md 5). */
import type { ExchangeResult } from '../messaging/exchange.ts'
import type { PeerId, Step } from '../messaging/mesh.ts'
import { type FaultModel, trimmedMeanFactor } from './contraction.ts'
import type { ExchangeReport } from './step-report.ts'

/** A peer's evidence that a member is one of the f faulty ones, rather than honest and late. */
export interface KnownFaults {
  /** Whether the member has sent something that no honest member sends. */
  isAttacker(peer: PeerId): boolean
  /** Whether the member is disconnected, or has not rejoined the run by `step`. */
  isAway(peer: PeerId, step: Step): boolean
}

interface AssessmentOptions extends Pick<FaultModel, 'n' | 'f' | 'policy'> {
  readonly step: Step
  /** Whether the run has started without the member. */
  readonly isAbsent?: ((peer: PeerId) => boolean) | undefined
  readonly knownFaults?: KnownFaults | undefined
}

/** Returns the number of late members, and the contraction factor that is proven for that number. */
export function assessExchange(
  { received, missing, invalid }: ExchangeResult<unknown>,
  { n, f, policy, step, isAbsent, knownFaults }: AssessmentOptions,
): ExchangeReport {
  const withLate = (late: number) => ({ late, factor: trimmedMeanFactor(n, f, late) })
  // Reliable broadcast has its own proof, in which missing members do not matter (src/agreement/PROOFS.md 10).
  if (policy === 'reliable') return withLate(0)

  const senders = [...received.map(({ peer }) => peer), ...missing]
  const attackers = senders.filter((peer) => invalid.includes(peer) || knownFaults?.isAttacker(peer))
  if (attackers.length > f) return withLate(missing.length)
  // A silent attacker looks like an honest member, so it is among these.
  const maybeHonest = missing.filter((peer) => !attackers.includes(peer))
  const away = maybeHonest.filter((peer) => isAbsent?.(peer) || knownFaults?.isAway(peer, step))
  // Absent members count towards f only as far as the known attackers leave room. The others count as late.
  const absent = Math.min(away.length, f - attackers.length)
  return { ...withLate(maybeHonest.length - absent), ...(absent > 0 && { absent }) }
}
