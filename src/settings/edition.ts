/**
 * The setting `edition`, which is a constant. Stored runs, studies and sweeps have it in their ids and keys, so it stays in
 * the settings. A stored run may have an earlier value, or none, and then goes on under today's behaviour.
 */
import * as z from 'zod'
import { describeAllowed, setting, valueAt } from '../util/settings-table.ts'

const editions = [1, 2, 3] as const

export type Edition = (typeof editions)[number]

/** The edition of every new swarm and scenario. */
export const currentEdition: Edition = 3

export const editionSetting = setting(
  'It has no effect, and may be left out. Every new swarm gets 3, and a stored run keeps the value in its id.',
  describeAllowed('1, 2 or 3', z.literal(editions)).optional(),
)

/** Returns the edition in unchecked settings. Edition 1 was signed by leaving it out. */
export function editionOf(settings: unknown): Edition {
  return editions.find((edition) => edition === valueAt(settings, ['edition'])) ?? 1
}

/** Whether a user's unchecked settings ask for an edition that they do not get. */
export function namesEarlierEdition(written: unknown): boolean {
  return valueAt(written, ['edition']) !== undefined && editionOf(written) !== currentEdition
}

export const earlierEditionNotice =
  "The setting edition has no effect, because every run has today's checks and defaults. Leave it out."
