/** The optional section `privacy`, which swarm files and scenarios share. */
import * as z from 'zod'
import { numberSetting, setting } from '../util/settings-table.ts'

/** The least and the greatest epsilon of a run. */
export const epsilonRange = { min: 0.1, max: 20 } as const

export const privacySettings = z.strictObject({
  epsilon: setting(
    'The maximum epsilon that each member spends in a run; smaller is more private. A member may choose less, with --epsilon.',
    numberSetting(epsilonRange.min, epsilonRange.max),
  ),
  // The upper bound keeps a founder from emptying the promise of a member's --epsilon.
  delta: setting(
    'The delta of (epsilon, delta)-differential privacy. It should be below 1 / records.',
    numberSetting(1e-12, 1e-5).default(1e-5),
  ),
  sampling: setting(
    'The sampling rate of DP-SGD: the probability that a record is in a batch. It replaces training.batch and training.batches.',
    numberSetting(0.0001, 1).default(0.1),
  ),
  clip: setting(
    "The clipping norm. Each record's gradient is divided by this number or by its own norm, whichever is greater.",
    numberSetting(0.001, 1000).default(1),
  ),
})

/** The meaning of the section, for the tables of settings. */
export const aboutPrivacy =
  "Differential privacy for each member's records, or for each value of data.group. Without this section, members can learn about each other's records."
