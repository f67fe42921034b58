/** How far a round moves a counter of speed 1. A server optimiser changes that, and with it what one lost round costs. */

import { nesterovCoefficients } from '../../../src/protocols/local-steps/optimiser/schedule.ts'
import type { ResolvedSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'

export type RoundLength = (round: number) => number

export const plainRounds: RoundLength = () => 1

/** Returns the longer of the two moves before `round` in an undisturbed run, but at least 1: catching up has no optimiser. */
export function roundLengthIn({ plan: { serverOptimiser }, settings }: ResolvedSwarm): RoundLength {
  if (serverOptimiser === undefined) return plainRounds
  if (serverOptimiser.kind !== 'nesterov') throw new Error('under Adam, weights cannot count rounds')
  const moves: number[] = []
  let lead = 0
  return (round) => {
    while (moves.length < round - 1) {
      const { rate, beta } = nesterovCoefficients(serverOptimiser, moves.length, settings.training.steps)
      lead = beta * (lead + rate)
      moves.push(rate + lead)
    }
    return Math.max(1, moves[round - 2] ?? 0, moves[round - 3] ?? 0)
  }
}
