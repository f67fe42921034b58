/**
 * Decides what a member's faults cost it. The rule, the wait, the downloads and the status all follow this decision, in
 * daemons and in the simulator.
 *
 * Members that treat a third one differently get different results, and must then exchange whole models. So only
 * evidence that reaches all of them counts: the proofs that meshes relay (`TagDescription.sharesEvidence`). Any other
 * fault costs its sender just the faulty message.
 *
 * A penalty never outlasts the window, in which meshes accept and relay its proof. So members that hear of the proof at
 * different times still agree on the last step, and a restored backup gets back in.
 */
import type { Step, Tag } from './mesh.ts'

/**
 * - `left-out`: the member's vector is not awaited, and counts only if the others are no quorum.
 * - `on-probation`: it counts, but only after a new proof has had the time to spread.
 */
export type Standing = 'counts' | 'on-probation' | 'left-out'

export interface StandingTerms {
  readonly window: Step
  /** Whether the members wait by a timetable (src/messaging/waiting). */
  readonly isTimed: boolean
}

/**
 * Returns the standing of a member's vector under `tag`.
 *
 * @param lastEquivocation the latest step for which the member has a shared proof against it
 */
export function standingOf(
  lastEquivocation: Step | undefined,
  { step, phase }: Pick<Tag, 'step' | 'phase'>,
  { window, isTimed }: StandingTerms,
): Standing {
  if (lastEquivocation === undefined) return 'counts'

  // Without a timetable an attacker can split the members in every step anyway, and stored runs keep their results.
  if (!isTimed) return phase === 'gradient' && step <= lastEquivocation + window ? 'left-out' : 'counts'

  // A proof can reach one member just before its rule, and the others just after. If a penalty could end in any step,
  // an attacker could repeat that in every step, each time with a proof that is about to expire.
  // Each proof also covers the following step, so a member that keeps equivocating stays out.
  const lastStep = window * (Math.floor(lastEquivocation / window) + 1)
  if (step <= lastStep) return 'left-out'

  // Otherwise each return would let an attacker give every member another aggregate, and so another model.
  return phase === 'gradient' && step <= lastStep + window ? 'on-probation' : 'counts'
}
