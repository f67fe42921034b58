/**
 * Reads how a protocol lets members return. This is the only file that knows the deprecated fields of `Protocol`, which
 * users' own protocols may set and their programs may read.
 */
import type { Step, Tag } from '../messaging/mesh.ts'
import type { Protocol, ProtocolPlan, RecoveryMethod } from './protocol.ts'

export interface PlannedProtocol {
  readonly protocol: Protocol
  readonly plan: ProtocolPlan
}

/** Whether a member that was away can take part again. */
export function canReturn(planned: PlannedProtocol): boolean {
  return recoveryOf(planned.protocol)?.kind === 'handover' || modelTagsOf(planned) !== undefined
}

/** Returns the tags under which members publish their models; undefined if they publish none. */
export function modelTagsOf({ protocol, plan }: PlannedProtocol): ((step: Step) => Tag) | undefined {
  const recovery = recoveryOf(protocol)
  return recovery?.kind === 'handover' ? undefined : recovery?.models(plan)
}

/**
 * Returns a copy of `protocol` that has both `recovery` and the deprecated fields. These are not enumerable, so that a
 * variant such as `{ ...protocol, recovery }` does not inherit fields that contradict it.
 */
export function withRecoveryFields(protocol: Protocol): Protocol {
  const recovery = recoveryOf(protocol)
  const hidden = Object.entries(deprecatedFields(recovery)).map(([name, value]) => [
    name,
    { value, enumerable: false, writable: true },
  ])
  return Object.defineProperties({ ...protocol, recovery }, Object.fromEntries(hidden))
}

/** A deprecated field that the protocol sets overrides its counterpart in `recovery`. */
function recoveryOf(protocol: Protocol): RecoveryMethod | undefined {
  const implied = deprecatedFields(protocol.recovery)
  const { models = implied.models, catchUp = implied.catchUp } = protocol
  const { handsOver = implied.handsOver, canRejoin = implied.canRejoin ?? false } = protocol
  if (handsOver) return { kind: 'handover', canRejoin }
  if (models === undefined) return undefined
  if (catchUp === undefined) return { kind: 'exchange', models, canRejoin }
  const { update, blockSteps, decodeModels } = catchUp
  return { kind: 'catch-up', models, update, blockSteps, decodeModels, canRejoin }
}

function deprecatedFields(recovery: RecoveryMethod | undefined) {
  return {
    models: recovery?.kind === 'handover' ? undefined : recovery?.models,
    catchUp: recovery?.kind === 'catch-up' ? recovery : undefined,
    handsOver: recovery?.kind === 'handover' || undefined,
    canRejoin: recovery?.canRejoin || undefined,
  }
}
