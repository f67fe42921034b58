/** The setting `lookupTables`. A swarm file states a wish, and the founder signs the tables' places, or nothing. */
import * as z from 'zod'
import { repeatsExchanges } from '../agreement/profile.ts'
import type { TensorRange } from '../gar/leeway.ts'
import type { Protocol, ProtocolPlan } from '../protocols/protocol.ts'
import { describeAllowed } from '../util/settings-table.ts'

/**
 * The most embedding tables in a swarm.
 *
 * The list is part of the signed settings. A recommender with a table for each feature has some hundreds.
 */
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

export type TablesSetting = z.infer<typeof lookupTablesSchema>

export interface TableSwarm {
  readonly settings: { readonly lookupTables?: TablesSetting | undefined }
  readonly plan: ProtocolPlan
  readonly protocol: Protocol
}

export interface ModelTensors {
  /** The trained tensors, without buffers. */
  readonly layout?: readonly TensorRange[] | undefined
  /** Those that the model itself shows to be tables. */
  readonly tables?: readonly string[] | undefined
}

/** Returns the error for a wrong value of the setting. */
type Refuse = (value: string, allowed: string) => Error

/** Whether `agreement.tableLeeway` can apply. Several exchanges must contract, which is not proven with leeway. */
export const canRelaxLearn = ({ protocol, plan }: TableSwarm): boolean =>
  protocol.hasProfiles === true && !repeatsExchanges(plan) && plan.rule.isClampedPipeline === true

export function allowsLeeway(swarm: TableSwarm): boolean {
  const { protocol, plan } = swarm
  if (protocol.localSteps !== undefined) return plan.rule.isClampedPipeline === true
  return plan.tableLeeway === true && canRelaxLearn(swarm)
}

/** Whether `auto` gives no tables, whatever the model is. */
export const ignoresAutoTables = (swarm: TableSwarm): boolean => swarm.plan.f === 0 || !allowsLeeway(swarm)

/** Returns the places of the tables that the setting chooses in a model; undefined if there are none. */
export function findTables(
  swarm: TableSwarm,
  { layout = [], tables = [] }: ModelTensors,
  refuse: Refuse,
): TensorRange[] | undefined {
  const { lookupTables: wish = 'none' } = swarm.settings
  if (wish === 'none' || (wish === 'auto' && ignoresAutoTables(swarm))) return undefined
  const given = signedTables(wish)
  if (given) return given
  const named = wish === 'auto' ? [] : wish
  const filled = layout.filter(({ start, end }) => start < end)
  const unknown = named.find((one) => !filled.some(({ name }) => name === one))
  if (unknown !== undefined)
    throw refuse(`${unknown}`, `the name of a trained tensor, such as ${filled[0]?.name ?? 'a script has'}`)
  const names = new Set([...tables, ...named])
  const found = filled.flatMap(({ name, start, end }) => (names.has(name) ? { name, start, end } : []))
  return found.length > 0 ? found : undefined
}

export function checkTableList(swarm: TableSwarm, refuse: Refuse): void {
  if (Array.isArray(swarm.settings.lookupTables) && !allowsLeeway(swarm))
    throw refuse(
      'a list',
      'auto or none, unless a built-in rule has >clamp, under local-steps or with agreement.tableLeeway',
    )
}

/** Tables that overlap would get their leeway twice. */
export function checkTablePlaces(
  { tables = [], dimension, buffers = 0 }: ProtocolPlan,
  refuse: Refuse,
): void {
  for (const [i, { name, start, end }] of tables.entries())
    if (start < (tables[i - 1]?.end ?? 0) || end <= start || end > dimension - buffers)
      throw refuse(name, 'within the parameters, and after the table before it')
}
