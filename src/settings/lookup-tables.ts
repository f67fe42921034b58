/** The setting `lookupTables`. A swarm file states a wish, and the founder signs the tables' places, or nothing. */
import * as z from 'zod'
import type { TensorRange } from '../gar/leeway.ts'
import { describeAllowed } from '../util/settings-table.ts'

/** The list is part of the signed settings. A recommender with a table for each feature has some hundreds. */
export const maxLookupTables = 4096
const listOf = <T extends z.ZodType>(entry: T) => z.array(entry).min(1).max(maxLookupTables)
const name = z.string().min(1).max(1024)
const places = listOf(z.strictObject({ name, start: z.int().min(0), end: z.int().min(1) }))

export const lookupTablesSchema = describeAllowed(
  `auto, none, or a list of 1 to ${maxLookupTables} names of tensors`,
  z.union([z.enum(['auto', 'none']), listOf(name), places]),
)

/** `auto` and `none` are never signed. So a swarm without tables has the id that it had before the setting existed. */
export function withoutTableKeyword<T extends { readonly lookupTables?: unknown }>(settings: T): T {
  return typeof settings.lookupTables === 'string' ? { ...settings, lookupTables: undefined } : settings
}

export const signedTables = (value: unknown): TensorRange[] | undefined => places.safeParse(value).data
