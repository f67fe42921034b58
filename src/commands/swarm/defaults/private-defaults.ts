/** The settings with which `medoid init --private` and `medoid demo --private` train. */

import { calibrateNoise } from '../../../privacy/accountant.ts'
import { privacyTarget } from '../../../swarm-file/private-swarm.ts'
import type { ResolvedSwarm } from '../../../swarm-file/resolve-swarm.ts'
import { shareOfMnist } from '../privacy-forecast.ts'

export const defaultEpsilon = 3

/**
 * It has no clamp. Noise makes the honest range wide, and attackers that the rule ignores would still decide where the
 * clamp cuts. docs/results.md has the measurements.
 */
export const privateRule = 'history'

/**
 * Noise grows with the square root of the number of parameters, so this model of MNIST is linear. With a hidden layer of
 * 16 units, the attack `alie` hides enough in the noise to cost three points of accuracy.
 */
export const privateMnistModel = 'table:layers=0'

/** A linear model: the tables of a hospital are rarely large enough for more parameters. */
export const privateTableModel = 'table:layers=0'

/** The records of a member for which `init` chooses the rate, unless it is told their number. */
export const assumedRecords = 1000

export const privateMomentum = 0.6

/** Returns the learning rate for members with `records` records. Less noise allows a higher rate. */
export function privateRate(
  swarm: ResolvedSwarm,
  records = shareOfMnist(swarm) ?? assumedRecords,
): number | undefined {
  const target = privacyTarget(swarm)
  if (target === undefined || swarm.settings.training.optimiser.kind !== 'sgd') return undefined
  return Number(
    Math.min(10, (0.05 * target.sampling * records) / calibrateNoise(target).noise).toPrecision(3),
  )
}
