/** A rate limit (leaky bucket): it allows bursts of up to `atOnce` units, and `perSecond` units in the long run. */
export interface Allowance {
  readonly atOnce: number
  readonly perSecond: number
}
