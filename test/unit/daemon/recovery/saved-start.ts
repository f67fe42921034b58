/** A member with a saved round, among three others whose models a test chooses. */

import { attestationOf } from '../../../../src/daemon/recovery/model-digest.ts'
import type { StepModel } from '../../../../src/daemon/recovery/model-source.ts'
import type { SavedStart } from '../../../../src/daemon/saved-rounds/open-resuming.ts'
import type { Clock } from '../../../../src/messaging/mesh.ts'
import { answered, failed } from '../../../../src/peer/membership/json-call.ts'

export const members = ['self', 'a', 'b', 'c']

export const modelOf = (step: number, value = step): StepModel => ({
  step,
  parameters: Float32Array.of(value),
})

export interface SavedScene extends Partial<Pick<SavedStart, 'areModelsEqual' | 'maxReplayed'>> {
  /** The models of the others at each time. Without one, a member's calls fail. */
  readonly others: (ms: number) => readonly (StepModel | undefined)[]
  readonly hasUpdate?: boolean
}

/** The member has saved round 5. */
export function savedStart(clock: Clock, { others, hasUpdate = false, ...changes }: SavedScene): SavedStart {
  const round = { step: 5, update: undefined, senders: members, readPositions: async () => [] }
  return {
    earlier: { step: 5, hasUpdate, resume: async (missedUntil) => ({ ...round, missedUntil }) },
    witnesses: {
      ...{ self: 'self', trainers: members, f: 1, quorum: 3, graceMs: 2_500, clock },
      isConnected: () => true,
      firstStepOf: () => 1,
      async ask(peer) {
        const model = others(clock.now())[members.indexOf(peer) - 1]
        return model ? answered({ model: await attestationOf(model) }) : failed
      },
    },
    areModelsEqual: true,
    maxReplayed: 2,
    ...changes,
  }
}
