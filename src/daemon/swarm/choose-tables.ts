/** Decides which tensors are look-up tables. Only the founder does, so all members have the same, whatever their scripts say. */
import type { TensorRange } from '../../gar/leeway.ts'
import type { Protocol, ProtocolPlan } from '../../protocols/protocol.ts'
import { signedTables } from '../../settings/lookup-tables.ts'
import { valueAt } from '../../util/settings-table.ts'
import { daemonError } from '../errors.ts'
import type { SwarmSettings } from './swarm-schema.ts'

type Swarm = { readonly settings: SwarmSettings; readonly plan: ProtocolPlan; readonly protocol: Protocol }

interface ModelTensors {
  /** The trained tensors, without buffers. */
  readonly layout?: readonly TensorRange[] | undefined
  /** Those that the model itself shows to be tables. */
  readonly tables?: readonly string[] | undefined
}

const refuse = (value: string, allowed: string) =>
  daemonError({ code: 'SWARM_BAD_VALUE', field: 'lookupTables', value, allowed })

const allowsLeeway = ({ protocol, plan: { rule } }: Swarm): boolean =>
  protocol.localSteps !== undefined && rule.isClampedPipeline === true

/** Whether `auto` gives no tables, whatever the model is. */
export const ignoresAutoTables = (swarm: Swarm): boolean => swarm.settings.f === 0 || !allowsLeeway(swarm)

/** Returns the tables of a stored run with the settings `signed`; other ones if the swarm file now contradicts them. */
export function storedTables(swarm: Swarm, signed: unknown) {
  const wish = swarm.settings.lookupTables
  const stored = signedTables(valueAt(signed, ['lookupTables']))
  if (!Array.isArray(wish)) return wish === 'auto' && allowsLeeway(swarm) ? stored : undefined
  return wish.every((one) => stored?.some(({ name }) => name === one)) ? stored : wish
}

/**
 * Returns the value of `lookupTables` that a founder signs. Without tables it is absent, so older members can join.
 *
 * @param signed the settings of the run to which the founder returns. It keeps its tables
 * @throws SWARM_BAD_VALUE
 */
export function chooseTables(swarm: Swarm, { layout = [], tables = [] }: ModelTensors, signed?: unknown) {
  if (signed !== undefined) return storedTables(swarm, signed)
  const { lookupTables: wish = 'none' } = swarm.settings
  if (wish === 'none' || (wish === 'auto' && ignoresAutoTables(swarm))) return undefined
  if (signedTables(wish)) return wish
  const named = wish === 'auto' ? [] : wish
  const filled = layout.filter(({ start, end }) => start < end)
  const unknown = named.find((one) => !filled.some(({ name }) => name === one))
  if (unknown !== undefined)
    throw refuse(`${unknown}`, `the name of a trained tensor, such as ${filled[0]?.name ?? 'a script has'}`)
  const names = new Set([...tables, ...named])
  const found = filled.flatMap(({ name, start, end }) => (names.has(name) ? { name, start, end } : []))
  return found.length > 0 ? found : undefined
}

/** Tables that overlap would get their leeway twice. @throws SWARM_BAD_VALUE */
export function checkTables(swarm: Swarm): void {
  if (Array.isArray(swarm.settings.lookupTables) && !allowsLeeway(swarm))
    throw refuse('a list', 'auto or none, unless the protocol is local-steps and a built-in rule has >clamp')
  const { tables = [], dimension, buffers = 0 } = swarm.plan
  for (const [i, { name, start, end }] of tables.entries())
    if (start < (tables[i - 1]?.end ?? 0) || end <= start || end > dimension - buffers)
      throw refuse(name, 'within the parameters, and after the table before it')
}
