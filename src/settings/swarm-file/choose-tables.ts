/** Decides which tensors are look-up tables. Only the founder does, so all members have the same, whatever their scripts say. */

import { valueAt } from '../../util/settings-table.ts'
import {
  allowsLeeway,
  checkTableList,
  checkTablePlaces,
  findTables,
  type ModelTensors,
  signedTables,
  type TableSwarm,
} from '../lookup-tables.ts'
import { swarmError } from './errors.ts'

const refuse = (value: string, allowed: string) =>
  swarmError({ code: 'SWARM_BAD_VALUE', field: 'lookupTables', value, allowed })

/** Returns the tables of a stored run with the settings `signed`; other ones if the swarm file now contradicts them. */
export function storedTables(swarm: TableSwarm, signed: unknown) {
  const wish = swarm.settings.lookupTables
  const stored = signedTables(valueAt(signed, ['lookupTables']))
  if (!Array.isArray(wish)) return wish === 'auto' && allowsLeeway(swarm) ? stored : undefined
  return wish.every((one) => stored?.some(({ name }) => name === one)) ? stored : wish
}

/**
 * Returns the value of `lookupTables` that a founder signs. Without tables it is absent.
 *
 * @param signed the settings of the run to which the founder returns. It keeps its tables
 * @throws SWARM_BAD_VALUE
 */
export function chooseTables(swarm: TableSwarm, tensors: ModelTensors, signed?: unknown) {
  return signed === undefined ? findTables(swarm, tensors, refuse) : storedTables(swarm, signed)
}

/** @throws SWARM_BAD_VALUE */
export function checkTables(swarm: TableSwarm): void {
  checkTableList(swarm, refuse)
  checkTablePlaces(swarm.plan, refuse)
}
