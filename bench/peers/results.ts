/** What the benchmark measures. results.json is a list of `Result`. */
import type { Line } from '../../test/scenarios/hosts/lines.ts'
import type { AveragingErrors } from './average.ts'

/** The cost of one round. */
export interface Sample {
  readonly seconds: number
  /** Of all sites together, with their scripts and their server. */
  readonly cpuSeconds: number
  /** On loopback: all traffic, divided by the number of sites. Otherwise: the traffic of the busiest link. */
  readonly bytes: number
  /** The time that the busiest link needs for its traffic. */
  readonly linkSeconds?: number
}

export interface Result {
  readonly name: string
  readonly sites: number
  readonly parameters: number
  /** Absent on loopback. */
  readonly line?: Line
  readonly samples: readonly Sample[]
  /** Of all processes together. Measured only on loopback. */
  readonly peakBytes?: number
  readonly errors: AveragingErrors
}

export function medianOf({ samples }: Result, key: keyof Sample): number {
  const sorted = samples.map((sample) => sample[key] ?? Number.NaN).sort((a, b) => a - b)
  const middle = (sorted.length - 1) / 2
  return (Number(sorted[Math.floor(middle)]) + Number(sorted[Math.ceil(middle)])) / 2
}
