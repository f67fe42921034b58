/**
 * The settings that a private swarm may have. Every member checks them itself, because the founder may have chosen them
 * to learn about its records.
 */
import { groupColumn, predictsClass } from '../../data/data-settings.ts'
import { declaredFacts } from '../../data/declared-facts.ts'
import { isFirstReading } from '../../data/reading.ts'
import type { RealPrivacy } from '../../model/private/options.ts'
import type { PrivacyTarget } from '../../privacy/accountant.ts'
import { privacyError } from '../../privacy/errors.ts'
import { unitOfGroup } from '../../privacy/unit.ts'
import { claimsSizes } from '../../protocols/protocol.ts'
import type { ResolvedSwarm } from './resolve-swarm.ts'
import type { SwarmSettings } from './swarm-schema.ts'

/** Each round adds a line to the ledger. */
const maxRounds = 100_000

/** Whether medoid reads the members' data by the section `data`. */
const readsOwnData = ({ task, model }: SwarmSettings) => task.data === 'own' && typeof model !== 'number'

/** Whether medoid reads this member's data so that no record decides how another is read. */
export const isolatesRecords = ({ settings, keepsJointReading }: ResolvedSwarm): boolean =>
  settings.privacy !== undefined && readsOwnData(settings) && !keepsJointReading

/**
 * Checks that a swarm with the section `privacy` sends nothing about records without noise.
 *
 * @throws PRIVACY_UNSUPPORTED, PRIVACY_NO_FACTS, DATA_BAD_FACTS
 */
export function checkPrivateSwarm(swarm: ResolvedSwarm): void {
  checkPrivateSettings(swarm)
  const missing = missingFacts(swarm.settings)
  if (missing.length === 0) return
  const remedy =
    swarm.settings.data.kind === 'table'
      ? 'The founder can draft them with medoid data PATH --swarm FILE --draft'
      : 'The founder must list them'
  throw privacyError({ code: 'PRIVACY_NO_FACTS', missing, remedy })
}

/** Like `checkPrivateSwarm`, but accepts a file whose facts are still to be filled in. */
export function checkPrivateSettings({ settings, protocol, plan }: ResolvedSwarm): void {
  const { privacy, training, task, data } = settings
  if (privacy === undefined) return
  const refuse = (subject: string, remedy: string) =>
    privacyError({ code: 'PRIVACY_UNSUPPORTED', subject, remedy })
  if (protocol.localSteps === undefined)
    throw refuse(`the protocol ${protocol.text}`, 'Set agreement.protocol to local-steps')
  if (training.steps > maxRounds) throw refuse(`more than ${maxRounds} rounds`, 'Lower training.steps')
  if (claimsSizes(plan))
    throw refuse(
      `the rule ${plan.rule.text}, under which members reveal their true number of records`,
      'Set agreement.rule to history, or state rounded sizes in membership.sizes',
    )
  if (!readsOwnData(settings)) return
  if (task.split !== 'auto' && task.split !== 'own')
    throw refuse(
      `task.split: ${task.split}, under which adding one record changes where others go`,
      'Set it to own',
    )
  if (isFirstReading(data)) throw refuse('data.reading: 1', 'Remove this setting')
  if (data.kind === 'text' && data.tokens !== 'bytes')
    throw refuse(`data.tokens: ${data.tokens}, which are taken from the members' texts`, 'Set it to bytes')
  if (data.kind === 'images' && data.normalise === 'all')
    throw refuse("data.normalise: all, which needs the means of the members' images", 'Set it to numbers')
  if (data.kind === 'arrays' && data.normalise === 'arrays')
    throw refuse(
      "data.normalise: arrays, which needs the means of the members' arrays",
      'Set it to none, and scale the arrays by public numbers',
    )
}

/** Returns the settings that a private swarm must state, and does not. @throws DATA_BAD_FACTS */
export function missingFacts(settings: SwarmSettings): string[] {
  const { privacy, data } = settings
  if (privacy === undefined || !readsOwnData(settings)) return []
  const hasColumns = declaredFacts(data) !== undefined || data.kind !== 'table'
  return [
    ...(predictsClass(data) && data.classes.length === 0 ? ['the classes in data.classes'] : []),
    ...(hasColumns ? [] : ['the columns in data.scales and data.levels']),
  ]
}

/** Returns what a run may cost a member that allows `epsilon`; undefined if the swarm is not private. */
export function privacyTarget(
  { settings, protocol }: ResolvedSwarm,
  epsilon = Number.POSITIVE_INFINITY,
): PrivacyTarget | undefined {
  const { privacy, training } = settings
  return (
    privacy && {
      epsilon: Math.min(privacy.epsilon, epsilon),
      delta: privacy.delta,
      sampling: privacy.sampling,
      steps: (training.steps - (settings.continues?.step ?? 0)) * (protocol.localSteps ?? 1),
    }
  )
}

/** Says what counts as one record. A ledger stores this text. */
export function protectedUnit(settings: SwarmSettings): string {
  const [group, { kind }] = [groupColumn(settings.data), settings.data]
  if (!readsOwnData(settings)) return 'sample'
  return group !== undefined ? unitOfGroup(group) : kind === 'text' ? 'text file' : 'sample'
}

/**
 * Says how a member that insists on one record for each value of `group` can take part.
 *
 * @param dropUnit how it gets rid of that choice, if the swarm cannot follow it
 */
export function remedyForGroup(settings: SwarmSettings, group: string, dropUnit: string): string {
  if (typeof settings.model === 'number')
    return `A script makes its records itself, so data.group has no effect. Make sure that it puts all rows of each ${group} into one record, and ${dropUnit}`
  if (!readsOwnData(settings)) return `MNIST has no groups, so ${dropUnit}`
  if (settings.data.kind === 'text' || settings.data.kind === 'arrays')
    return `Arrays and text have no groups. Give each ${group} one sample or one text file, and ${dropUnit}`
  return `Ask the founder to set data.group to ${group}`
}

/**
 * Returns the options of a learner that samples and clips like a member of the swarm, but adds no noise to gradients and
 * next to none to counts. Its results are not private. Undefined if the swarm is not private either.
 */
export function withoutNoise({ privacy }: SwarmSettings, heldOutKey = 'public'): RealPrivacy | undefined {
  return privacy && { sampling: privacy.sampling, clip: privacy.clip, noise: 0, countNoise: 0.1, heldOutKey }
}
