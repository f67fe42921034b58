/**
 * The edition of a swarm. A stricter check or a safer default could break a program that works today, so it applies
 * only from the edition that introduces it. Swarms of an earlier edition get a warning instead.
 */
import * as z from 'zod'
import { describeAllowed, setting } from '../util/settings-table.ts'

export type Edition = 1 | 2

/** The edition that `medoid init` writes. */
export const newestEdition: Edition = 2

export const editionSetting = setting(
  'Which checks and defaults apply. Edition 2 refuses or prevents mistakes that edition 1 only warns of, and its members need medoid 0.5.0. docs/reference/UPGRADING.md lists the differences. If this setting is absent, the edition is 1.',
  describeAllowed('1 or 2', z.literal([1, 2])).optional(),
  '0.5.0',
)

interface HasEdition {
  readonly edition?: Edition | undefined
}

export const editionOf = ({ edition = 1 }: HasEdition): Edition => edition

/** Returns the settings in edition 1. That edition is signed by leaving it out, as earlier releases expect. */
export function inFirstEdition<Settings extends HasEdition>({ edition: _, ...others }: Settings) {
  return others
}
