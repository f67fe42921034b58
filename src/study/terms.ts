/** The section `study` of a study file: what a site accepts beyond the settings of a single run. */
import * as z from 'zod'
import { maxMembers } from '../peer/limits/membership.ts'
import { peerIdSchema } from '../peer/membership/swarm-document.ts'
import { type ConfigValue, configValueSchema } from '../settings/config.ts'
import { describeAllowed, numberAboveSetting, setting, wholeSetting } from '../util/settings-table.ts'

/** The most runs in a history, also cancelled and refused ones. It bounds what a founder can make a site store. */
export const maxStudyRuns = 2000

const hoursInYear = 8760

const rangeSchema = z.strictObject({ min: z.number(), max: z.number() }).refine(({ min, max }) => min <= max)

/** Only numbers have ranges. So every text that reaches a script stands in the file that its operator has read. */
const choicesSchema = describeAllowed(
  'a list of values, or a range such as {min: 0.001, max: 0.1}',
  z.union([z.array(configValueSchema).min(1), rangeSchema]),
)
export type Choices = z.infer<typeof choicesSchema>

/** Returns the values of a list, or the ends of a range. */
export const listedValues = (choices: Choices): ConfigValue[] =>
  Array.isArray(choices) ? choices : [choices.min, choices.max]

export const termsSchema = z.strictObject({
  founder: setting(
    'The only site that adds and cancels runs.',
    describeAllowed('a peer id, as medoid key prints it', peerIdSchema.clone()),
  ),
  runs: setting(
    'The maximum number of runs. Each site counts those that it has joined.',
    wholeSetting(1, maxStudyRuns).default(100),
  ),
  until: setting(
    'The last day on which a run may start, in UTC.',
    describeAllowed('a date such as 2027-06-30', z.iso.date()).optional(),
  ),
  hoursPerRun: setting('A site stops a run after this time.', numberAboveSetting(0, hoursInYear).default(48)),
  hoursToJoin: setting(
    'A run fails if too few sites have joined it within this time.',
    numberAboveSetting(0, hoursInYear).default(24),
  ),
  diskGB: setting(
    'The disk limit for the study at each site. Nothing is deleted.',
    numberAboveSetting(0, 1_000_000).default(50),
  ),
  pauseAfter: setting(
    'The queue pauses after this many failed or refused runs in a row.',
    wholeSetting(1, maxStudyRuns).default(3),
  ),
  leaveOneOut: setting(
    'Allows runs in which one site only evaluates.',
    z
      .strictObject({
        f: setting('The f of such runs, which need n >= 3f + 2.', wholeSetting(0, maxMembers - 1)),
      })
      .optional(),
  ),
  evaluations: setting(
    "Allows runs that only evaluate an earlier run's final model on each site's data.",
    describeAllowed('true or false', z.boolean()).optional(),
  ),
  vary: setting(
    'The settings that the founder may change, each with a list of values or a range.',
    describeAllowed(
      'a mapping from settings to lists or ranges',
      z.record(z.string(), choicesSchema),
    ).default({}),
  ),
})

export type StudyTerms = z.infer<typeof termsSchema>
