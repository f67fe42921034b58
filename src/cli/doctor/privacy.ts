/** The check of `medoid doctor` on privacy. It reads the ledger, and writes nothing. */

import type { PrivacyFlags } from '../../daemon/launch/origin-options.ts'
import { publicFacts } from '../../daemon/learner/data-facts.ts'
import {
  checkPrivateMember,
  readPrivacyChoices,
  requireNoPromise,
} from '../../daemon/start/privacy-choices.ts'
import { readMembership } from '../../daemon/state/state-directory.ts'
import { recordsOf } from '../../model/private/records.ts'
import type { Trainer } from '../../model/trainer/trainer.ts'
import { openSamples } from '../../model/training/open-training.ts'
import { swarmIdOf } from '../../peer/membership/swarm-document.ts'
import { Ledger } from '../../privacy/ledger.ts'
import { locateLedger } from '../../privacy/open-ledger.ts'
import { planRun } from '../../privacy/spending.ts'
import { shareOfMnist } from '../../settings/defaults/private-training.ts'
import { privacyTarget, protectedUnit } from '../../settings/swarm-file/private-swarm.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import {
  budgetLine,
  countParameters,
  forecastLines,
  forecastPrivacy,
  ledgerBalance,
} from '../swarm/privacy-forecast.ts'
import type { ReportFinding } from './checks.ts'

interface PrivacyCheck {
  /** Whether this peer's data have passed their check. */
  readonly hasData: boolean
  /** The number of trained parameters, if the model has been tried. */
  readonly parameters: number | undefined
  /** The script, if there is one. */
  readonly learner?: Trainer | undefined
  readonly say: ReportFinding
}

/** @throws PRIVACY_* */
export async function checkPrivacy(
  swarm: ResolvedSwarm,
  flags: PrivacyFlags & { readonly data: string; readonly dataset?: string },
  { hasData, parameters, learner, say }: PrivacyCheck,
): Promise<void> {
  // The swarm to check need not be the one to which the state directory belongs.
  const options = { ...flags, learner, isMember: swarm.isContinuing === true }
  const choices = await readPrivacyChoices(options)
  const target = privacyTarget(swarm, choices.epsilon)
  if (target === undefined) return requireNoPromise(options, choices)
  checkPrivateMember(swarm, options, choices)
  const forecast = forecastPrivacy(swarm, {
    epsilon: choices.epsilon,
    parameters: learner?.dimension ?? parameters ?? (await countParameters(swarm)),
    ...(learner && { model: "the script's model" }),
    records:
      learner?.privateRecords ??
      shareOfMnist(swarm) ??
      (hasData ? await countRecords(swarm, flags.dataset) : undefined),
  })
  for (const line of forecast ? forecastLines(forecast) : []) say('ok', line)
  for (const warning of forecast?.warnings ?? []) say('warning', warning)
  if (choices.dataset === undefined) return
  const { path, ledger: found } = await locateLedger(choices)
  const budget = found?.budgetFor(flags.budget, target.epsilon) ?? flags.budget ?? target.epsilon
  const ledger = found?.budget === budget ? found : Ledger.draft(path, budget)
  say('ok', ledgerBalance(ledger, target).sentence)
  if (forecast && ledger.length === 0) say('ok', budgetLine(forecast))
  const document = (await readMembership(flags.data))?.document
  const begun = document && ledger.runOf(swarmIdOf(document))
  if (begun && begun.charged < begun.steps)
    return say(
      'ok',
      `the run in ${flags.data} has spent the budget for ${begun.charged} of ${begun.steps} steps, and can go on`,
    )
  ledger.requireRoomFor(planRun({ ...target, swarm: 'a new run', unit: protectedUnit(swarm.settings) }))
}

async function countRecords(
  { settings, keepsJointReading }: ResolvedSwarm,
  source: string | undefined,
): Promise<number | undefined> {
  if (source === undefined) return undefined
  const samples = settings.data
  const { train, close } = await openSamples({
    source,
    samples,
    facts: publicFacts(settings, samples),
    heldOutKey: 'any',
    isolated: !keepsJointReading,
  })
  try {
    return recordsOf(train.size, await train.readUnits?.()).count
  } finally {
    await close()
  }
}
