/** Finds out what a member has promised for its data: from its options, its state directory and the data's ledger. */

import { realpath } from 'node:fs/promises'
import { resolve } from 'node:path'
import { isExternal } from '../../model/learner.ts'
import { isPrivateLearner } from '../../model/private/own-learner.ts'
import { type FoundBookmark, findBookmark, readBookmark } from '../../privacy/bookmarks.ts'
import { privacyError } from '../../privacy/errors.ts'
import type { LedgerSearch } from '../../privacy/open-ledger.ts'
import { unitOfGroup } from '../../privacy/unit.ts'
import { epsilonRange } from '../../settings/privacy.ts'
import { swarmError } from '../../settings/swarm-file/errors.ts'
import { checkPrivateSwarm, protectedUnit, remedyForGroup } from '../../settings/swarm-file/private-swarm.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { bookmarkPath, publicLedgerPath } from '../state/state-directory.ts'
import { bringsLearner, type DaemonOptions } from './options.ts'

export interface PrivacyOptions
  extends Pick<DaemonOptions, 'data' | 'dataset' | 'learner' | 'epsilon' | 'budget' | 'ledger' | 'unit'> {
  /** Whether the swarm has admitted this peer already, or continues one that has. */
  readonly isMember: boolean
}

export interface PrivacyChoices extends LedgerSearch {
  /** The member's own limit for a run, given now or at an earlier start. */
  readonly epsilon: number | undefined
  readonly unit: string | undefined
}

/** @throws SWARM_BAD_VALUE, PRIVACY_LEDGER_DAMAGED, PRIVACY_LEDGER_FAILED */
export async function readPrivacyChoices(options: PrivacyOptions): Promise<PrivacyChoices> {
  const { data, learner, ledger, isMember } = options
  requireEpsilon(options.epsilon)
  requireBudget(options.budget)
  const given = options.dataset
  const isPublic = given === 'mnist' || (given === undefined && learner === undefined)
  const dataset =
    given === undefined || isPublic ? undefined : await realpath(given).catch(() => resolve(given))
  const stored = await readBookmark(bookmarkPath(data))
  // A directory that no swarm has admitted can be used again for other data.
  const remembered = isMember || stored?.isTakenOver || stored?.dataset === dataset ? stored : undefined
  return {
    dataset,
    chosen: ledger || undefined,
    remembered,
    fallback: isPublic ? publicLedgerPath(data) : undefined,
    epsilon: options.epsilon ?? remembered?.epsilon,
    unit: options.unit ?? remembered?.unit,
  }
}

const maxBudget = 1000

/** @throws SWARM_BAD_VALUE */
export function requireEpsilon(epsilon: number | undefined): void {
  requireInRange('--epsilon', epsilon, epsilonRange.max)
}

/** @throws SWARM_BAD_VALUE */
export function requireBudget(budget: number | undefined): void {
  requireInRange('--budget', budget, maxBudget)
}

function requireInRange(field: string, value: number | undefined, max: number): void {
  if (value === undefined || (value >= epsilonRange.min && value <= max)) return
  const allowed = `a number from ${epsilonRange.min} to ${max}`
  throw swarmError({ code: 'SWARM_BAD_VALUE', field, value: `${value}`, allowed })
}

/**
 * Checks that the member may train without noise. A founder must not get at its records by offering a second swarm.
 *
 * @param subject what adds no noise, for the message
 * @throws PRIVACY_NOT_OFFERED
 */
export async function requireNoPromise(
  options: PrivacyOptions,
  { dataset, remembered, fallback }: PrivacyChoices,
  subject = 'The swarm has no privacy section, and sends updates without noise',
): Promise<void> {
  const option = (['epsilon', 'budget', 'ledger', 'unit'] as const).find((name) => options[name])
  if (option !== undefined) {
    const remedy = 'Take part only in a swarm from medoid init --private, or leave out the option'
    throw privacyError({
      code: 'PRIVACY_NOT_OFFERED',
      subject,
      cause: `--${option} asks for privacy`,
      remedy,
    })
  }
  if (options.ledger === false || fallback !== undefined) return
  const known: FoundBookmark | undefined =
    remembered ?? (dataset === undefined ? undefined : await findBookmark(dataset))
  if (known === undefined) return
  const remedy = 'To give up the privacy guarantee of these data, add --no-ledger'
  throw privacyError({
    code: 'PRIVACY_NOT_OFFERED',
    subject,
    cause: `these data have the ledger ${known.ledger}`,
    remedy,
  })
}

/**
 * Checks that a private swarm keeps the member's promise, with the member's options.
 *
 * @throws PRIVACY_UNSUPPORTED, PRIVACY_NO_FACTS, PRIVACY_OTHER_UNIT
 */
export function checkPrivateMember(
  swarm: ResolvedSwarm,
  options: Pick<
    DaemonOptions,
    'learner' | 'learnerFor' | 'ledger' | 'publishMetrics' | 'publishScores' | 'publishOwn'
  >,
  { dataset, unit, remembered }: Pick<PrivacyChoices, 'dataset' | 'unit'> & Partial<LedgerSearch>,
): void {
  checkPrivateSwarm(swarm)
  const { settings } = swarm
  const { learner, ledger, publishMetrics, publishScores, publishOwn } = options
  const refuse = (subject: string, remedy: string) =>
    privacyError({ code: 'PRIVACY_UNSUPPORTED', subject, remedy })
  if (publishMetrics) throw refuse('--publish-metrics, whose figures have no noise', 'Leave it out')
  if (publishScores) throw refuse('--publish-scores, whose groups have no noise', 'Leave it out')
  if (publishOwn) throw refuse('--publish-own, whose figures have no noise', 'Leave it out')
  if (ledger === false) throw refuse('--no-ledger', 'Leave it out')
  checkPrivateLearner(swarm, learner)
  if (!bringsLearner(options) && dataset !== undefined && settings.task.data === 'mnist')
    throw refuse('--dataset with task.data: mnist', 'Leave it out, or ask the founder for task.data: own')
  const found = protectedUnit(settings)
  if (bringsLearner(options) && found !== 'sample')
    throw refuse(
      `a script or a learner, which does not know that each ${found} is one record`,
      'Let medoid train the model, or ask the founder for a swarm that a script has founded',
    )
  if (unit === undefined || found === unitOfGroup(unit)) return

  // A state directory keeps the unit of an earlier start.
  const dropUnit =
    remembered?.unit === undefined ? 'leave out --unit' : 'start without --unit in a new --data directory'
  const remedy = remedyForGroup(settings, unit, dropUnit)
  throw privacyError({ code: 'PRIVACY_OTHER_UNIT', found, expected: unitOfGroup(unit), remedy })
}

/** Checks that a member's own learner adds noise exactly if the swarm is private. @throws PRIVACY_* */
export function checkPrivateLearner({ settings }: ResolvedSwarm, learner: DaemonOptions['learner']): void {
  if (learner === undefined) return
  if (settings.privacy !== undefined && !isPrivateLearner(learner))
    throw privacyError({
      code: 'PRIVACY_UNSUPPORTED',
      subject: 'a script or a learner that adds no noise',
      remedy:
        'Train by swarm.privateStep in TensorFlow.js or by swarm.private_gradient in PyTorch (docs/guides/privacy.md), or let medoid train the model as an ONNX file',
    })
  if (settings.privacy === undefined && isExternal(learner) && learner.isPrivate)
    throw privacyError({
      code: 'PRIVACY_NOT_OFFERED',
      subject: 'The swarm has no privacy section',
      cause: 'the script declares itself private',
      remedy: 'Take part only in a swarm from medoid init --script --private',
    })
}
