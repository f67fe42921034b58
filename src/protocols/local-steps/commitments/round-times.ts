import type { AgreementWait } from '../../../agreement/averaging-agreement.ts'
import type { Bits } from '../../../gar/kernels/quantisation.ts'
import type { RoundWaiting } from '../../../messaging/waiting/interfaces.ts'
import { type WaitSettings, type WaitTimes, waitTimes } from '../../../messaging/waiting/wait-times.ts'
import type { ProtocolPlan } from '../../protocol.ts'
import { updateBytes, updateFormatOf } from '../updates/updates.ts'

export function roundTimes(settings: WaitSettings, plan: ProtocolPlan, bits: Bits): WaitTimes {
  const { n, dimension } = plan
  return waitTimes(settings, {
    n,
    updateBytes: updateBytes(dimension, updateFormatOf(bits, plan)),
    modelBytes: 4 * dimension,
  })
}

/** A program that builds its own wait policy gets the deadline of that policy. */
export function waitingOf(wait: AgreementWait): RoundWaiting {
  if (wait.policy !== 'synchronous') return { settings: { deadlineMs: 'auto' } }
  return wait.rounds ?? { settings: { deadlineMs: wait.deadlineMs } }
}
