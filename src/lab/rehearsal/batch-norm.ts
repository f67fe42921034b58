/** Advises on running statistics of BatchNorm that a run has neither measured nor frozen. The rule cannot defend them. */
import { balancedLossName } from './label-skew.ts'
import type { FinalStatus } from './report.ts'

export const batchNormAdvice = (trainer?: string): string =>
  `advice: attackers can shift this model's BatchNorm statistics. Train with ${balancedLossName(trainer)}, and let the run end with a measuring round (agreement.measuringRound): docs/guides/scripts.md#batchnorm`

export function needsFrozenBatchNorm(
  f: number,
  endings: readonly Pick<FinalStatus, 'movesStatistics'>[],
): boolean {
  return f > 0 && endings.some(({ movesStatistics }) => movesStatistics)
}
