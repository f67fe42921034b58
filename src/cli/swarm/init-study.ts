/** `medoid init --study`: creates a commented study file and the founder's key. */

import { existsSync } from 'node:fs'
import { shortStanding } from '../../agreement/standing-text.ts'
import { daemonError } from '../../daemon/errors.ts'
import { roundLimitAssignments } from '../../daemon/round-limit/durations.ts'
import { findExposure } from '../../daemon/state/exposed-secret.ts'
import { readKey, storeKey } from '../../daemon/state/key.ts'
import { keyPath } from '../../daemon/state/key-place.ts'
import { makeStateDirectory } from '../../daemon/state/state-directory.ts'
import { exampleTrainer } from '../../model/trainer/script-language.ts'
import { newIdentity } from '../../peer/identity.ts'
import { studyDirectory } from '../../settings/choices.ts'
import { defaultEpsilon } from '../../settings/defaults/private-training.ts'
import { applyAssignments, parseAssignment } from '../../settings/init/assignments.ts'
import { newSwarm, withFlagDefaults } from '../../settings/init/new-swarm.ts'
import { toleranceLines } from '../../settings/swarm-file/describe-tolerance.ts'
import { checkNewSwarm } from '../../settings/swarm-file/mda-on-models.ts'
import { checkPrivateSettings } from '../../settings/swarm-file/private-swarm.ts'
import { chooseDefaults, type ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import { shortSettings } from '../../settings/swarm-file/short-swarm-file.ts'
import { checkVariations } from '../../study/feasibility.ts'
import { formatStudyFile } from '../../study/format-study-file.ts'
import { parseStudyDraft, withNewSites } from '../../study/rehearsed-study.ts'
import { completeTerms, parseStudyFile } from '../../study/study-file.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { withSettings } from '../../util/settings-table.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { equalWeightsNote } from './check.ts'
import {
  admitOnly,
  badAdmission,
  fewMembersNote,
  type InitFlags,
  repeatedAdmissions,
  statedIdleWarnings,
  statedSettings,
} from './init.ts'
import { learnRuleLines } from './learn-rule-lines.ts'

export interface InitStudyFlags extends InitFlags {
  readonly study?: boolean
  /** Assignments such as `seed=[1, 2]`, for `study.vary`. */
  readonly vary: readonly string[]
}

const isTerm = (assignment: string) => assignment.startsWith('study.')

/**
 * Without `--admit` the file is a draft: it lists no sites, so it can only be rehearsed.
 *
 * @throws SWARM_*, COMMAND_BAD_OPTION
 */
export async function initStudy(flags: InitStudyFlags, print: (line: string) => void): Promise<void> {
  const { file, admit, set, data = studyDirectory } = flags
  if (!flags.study)
    throw commandError({
      code: 'COMMAND_BAD_OPTION',
      option: '--study',
      allowed: 'given along with --vary',
    })
  if (existsSync(file)) throw daemonError({ code: 'SWARM_FILE_EXISTS', path: file })
  const assignments = [
    ...(flags.private ? [`privacy.epsilon=${defaultEpsilon}`] : []),
    ...(admit === undefined ? [] : admitOnly([...new Set(admit)])),
    ...roundLimitAssignments(flags.roundLimit),
    ...set.filter((text) => !isTerm(text)),
  ]
  const swarm = newSwarm(withFlagDefaults(assignments, { ...flags, script: true }))
  checkNewSwarm(swarm)
  checkPrivateSettings(swarm)
  const varied = flags.vary.map((text) => parseAssignment(text, 'seed=[1, 2]'))
  const vary = Object.fromEntries(varied.map(({ name, value }) => [name, value]))

  await makeStateDirectory(data)
  const { peer: founder } = (await readKey(data)) ?? (await storeKey(data, await newIdentity()))
  if (admit?.includes(founder)) throw badAdmission(founder)
  const allowsEvaluations = !swarm.settings.privacy
  const study = { founder, vary, ...(allowsEvaluations && { evaluations: true }) }
  const terms = completeTerms(applyAssignments(set.filter(isTerm), { study }).study)
  const text = formatStudyFile(shortSettings(swarm, statedSettings(swarm), true), swarm.settings, terms)
  const warnings = [...(await checkNewStudy(text, flags)), ...statedIdleWarnings(swarm, assignments)]
  await writeFileAtomic(file, text, { create: true })

  const { standing, sentence } = swarm.protocol.assess(swarm.plan)
  const options = [
    ...['--code', 'FOLDER', '--trainer', exampleTrainer()],
    ...(swarm.settings.privacy === undefined ? [] : ['--dataset', 'PATH', '--budget', 'EPSILON']),
  ]
  print(`study file   ${file} (check its section study, and send it to all sites along with the script)`)
  print(`key          ${keyPath(data)} (the founder's identity: back it up, and keep it secret)`)
  print(`founder      ${founder}`)
  print(standing === 'proven' ? `proof        ${shortStanding(sentence, false)}` : `no proof     ${sentence}`)
  for (const line of toleranceLines(withListedSites(swarm), 13)) print(line)
  for (const note of [...fewMembersNote(swarm.settings, standing), ...equalWeightsNote(swarm)])
    print(`note         ${note}`)
  for (const { message } of warnings) print(`warning      ${message}`)
  const exposure = await findExposure(keyPath(data))
  if (exposure !== undefined) print(`warning      ${exposure.message}`)
  for (const line of learnRuleLines(flags.learn, swarm, assignments)) print(line)
  for (const warning of repeatedAdmissions(admit)) print(`warning      ${warning}`)
  if (admit === undefined) {
    print(
      'sites        none yet: before study up, set membership.policy to listed, and put their ids into membership.peers',
    )
    print(`next         ${medoidCommand('study', 'rehearse', file, ...options)}`)
    return
  }
  const place = ['--listen', '/ip4/0.0.0.0/tcp/4001', ...(flags.data === undefined ? [] : ['--data', data])]
  print(`next         ${medoidCommand('study', 'up', file, ...options, ...place)}`)
}

/** Every study has a place for each of its sites, also if a draft does not list them yet. */
function withListedSites(swarm: ResolvedSwarm): ResolvedSwarm {
  const { settings, filled } = swarm
  const listed = { ...settings, membership: { ...settings.membership, policy: 'listed' as const, peers: [] } }
  const chosen = chooseDefaults(withSettings(filled?.written, { membership: listed.membership }), true)
  return { ...swarm, settings: withSettings(listed, chosen) as typeof listed }
}

/** Returns the warnings. @throws SWARM_*, GAR_* */
async function checkNewStudy(text: string, { admit }: InitFlags): Promise<CodedError[]> {
  return checkVariations(admit ? parseStudyFile(text) : await withNewSites(parseStudyDraft(text)))
}
