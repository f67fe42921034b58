/** Reads how a protocol lets members return. */
import type { Step, Tag } from '../messaging/mesh.ts'
import type { Protocol, ProtocolPlan } from './protocol.ts'

export interface PlannedProtocol {
  readonly protocol: Protocol
  readonly plan: ProtocolPlan
}

/** Whether a member that was away can take part again. */
export function canReturn(planned: PlannedProtocol): boolean {
  return planned.protocol.recovery?.kind === 'handover' || modelTagsOf(planned) !== undefined
}

/** Returns the tags under which members publish their models; undefined if they publish none. */
export function modelTagsOf({ protocol, plan }: PlannedProtocol): ((step: Step) => Tag) | undefined {
  const { recovery } = protocol
  return recovery?.kind === 'handover' ? undefined : recovery?.models(plan)
}
