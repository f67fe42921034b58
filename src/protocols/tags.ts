import type { Step, Tag, TagPattern } from '../messaging/mesh.ts'

export const modelTag = (step: Step): Tag => ({ step, phase: 'model', kind: 'value', round: 0 })
export const gradientTag = (step: Step): Tag => ({ step, phase: 'gradient', kind: 'value', round: 0 })

/** The updates of local steps. */
export const updateTags = { phase: 'gradient', kind: 'update', round: 0 } as const satisfies TagPattern
