/** `medoid init`: creates a commented swarm file and the founder's key. */

import { access } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { shortStanding } from '../../agreement/standing-text.ts'
import { daemonError } from '../../daemon/errors.ts'
import { chooseStateDirectory } from '../../daemon/launch/choose-state-directory.ts'
import {
  continuedSettings,
  copyKeyAndModel,
  divergenceWarning,
  readEarlierRun,
  takeOverOptions,
} from '../../daemon/launch/take-over.ts'
import { roundLimitAssignments } from '../../daemon/round-limit/durations.ts'
import { findExposure } from '../../daemon/state/exposed-secret.ts'
import { readKey, storeKey } from '../../daemon/state/key.ts'
import { keyPath } from '../../daemon/state/key-place.ts'
import { makeStateDirectory } from '../../daemon/state/state-directory.ts'
import { listSome } from '../../data/findings.ts'
import { exampleTrainer } from '../../model/trainer/script-language.ts'
import { isModelFile } from '../../model/training/open-model.ts'
import { isPeerId, newIdentity } from '../../peer/identity.ts'
import { swarmIdOf } from '../../peer/membership/swarm-document.ts'
import type { LearnRule } from '../../settings/choices.ts'
import { assumedRecords, defaultEpsilon, shareOfMnist } from '../../settings/defaults/private-training.ts'
import { missingRampsNote } from '../../settings/defaults/ramps.ts'
import { applyAssignments } from '../../settings/init/assignments.ts'
import { continuedSwarm } from '../../settings/init/continued-swarm.ts'
import { readFactsFile } from '../../settings/init/facts-file.ts'
import { newSwarm, withFlagDefaults } from '../../settings/init/new-swarm.ts'
import { readOwnRule } from '../../settings/init/own-rule-file.ts'
import { idleWaitWarning } from '../../settings/swarm-file/absent-members.ts'
import { withDirectory } from '../../settings/swarm-file/data-directory.ts'
import { toleranceLines } from '../../settings/swarm-file/describe-tolerance.ts'
import { withFormat } from '../../settings/swarm-file/file-format.ts'
import { idleModelWarnings, idleSettingWarnings } from '../../settings/swarm-file/idle-settings.ts'
import { checkNewSwarm } from '../../settings/swarm-file/mda-on-models.ts'
import { ownRuleSetting } from '../../settings/swarm-file/own-rule-setting.ts'
import { checkPrivateSettings, missingFacts, protectedUnit } from '../../settings/swarm-file/private-swarm.ts'
import {
  assessSwarm,
  checkFounder,
  editionWarning,
  type ResolvedSwarm,
} from '../../settings/swarm-file/resolve-swarm.ts'
import { formatShortSwarmFile, shortSettings } from '../../settings/swarm-file/short-swarm-file.ts'
import {
  formatSwarmDescription,
  formatSwarmFile,
  resolveOwnSwarm,
} from '../../settings/swarm-file/swarm-file.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { commandError } from '../../util/command-errors.ts'
import { valueAt, withSettings } from '../../util/settings-table.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { writeFileAtomic } from '../../util/write-file.ts'
import { equalWeightsNote, fedAdamNote, optimiserNote } from './check.ts'
import { learnRuleLines } from './learn-rule-lines.ts'

export interface InitFlags {
  /** The swarm file to create. */
  readonly file: string
  /** The founder's state directory. @default the directory that `medoid up` chooses for this swarm file */
  readonly data?: string
  /** Settings that differ from the defaults, such as `n=7` or `training.steps=200`. */
  readonly set: readonly string[]
  /** The peer ids of the other members. Nobody else may then join. */
  readonly admit?: readonly string[]
  /** The file with the user's own rule for gradients. */
  readonly rule?: string
  /** Whether to write only the settings that count for a training script. */
  readonly script?: boolean
  /** Whether the file explains every setting. */
  readonly allSettings?: boolean
  /** Selects the protocol LEARN with this rule. */
  readonly learn?: LearnRule | undefined
  /** The limit on training in one round, such as `3h`. */
  readonly roundLimit?: string
  readonly private?: boolean
  /** About how many records a member of a private swarm has. */
  readonly records?: number
  /** A file with the section `data`. */
  readonly facts?: string
  /** The state directory of an earlier run, whose settings, key and model the new swarm takes over. */
  readonly from?: string
}

/**
 * Creates the swarm file, and the founder's key if it does not exist yet.
 *
 * @throws SWARM_FILE_EXISTS, SWARM_*, COMMAND_BAD_OPTION
 */
export async function init({ file, set, ...flags }: InitFlags, print: (line: string) => void): Promise<void> {
  const ownRule = flags.rule === undefined ? undefined : await readOwnRule(flags.rule)
  const { records } = flags
  const assignments = [
    ...(flags.private ? [`privacy.epsilon=${defaultEpsilon}`] : []),
    ...(flags.facts === undefined ? [] : await readFactsFile(flags.facts)),
    ...(flags.admit === undefined ? [] : admitOnly([...new Set(flags.admit)])),
    ...roundLimitAssignments(flags.roundLimit),
    ...set,
    ...(ownRule === undefined ? [] : [`agreement.rule=${ownRuleSetting(ownRule)}`]),
  ]
  if (records !== undefined && (records === 0 || !isPrivate(assignments))) {
    const allowed = 'at least 1, and only with --private'
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: '--records', value: `${records}`, allowed })
  }
  const earlier = flags.from === undefined ? undefined : await readEarlierRun(flags.from)
  // The earlier model has seen the records without any protection.
  if (earlier !== undefined && earlier.settings.privacy === undefined && isPrivate(assignments))
    throw commandError({ code: 'COMMAND_CONFLICT', options: '--from and --private' })
  const isForScript = flags.script === true || earlier?.hasScript === true
  const { swarm: draft, notes } =
    earlier === undefined
      ? { swarm: newSwarm(withFlagDefaults(assignments, flags), records), notes: [] }
      : continuedSwarm(continuedSettings(earlier, file), assignments, isForScript)
  const stated = earlier === undefined ? statedSettings(draft) : applyAssignments(assignments)
  const written = shortSettings(draft, stated, isForScript)
  const swarm = resolveOwnSwarm(written, { isForScript })
  checkNewSwarm(swarm)
  checkPrivateSettings(swarm)
  const missing = missingFacts(swarm.settings)
  const { settings, modelKind, plan } = swarm
  if (await exists(file)) throw daemonError({ code: 'SWARM_FILE_EXISTS', path: file })
  const { model } = settings
  // Built-in models may also have `modelKind` `file`, because members get them as a file.
  const isCopied = earlier !== undefined && model === continuedSettings(earlier, file).model
  if (
    typeof model === 'string' &&
    isModelFile(model) &&
    !isCopied &&
    !(await exists(resolve(dirname(file), model)))
  ) {
    const allowed = `an existing file, with a path relative to the folder of ${file}`
    throw commandError({ code: 'COMMAND_BAD_OPTION', option: 'model', value: model, allowed })
  }
  const choice = { isNewRun: true, peer: earlier?.peer }
  const data = flags.data ?? (await chooseStateDirectory({ kind: 'found', swarm }, choice))
  await makeStateDirectory(data)
  const divergence = earlier && (await divergenceWarning(earlier))
  if (earlier !== undefined) await copyKeyAndModel(earlier, data, file)
  const { peer } = (await readKey(data)) ?? (await storeKey(data, await newIdentity()))
  if (flags.admit?.includes(peer)) throw badAdmission(peer)
  checkFounder(swarm, peer, flags.script === true && settings.weights === 'none')
  await writeFileAtomic(
    file,
    flags.allSettings
      ? withFormat(formatSwarmFile(withDirectory(swarm)), 'swarm-1')
      : formatShortSwarmFile(written, isForScript),
  )
  print(`swarm file   ${file}`)
  if (earlier?.model !== undefined)
    print(
      `weights      ${settings.weights}: the model of round ${earlier.model.step}. The new run counts its rounds from 1`,
    )
  print(`key          ${keyPath(data)} (the founder's identity: back it up, and keep it secret)`)
  print(`founder      ${peer}`)
  const id = swarmIdOf({ description: formatSwarmDescription(settings), founder: peer })
  const continuesScript = earlier !== undefined && modelKind === 'own'
  if (!flags.script)
    print(
      `swarm id     ${modelKind === 'file' || continuesScript ? 'medoid up prints it, once it has read the model' : id}`,
    )
  const { standing, sentence } = assessSwarm({
    ...swarm,
    plan: { ...plan, rule: ownRule?.rule ?? plan.rule },
  })
  print(standing === 'proven' ? `proof        ${shortStanding(sentence, false)}` : `no proof     ${sentence}`)
  const founded = { ...swarm, document: { founder: peer } }
  for (const line of toleranceLines(founded, 13)) print(line)
  for (const note of [...notes, ...(earlier?.voteNotes ?? [])]) print(`note         ${note}`)
  for (const warning of repeatedAdmissions(flags.admit)) print(`warning      ${warning}`)
  for (const warning of [divergence, earlier?.lostOptions])
    if (warning !== undefined) print(`warning      ${warning}`)
  const exposure = await findExposure(keyPath(data))
  if (exposure !== undefined) print(`warning      ${exposure.message}`)
  for (const warning of [editionWarning(draft), idleWaitWarning(founded)])
    if (warning !== undefined) print(`warning      ${warning.message}`)
  for (const note of fewMembersNote(settings, standing)) print(`note         ${note}`)
  const hasOwnLearner = isForScript || continuesScript
  const idle = hasOwnLearner
    ? statedIdleWarnings(swarm, assignments)
    : idleModelWarnings(swarm, applyAssignments(set))
  for (const { message } of idle) print(`warning      ${message}`)
  for (const line of learnRuleLines(flags.learn, swarm, assignments)) print(line)
  for (const note of [...fedAdamNote(swarm), ...equalWeightsNote(swarm)]) print(`note         ${note}`)
  const modelSentences = [...optimiserNote(settings.training), ...missingRampsNote(settings)]
  if (!hasOwnLearner) for (const note of modelSentences) print(`note         ${note}`)
  if (earlier?.tables !== undefined && settings.lookupTables === 'auto')
    print(
      `note         lookupTables is auto. The earlier run had the tables ${listSome(earlier.tables)}; if you had named any of them, list them again`,
    )
  for (const note of privacyNotes(swarm, missing, flags)) print(`privacy      ${note}`)
  // Without --data, `medoid up` finds the directory as this function does.
  const directory = flags.data === undefined ? [] : ['--data', flags.data]
  const dataset = withDirectory(swarm).task.data === 'own' ? ['--dataset', 'PATH'] : []
  const trainer = hasOwnLearner ? ['--trainer', exampleTrainer()] : []
  const code = [...trainer, ...(flags.rule === undefined ? [] : ['--rule', flags.rule])]
  const kept = earlier === undefined ? [] : takeOverOptions(earlier, settings, data)
  // A private script's ledger is that of its data.
  const charged = hasOwnLearner && settings.privacy !== undefined ? ['--dataset', 'PATH'] : dataset
  const options = kept.includes('--dataset') ? kept : [...kept, ...charged]
  const up = medoidCommand('up', '--swarm', file, ...directory, ...options, ...code)
  if (earlier?.options?.network.dialOnly && settings.n > 1)
    print(
      'note         this member had --dial-only, but a founder opens a port. Choose its address with --listen',
    )
  const datasets = Array.from({ length: settings.n }, () => dataset).flat()
  const rehearse = medoidCommand('rehearse', '--swarm', file, ...datasets, ...code)
  if (standing !== 'proven' || missing.length > 0) print(`next         ${medoidCommand('check', file)}`)
  else if (settings.privacy === undefined) {
    // Programs take the command of `up` from the line `next`, so the rehearsal has a label of its own.
    if (flags.script) print(`try first    ${rehearse}`)
    print(`next         ${up}`)
  } else {
    print(`next         ${rehearse}`)
    print(`then         ${up}`)
    print(
      '             up permanently spends the whole privacy budget of the data, unless --budget names a larger one',
    )
  }
  if (settings.task.data === 'mnist' && trainer.length === 0)
    print('             with your own script, add --trainer COMMAND; init --script writes a file for that')
}

export function fewMembersNote({ n, f }: ResolvedSwarm['settings'], standing: string): string[] {
  if (standing === 'proven' || n > 3 || f === 0) return []
  return ['fewer than 4 members cannot outvote an attacker. If all trust each other, write f: 0 in the file']
}

/** Returns the unchecked settings from which `newSwarm` has made `swarm`. */
export function statedSettings({ filled, dataset }: ResolvedSwarm): unknown {
  return withSettings(filled?.written, dataset === undefined ? {} : { 'task.data': dataset })
}

/** Returns the warnings about the assignments that have no effect on a script. */
export function statedIdleWarnings(swarm: ResolvedSwarm, assignments: readonly string[]): CodedError[] {
  const written = applyAssignments(assignments)
  return idleSettingWarnings({ ...swarm, written }, (names) => valueAt(written, names) !== undefined)
}

/** Returns the assignments of a swarm that consists of the founder and these peers. */
export function admitOnly(peers: readonly string[]): string[] {
  for (const peer of peers) if (!isPeerId(peer)) throw badAdmission(peer)
  return [`n=${peers.length + 1}`, 'membership.policy=listed', `membership.peers=[${peers}]`]
}

/** Returns a warning for each id that `--admit` lists more than once. */
export function repeatedAdmissions(peers: readonly string[] = []): string[] {
  const repeated = new Set(peers.filter((peer, i) => peers.indexOf(peer) < i))
  return Array.from(
    repeated,
    (peer) =>
      `--admit repeats ${peer}, which counts as one member. Each member needs its own key: ${medoidCommand('key', '--data', 'DIR')}`,
  )
}

export function badAdmission(value: string): Error {
  const allowed = "the ids that medoid key prints at the other members, without the founder's"
  return commandError({ code: 'COMMAND_BAD_OPTION', option: '--admit', value, allowed })
}

function privacyNotes(
  swarm: ResolvedSwarm,
  missing: readonly string[],
  { records, script }: Pick<InitFlags, 'records' | 'script'>,
): string[] {
  const { privacy } = swarm.settings
  if (privacy === undefined) return []
  const isAssumed = !script && (records ?? shareOfMnist(swarm)) === undefined
  return [
    `epsilon ${privacy.epsilon}, delta ${privacy.delta} for each ${protectedUnit(swarm.settings)}; medoid check says what that costs`,
    ...(script
      ? ['the script must train by private steps, so an ordinary loop is refused: see docs/guides/privacy.md']
      : []),
    ...(isAssumed
      ? [`the learning rate suits ${assumedRecords} records per member; --records N chooses another`]
      : []),
    ...missing.map(
      (facts) => `the file must still state ${facts}; medoid data PATH --swarm FILE --draft drafts them`,
    ),
  ]
}

const isPrivate = (set: readonly string[]) => set.some((text) => /^privacy[.=]/.test(text))

async function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  )
}
