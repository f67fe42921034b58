/** The coefficients of the server optimiser in each round. They need only arithmetic that IEEE 754 defines exactly. */

import type { Step } from '../../../messaging/mesh.ts'
import type { NesterovSettings, ServerAdamSettings } from '../../parse-optimiser.ts'
import type { OptimisedRounds } from '../../protocol.ts'

/** Returns the round of `step`, counted from 0. A last round that is taken again has a later step. */
export const roundIn = ({ after, last }: OptimisedRounds, step: Step): number =>
  Math.max(0, Math.min(step, last) - after - 1)

export interface NesterovCoefficients {
  /** The share of the rule's result that the model takes. */
  readonly rate: number
  readonly beta: number
}

/** @param t the round, counted from 0 */
export function nesterovCoefficients(
  { momentum, decay }: NesterovSettings,
  t: number,
  rounds: number,
): NesterovCoefficients {
  const ramp = (roundsLeft: number) => (roundsLeft <= 0 ? 0 : Math.min(1, roundsLeft / (decay * rounds)))
  // The first updates are by far the largest. Without the warm-up, momentum hurts models with embedding tables.
  const warmUp = t / (t + 3)
  return { rate: ramp(rounds - t), beta: Math.min(momentum * ramp(rounds - 2 - t), warmUp) }
}

/** Returns the learning rate with the bias correction of Flower's FedAdam, whose exponent is 2 in the first round. */
export function correctedAdamRate({ rate, beta1, beta2 }: ServerAdamSettings, t: number): number {
  return (rate * Math.sqrt(1 - wholePower(beta2, t + 2))) / (1 - wholePower(beta1, t + 2))
}

/** The last bit of `**` may differ between machines. */
function wholePower(base: number, exponent: number): number {
  if (exponent === 0) return 1
  const half = wholePower(base, Math.floor(exponent / 2))
  return half * half * (exponent % 2 === 1 ? base : 1)
}
