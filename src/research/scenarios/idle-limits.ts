import { hasRoundLimit, waitsByBandwidth } from '../../settings/defences.ts'
import type { ArmSettings } from './scenario-schema.ts'

const limits = [
  {
    name: 'roundLimitMs',
    applies: hasRoundLimit,
    needs: 'f > 0, and commitments or LEARN with the policy synchronous',
  },
  {
    name: 'minMbitPerSecond',
    applies: waitsByBandwidth,
    needs: 'f > 0, deadlineMs: auto, and commitments or LEARN with roundLimitMs',
  },
] as const

/** Warns of each limit on waiting that no arm uses. A single arm, such as a baseline with f = 0, may well ignore it. */
export function idleLimitNotes(arms: readonly ArmSettings[]): string[] {
  return limits.flatMap(({ name, applies, needs }) => {
    const stating = arms.filter(({ synchrony }) => synchrony[name] !== undefined)
    if (stating.length === 0 || stating.some(applies)) return []
    return `warning: synchrony.${name} has no effect, because that needs ${needs}`
  })
}
