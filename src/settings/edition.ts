/** The setting `edition`. util/behaviours.ts lists the behaviours that each edition introduces. */
import * as z from 'zod'
import { type Edition, editions } from '../util/behaviours.ts'
import { describeAllowed, setting } from '../util/settings-table.ts'

export type { Edition }

/** The edition that `medoid init` writes. */
export const newestEdition: Edition = 3

export const editionSetting = setting(
  'Which checks and defaults apply. A later edition refuses or prevents mistakes that an earlier one only warns of. Members need medoid 0.5.0 for edition 2, and 0.6.0 for edition 3. docs/upgrading.md lists the differences. If this setting is absent, the edition is 1.',
  describeAllowed('1, 2 or 3', z.literal(editions)).optional(),
)

interface HasEdition {
  readonly edition?: Edition | undefined
}

export const editionOf = ({ edition = 1 }: HasEdition): Edition => edition

/** Returns the settings in edition 1. That edition is signed by leaving it out, as earlier releases expect. */
export function inFirstEdition<Settings extends HasEdition>({ edition: _, ...others }: Settings) {
  return others
}

/** Whether the settings have an edition that came after `edition`. */
export const isLaterThan = (settings: HasEdition, edition: Edition): boolean => editionOf(settings) > edition

/** Returns the settings as they are signed: `edition: 1` means the same as no edition. */
export function withoutDefaultEdition<Settings extends HasEdition>(settings: Settings) {
  return settings.edition === 1 ? inFirstEdition(settings) : settings
}
