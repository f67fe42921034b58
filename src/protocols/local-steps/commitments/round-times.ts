import { type WaitSettings, type WaitTimes, waitTimes } from '../../../mesh/waiting/wait-times.ts'
import type { ProtocolPlan } from '../../protocol.ts'
import type { Bits } from '../quantisation.ts'
import { updateBytes, updateFormatOf } from '../updates.ts'

export function roundTimes(settings: WaitSettings, plan: ProtocolPlan, bits: Bits): WaitTimes {
  const { n, dimension } = plan
  return waitTimes(settings, {
    n,
    updateBytes: updateBytes(dimension, updateFormatOf(bits, plan)),
    modelBytes: 4 * dimension,
  })
}
