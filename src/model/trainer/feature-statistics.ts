/**
 * The means and standard deviations of a script's features.
 *
 * A script needs them before it builds its model, but members can agree only once the founder has signed that model.
 * So such a script first has a *provisional* start in a temporary copy of the project. It gets means of 0 and deviations
 * of 1, reports the statistics of its own samples, and never trains. That start is compared with the founder's. In the
 * user's own folders, the script gets only the agreed values.
 */
import * as z from 'zod'
import { sha256, toHex } from '../../util/digest.ts'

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
