/**
 * The means and standard deviations of a script's features.
 *
 * A script needs the common ones before it builds its model. While there are none, it reports those of its own samples
 * in a `StatisticsRequest`, and that start ends. Its next start gets the agreed values.
 */

import * as z from 'zod'
import { CodedError } from '../../util/coded-error.ts'
import { sha256, toHex } from '../../util/digest.ts'
import { logLineOf } from '../../util/log.ts'
import { modelError } from '../errors.ts'

/** Both clients have the same limits. */
const maxColumns = 10_000
const maxNameLength = 256

export const featureStatisticsSchema = z
  .object({
    columns: z.array(z.string().max(maxNameLength)).min(1).max(maxColumns),
    mean: z.array(z.number()).max(maxColumns),
    std: z.array(z.number().min(0)).max(maxColumns),
    /** The number of this member's values in each column. It stays on this machine. */
    count: z.array(z.int().min(0)).max(maxColumns).optional(),
  })
  .refine(
    ({ columns, mean, std, count = mean }) =>
      [mean, std, count].every(({ length }) => length === columns.length),
    'mean, std and count must have one value for each column',
  )

export type FeatureStatistics = z.infer<typeof featureStatisticsSchema>

/** Ends the start of a script that waits for common statistics. */
export class StatisticsRequest extends CodedError {
  /** A private field, so that no log prints it. */
  readonly #own: FeatureStatistics
  readonly expectsFedAvg: boolean

  constructor(own: FeatureStatistics, expectsFedAvg = false) {
    const error = modelError({ code: 'MODEL_TRAINER_WANTS_STATISTICS' })
    super(error.problem, logLineOf(error)[0])
    this.#own = own
    this.expectsFedAvg = expectsFedAvg
  }

  /** Those of this member's samples. */
  get ownStatistics(): FeatureStatistics {
    return this.#own
  }
}

/** For the `catch` of a script's start: returns the request, and throws any other error. */
export function asStatisticsRequest(error: unknown): StatisticsRequest {
  if (error instanceof StatisticsRequest) return error
  throw error
}

/** The order counts, because a model knows its inputs by their position. */
export const digestOfColumns = ({ columns }: FeatureStatistics): string =>
  toHex(sha256(JSON.stringify(columns)))

/** Equal statistics give equal text. A deviation of 0 becomes 1, so that a script can always divide by it. */
export function encodeFeatureStatistics({ columns, mean, std }: FeatureStatistics): string {
  return JSON.stringify({ columns, mean, std: std.map((deviation) => deviation || 1) })
}

/** Returns undefined if `text` is invalid. */
export function decodeFeatureStatistics(text: string): FeatureStatistics | undefined {
  try {
    return featureStatisticsSchema.parse(JSON.parse(text))
  } catch {
    return undefined
  }
}
