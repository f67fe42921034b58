/** Suggests freezing the running statistics of BatchNorm, which the rule cannot defend. */
import type { FinalStatus } from './report.ts'

export const batchNormAdvice =
  "advice: attackers can shift this model's BatchNorm statistics. Freeze them, in PyTorch with medoid.join(..., freeze_batch_norm=True): docs/guides/scripts.md#batchnorm"

export function needsFrozenBatchNorm(
  f: number,
  endings: readonly Pick<FinalStatus, 'movesStatistics'>[],
): boolean {
  return f > 0 && endings.some(({ movesStatistics }) => movesStatistics)
}
