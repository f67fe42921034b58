import type { AgreementReport, StepReport, StepTimes } from '../../../agreement/step-report.ts'
import type { Step } from '../../../messaging/mesh.ts'
import type { CheckValues } from './centered-clip.ts'
import { type Ban, offences } from './membership.ts'
import type { BtardRoles, PublicRandomness } from './public-randomness.ts'
import type { Transcript } from './verification.ts'

export interface BtardReport extends StepReport {
  readonly roles: BtardRoles
  /** The random seed, known to all peers, from which this step's roles and batches were drawn. */
  readonly randomness: PublicRandomness
  /** The peers that were banned in this step. A step with a ban leaves the model unchanged. */
  readonly bans: readonly Ban[]
  readonly gradients: number
}

export interface CompletedStep {
  readonly transcript: Transcript
  readonly direction: Float32Array
  readonly gradient: Float32Array | undefined
  /** Random numbers for the next step. */
  readonly randomness: PublicRandomness
}

export interface StepResult extends Pick<BtardReport, 'roles' | 'randomness' | 'bans' | 'gradients'> {
  readonly step: Step
  readonly completed: CompletedStep | undefined
  readonly f: number
  readonly times: StepTimes
}

export function createReport({ completed, f, ...result }: StepResult): BtardReport {
  const { bans } = result
  return {
    ...result,
    gradient: completed && reportAggregate(completed, f),
    model: undefined,
    ...(bans.length > 0 && { refusal: describeBans(bans) }),
  }
}

/**
 * Returns the report on a step's aggregation, including how far apart the gradients were. No peer sees all gradients,
 * so this figure rests on claims: each sender publishes how far its own gradient is from the aggregate.
 */
function reportAggregate(
  { transcript, direction, gradient = direction }: CompletedStep,
  f: number,
): AgreementReport {
  const { contributors, checkValues } = transcript
  const distances = [...checkValues.values()].map(reportedDistance).sort((a, b) => a - b)
  const spread = distances[Math.max(0, distances.length - f - 1)] ?? 0
  return {
    rounds: 1,
    received: contributors,
    missing: [],
    before: gradient,
    after: direction,
    spreadBefore: spread,
    spreadAfter: undefined,
    hasShrunk: undefined,
    // All honest peers have the same aggregate, so nothing of the spread is left.
    exchanges: [{ late: 0, factor: 0 }],
    unprovenRounds: 0,
    fallbackRounds: 0,
  }
}

function reportedDistance(checkValues: CheckValues): number {
  return Math.hypot(...checkValues.subarray(checkValues.length / 2))
}

function describeBans(bans: readonly Ban[]): string {
  return bans.map(({ peer, offence }) => `${peer} is banned: it ${offences[offence]}`).join('; ')
}
