import type { AgreementWait } from '../agreement/averaging-agreement.ts'
import type { Guarantee, Phase } from '../agreement/guard.ts'
import type { WaitPolicy } from '../messaging/exchange.ts'
import { assessBounds, assessUnlessReliable, requireNotReliable } from './guard.ts'
import type { ProtocolPlan } from './protocol.ts'

export interface AveragingClaim {
  readonly phase: Phase
  /** Name of the averaging method in error messages: `averaging of models`. */
  readonly rule: string
  readonly promise: string
}

export function assessAveraging(
  plan: Pick<ProtocolPlan, 'n' | 'f' | 'policy'>,
  { phase, rule, promise }: AveragingClaim,
): Guarantee {
  return assessUnlessReliable(plan, ({ n, f, policy }) =>
    assessBounds({
      n,
      f,
      policy,
      bounds: [{ phase, rule, bound: 'n >= 1', needed: 1, has: n, isNeededToRun: true }],
      promise: f === 0 ? promise : `${rule} is no defence: one attacker can move the model anywhere`,
      isProven: f === 0,
    }),
  )
}

export interface AveragingWait {
  readonly wait: WaitPolicy
  /** The minimum number of vectors. A member that has fewer keeps waiting, even after the deadline. */
  readonly quorum: number
}

export function averagingWait(
  policy: AgreementWait,
  { expected, f, minimum }: { readonly expected: number; readonly f: number; readonly minimum: number },
): AveragingWait {
  const wait = requireNotReliable(policy)
  const quorum = wait.policy === 'synchronous' && !wait.pauses ? minimum : Math.max(minimum, expected - f)
  return { wait, quorum: Math.min(quorum, expected) }
}
