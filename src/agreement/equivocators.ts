/**
 * Leaves out the gradients of a proven equivocator. Different gradients for different members would split the honest
 * models, which then travel as float32.
 *
 * The proof against a member counts for one window of steps, as long as meshes accept and relay its announcements. So
 * members that hear of the proof at different times still agree on the last step, and a restored backup gets back in.
 */
import type { ExchangeResult } from '../messaging/exchange.ts'
import type { PeerId, Step } from '../messaging/mesh.ts'

export interface EquivocatorOptions {
  /** Returns the latest step for which a member has signed two different gradients. @default none */
  readonly lastEquivocationOf?: ((peer: PeerId) => Step | undefined) | undefined
}

/** Returns a test for the members whose gradients `step` leaves out. A member always trusts its own. */
export function recentEquivocators(
  self: PeerId,
  step: Step,
  window: Step,
  { lastEquivocationOf }: EquivocatorOptions,
): (peer: PeerId) => boolean {
  return (peer) => peer !== self && step <= (lastEquivocationOf?.(peer) ?? Number.NEGATIVE_INFINITY) + window
}

/**
 * Counts the values of some members as invalid, as long as `quorum` values remain. An equivocation can be an accident,
 * and must not stall a swarm in which another member is away.
 */
export function leaveOut<T>(
  result: ExchangeResult<T>,
  isLeftOut: (peer: PeerId) => boolean,
  quorum: number,
): ExchangeResult<T> {
  const { received, missing, invalid } = result
  const suspects = received.map(({ peer }) => peer).filter(isLeftOut)
  const leftOut = suspects.slice(0, Math.max(0, received.length - quorum))
  if (leftOut.length === 0) return result

  return {
    received: received.filter(({ peer }) => !leftOut.includes(peer)),
    missing: [...missing, ...leftOut].sort(),
    invalid: [...invalid, ...leftOut].sort(),
  }
}
