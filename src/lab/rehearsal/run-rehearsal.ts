/** Runs a whole swarm on this machine, with a process of `medoid up` for each member. */

import { writeFile } from 'node:fs/promises'
import { availableParallelism } from 'node:os'
import { dirname, join } from 'node:path'
import { takesFirstVectors } from '../../attack/attackers-first.ts'
import { parseAttack, requireOwnSamples } from '../../attack/parse-attack.ts'
import { verdictError } from '../../daemon/baseline/errors.ts'
import { asksForBaseline, idleOptions, trains } from '../../daemon/baseline/idle-options.ts'
import { testedOf } from '../../daemon/baseline/lone-learner.ts'
import { recommendModel } from '../../daemon/baseline/model-choice.ts'
import { canTrainAlone, type Outcome, showOutcome } from '../../daemon/baseline/outcome.ts'
import { ownPath } from '../../daemon/baseline/personalised-model.ts'
import { measuredOf } from '../../daemon/baseline/scores.ts'
import { findModelFiles } from '../../daemon/history/model-files.ts'
import { watchRun } from '../../daemon/history/page.ts'
import { readMetricOption } from '../../daemon/launch/origin-options.ts'
import { copiesNotice } from '../../daemon/project/script-folders.ts'
import { readMeasuredRun, roundLimitAdvice } from '../../daemon/round-limit/suggest-limit.ts'
import { requireGuarantee } from '../../daemon/start/check-settings.ts'
import { checkOutputFile, writeOutputFile } from '../../daemon/state/output-file.ts'
import { holdDirectory } from '../../daemon/state/state-directory.ts'
import { pooledStatusOf, type StoredScores, scoresFile } from '../../daemon/state/stored-scores.ts'
import type { Poison } from '../../data/sampling/poison.ts'
import type { Evaluation } from '../../model/learner.ts'
import type { BackendChoice } from '../../model/learner-options.ts'
import type { PooledStatus } from '../../results/scores/comparisons.ts'
import type { OwnResults } from '../../results/scores/own-results.ts'
import type { DaemonStatus } from '../../results/status/status.ts'
import { stateRoot } from '../../settings/choices.ts'
import { isScriptPath, readScriptFile } from '../../settings/script-file.ts'
import { checkPrivateSwarm } from '../../settings/swarm-file/private-swarm.ts'
import { formatSwarmFile } from '../../settings/swarm-file/swarm-file.ts'
import { commandError } from '../../util/command-errors.ts'
import { medoidCommand } from '../../util/shell-command.ts'
import { makeTemporaryDirectory } from '../../util/temporary-directory.ts'
import type { Screen } from '../../util/terminal/terminal.ts'
import { findReference, withComparedModels } from './compared-models.ts'
import { glossaryLines, learnGlossary } from './glossary.ts'
import { describeRules } from './idle-values.ts'
import { labelSkewAdvice, needsBalancedLoss } from './label-skew.ts'
import { LocalSwarm } from './local-swarm.ts'
import { openRehearsedProject, type RehearsedProject } from './member-folders.ts'
import {
  createMembers,
  listedSizeLines,
  type MemberChoices,
  type RehearsalMember,
  withMembers,
} from './members.ts'
import { demoResultLines, introduction, resultLines } from './output.ts'
import { poolsScores, readRehearsedScores } from './rehearsed-scores.ts'
import {
  type FinalStatus,
  type RehearsalReport,
  reportMember,
  withReachedRule,
  withSplits,
} from './report.ts'
import { backdoorSuccessAt, keepModel, modelSpread } from './trained-models.ts'
import { findVerdicts } from './verdicts.ts'

/** The options that `rehearse` and `demo` share. */
export interface RehearsalFlags {
  readonly backend: BackendChoice
  /** The JSON file for the report. */
  readonly report?: string
  /** Whether to serve the page of the run on this machine. */
  readonly page: boolean
  /** Whether to keep the temporary directory with keys, logs and models. */
  readonly keep: boolean
}

export interface Rehearsal extends RehearsalFlags, MemberChoices {
  /** Names the temporary directory, and the directory under `.medoid` in which the run is recorded for the page. */
  readonly kind: 'demo' | 'rehearsal'
  /** The command that starts the user's training script. */
  readonly trainer?: string
  /** How long to wait for an answer of the script, in seconds. */
  readonly trainerTimeout?: number
  readonly minCount?: number
  /** The file with the user's own rule, if the swarm uses one. */
  readonly ruleFile?: string | undefined
  readonly outsideProof?: boolean
  /** Whether a round goes on with fewer than n - f valid updates, as at a server of FedAvg. */
  readonly neverPauses?: boolean
  /** Whether members with their own data or script also train alone, for comparison. @default unless a script without `validate` trains */
  readonly baseline?: boolean
  /** Whether those members also make models of their own. @default true */
  readonly own?: boolean
  /** Whether they make those models by fine-tuning alone, without a baseline. @default false */
  readonly personalise?: boolean
  /** The metric of the verdicts and of those models, as for `up --metric`. */
  readonly metric?: string | undefined
  /** The threads of each daemon and of each script. @default a member's share of the processors */
  readonly threads?: number
  /** The directory to which the trained models are copied. Without it, they end with the temporary directory. */
  readonly out?: string
  /** The directory of the stress test to which this rehearsal belongs. */
  readonly testOut?: string
}

export interface RehearsalContext {
  readonly screen: Screen
  /** Ends the rehearsal and all its members. */
  readonly signal: AbortSignal
  /** Gets the notes and warnings on the scripts' files. @default the screen */
  readonly printOnFiles?: (line: string) => void
}

/**
 * Runs the swarm, prints its result, and writes the report. A run that diverges is a result, with `failure` set.
 *
 * @throws AGREEMENT_* if the guard refuses the swarm; ATTACK_* and COMMAND_* if an option is wrong
 * @throws COMMAND_PEER_FAILED if a member ends before its model is trained, or if its script keeps failing
 */
export async function runRehearsal(
  rehearsal: Rehearsal,
  context: RehearsalContext,
): Promise<RehearsalReport> {
  const { kind, swarm, attacks, trainer, datasets, out, testOut } = rehearsal
  const { screen, signal, printOnFiles = (line) => screen.print(line) } = context
  checkPrivateSwarm(swarm)
  requireGuarantee(swarm, rehearsal.outsideProof ?? false)
  const hasBackdoor = (await poisonsOf(rehearsal)).includes('backdoor')
  await checkOutputFile(rehearsal.report)
  const { path: root, remove } = await makeTemporaryDirectory(`medoid-${kind}-`)
  try {
    const members = await createMembers(root, rehearsal)
    const own = [root, out, testOut, rehearsal.report].filter((path) => path !== undefined)
    const memberCount = members.length
    await using project =
      trainer === undefined
        ? undefined
        : await openRehearsedProject({
            command: trainer,
            memberCount,
            datasets,
            own,
            print: printOnFiles,
            signal,
          })
    const { model, training, agreement } = swarm.settings
    const rules = describeRules(swarm)
    const trained = trainer === undefined ? model : "the script's model"
    screen.print(
      introduction(members.length, attacks, `${trained} for ${training.steps} rounds with ${rules}`),
    )
    if (kind === 'demo' && swarm.protocol.hasProfiles) for (const line of learnGlossary) screen.print(line)
    if (kind === 'demo')
      for (const line of glossaryLines([swarm.plan.rule.text, agreement.modelRule], attacks))
        screen.print(line)
    if (project !== undefined) screen.print(copiesNotice)
    for (const line of listedSizeLines(swarm.settings)) screen.print(line)
    const swarmFile = join(root, 'swarm.yaml')
    await writeFile(swarmFile, formatSwarmFile(withMembers(swarm, members), true))
    let keeping: Promise<(string | null)[]> | undefined
    const keep = () => (keeping ??= keepModels(members, out, screen))
    // Members also save their models when they are stopped.
    const ended = await runMembers(rehearsal, {
      ...context,
      root,
      members,
      swarmFile,
      project,
      keep,
    }).finally(keep)
    const kept = await keep()
    const { endings, scores } = ended
    const hasScores = (scores.pooled.pooledScores ?? scores.pooled.comparisons) !== undefined
    if (hasScores && out !== undefined) await scoresFile(out).write(scores.stored)
    const report = {
      ...(await reportOf(rehearsal, { ...ended, members, kept, hasBackdoor })),
      ...scores.pooled,
    }
    const advice = report.suggestsBalancedLoss ? [labelSkewAdvice(trainer)] : []
    const [founder] = members
    if (kind === 'rehearsal' && founder !== undefined)
      advice.push(...roundLimitAdvice([await readMeasuredRun(founder.data, endings)]))
    const result = kind === 'demo' ? demoResultLines(report) : resultLines(report, undefined, out)
    // The table numbers its rows by their place in the roster, which would misname the sites after a gap.
    if (rehearsal.leftOut === undefined) for (const line of [...advice, ...result]) screen.print(line)
    if (rehearsal.report !== undefined)
      await writeOutputFile(rehearsal.report, JSON.stringify(report, undefined, 2))
    signal.throwIfAborted()
    return report
  } finally {
    if (rehearsal.keep) screen.print(`kept: ${root}`)
    else await remove()
  }
}

/**
 * Returns what medoid does to the attackers' data. Loads attack scripts, so that an error in one is reported now, rather
 * than as the failure of a member.
 *
 * @throws COMMAND_BAD_OPTION for an attack that only poisons data, if the user's script reads them
 */
export async function poisonsOf({ attacks, trainer }: Rehearsal): Promise<Poison[]> {
  const poisons: Poison[] = []
  for (const text of new Set(attacks)) {
    const attack = isScriptPath(text) ? (await readScriptFile(text)).attack : parseAttack(text)
    requireOwnSamples(attack)
    const { poison, forgeAtLearner } = attack
    if (poison === undefined) continue
    if (trainer === undefined) poisons.push(poison)
    else if (forgeAtLearner === undefined)
      throw commandError({
        ...{ code: 'COMMAND_BAD_OPTION', option: '--attack', value: text },
        allowed: 'an attack on messages, such as sign-flip or alie',
        explanation:
          'medoid cannot poison data that the script of --trainer reads. To try poisoned data, give them to one member with --dataset.',
      })
  }
  return poisons
}

interface Members extends RehearsalContext {
  /** The temporary directory. */
  readonly root: string
  readonly members: readonly RehearsalMember[]
  readonly swarmFile: string
  readonly project: RehearsedProject | undefined
  /** Calls `keepModels`, but only once. */
  readonly keep: () => Promise<(string | null)[]>
}

async function runMembers(
  rehearsal: Rehearsal,
  { root, members, swarmFile, project, keep, screen, signal }: Members,
): Promise<Pick<EndedRun, 'endings' | 'seconds' | 'splits' | 'verdicts' | 'scores' | 'reference'>> {
  await using folders = await project?.copyFor(members)
  const startedAt = performance.now()
  const { threads = Math.max(1, Math.floor(availableParallelism() / members.length)) } = rehearsal
  const { neverPauses } = rehearsal
  const optionsOf = (member: RehearsalMember) => upOptions(rehearsal, folders?.commandOf(member))
  const outcomeFlags = { ...rehearsal, metric: readMetricOption(rehearsal) }
  const warned = new Set<string>()
  const warnOnce = ({ message }: Error) => {
    if (!warned.has(message)) screen.print(`warning: ${message}`)
    warned.add(message)
  }
  // The options concern the members that train.
  const onStatus = (status: DaemonStatus) =>
    (trains(status) ? idleOptions(outcomeFlags, status) : []).forEach(warnOnce)
  await using swarm = new LocalSwarm({
    members,
    optionsOf,
    folderOf: folders?.folderOf,
    threads,
    screen,
    neverPauses,
    onStatus,
  })
  const { seed, config } = rehearsal.swarm.settings
  using _running = holdDirectory(root)
  swarm.source.addNotes({ settings: { seed, config }, lockedDirectory: root })
  const directory = join(stateRoot, rehearsal.kind)
  const warn = (message: string) => screen.print(message)
  await using page = await watchRun(swarm.source, { directory, page: rehearsal.page, warn })
  if (page.url !== undefined) screen.print(`dashboard: ${page.url} (after the run: ${medoidCommand('open')})`)
  const endings = await swarm.run(swarmFile, signal).catch((error: unknown) => {
    swarm.source.addNotes({ earlyEnd: signal.aborted ? 'cancelled' : 'failed' })
    throw error
  })
  const seconds = (performance.now() - startedAt) / 1000
  const { splits } = swarm
  const show = (stored: StoredScores) => {
    const pooled = pooledStatusOf(stored)
    swarm.source.setPooled(pooled)
    return { stored, pooled }
  }
  const scores = show(await readRehearsedScores(members, rehearsal.swarm.settings))
  // The baselines need the room.
  await folders?.[Symbol.asyncDispose]()
  const baseline = asksForBaseline(outcomeFlags)
  const { own = true, trainer: command, trainerTimeout, backend } = rehearsal
  const { personalise: onlyFineTunes = false } = rehearsal
  // A second run of a script may take long, so the script or its user must ask for that.
  const isDefault = command === undefined || endings.some(({ validates }) => validates)
  const isAsked = onlyFineTunes ? isDefault : (baseline ?? isDefault)
  if (onlyFineTunes && !isAsked) warnOnce(verdictError({ code: 'COMMAND_NO_VALIDATION' }))
  else if (baseline === undefined && !isAsked && endings.some((ending) => canTrainAlone(ending, own)))
    warn('To compare with training alone, add --baseline. It runs each script a second time.')
  const script = project && { project, timeoutMs: trainerTimeout && trainerTimeout * 1000 }
  const options = { own, onlyFineTunes, metric: outcomeFlags.metric, script, backend, print: warn, signal }
  const ownResults = new Map<RehearsalMember, OwnResults>()
  const onOwnResults = publishesScores(rehearsal) ? ownResults.set.bind(ownResults) : undefined
  const verdicts = isAsked ? await findVerdicts(members, endings, { ...options, onOwnResults }) : undefined
  for (const [{ name }, outcome] of verdicts ?? [])
    swarm.source.addOutcome(name, { verdict: showOutcome(name, outcome), choice: recommendModel(outcome) })
  for (const [i, path] of (await keep()).entries()) {
    const [member, ending] = [members[i], endings[i]]
    if (path !== null && member && ending)
      swarm.source.addOutcome(member.name, { models: await findModelFiles(dirname(path), ending) })
  }
  if (ownResults.size === 0) return { endings, seconds, splits, scores, verdicts }

  const withData = members.filter((member) => ownResults.has(member) && !script && !onlyFineTunes)
  const reference = await findReference(withData, { backend, signal }, warn)
  const compared = show(withComparedModels(scores.stored, ownResults, reference))
  return { endings, seconds, splits, scores: compared, verdicts, reference }
}

/** Returns the path of each member's model in `out`, or null if it has saved none. */
async function keepModels(
  members: readonly RehearsalMember[],
  out: string | undefined,
  screen: Screen,
): Promise<(string | null)[]> {
  const kept: (string | null)[] = []
  if (out !== undefined) for (const member of members) kept.push(await keepModel(member, out))
  const first = kept.find((path) => path !== null)
  if (first !== undefined) screen.print(`models: ${out}, such as ${first}`)
  return kept
}

const publishesScores = ({ swarm, trainer, testOut }: Rehearsal): boolean =>
  testOut === undefined && poolsScores(swarm, trainer)

/** Returns the options of `medoid up` that a member gets from the rehearsal's. */
function upOptions(rehearsal: Rehearsal, trainer: string | undefined): string[] {
  const { backend, trainerTimeout, minCount, ruleFile, outsideProof } = rehearsal
  return [
    // The rehearsal finds the verdicts itself, so that they do not count as the swarm's time.
    ...['--backend', backend, '--no-baseline'],
    // A daemon logs each answer of its script at the level `debug`. `MemberLogs` needs these lines.
    ...(trainer === undefined ? [] : ['--trainer', trainer, '--log-level', 'debug']),
    ...(trainerTimeout === undefined ? [] : ['--trainer-timeout', `${trainerTimeout}`]),
    ...(minCount === undefined ? [] : ['--min-count', `${minCount}`]),
    ...(publishesScores(rehearsal) ? ['--publish-scores'] : []),
    ...(ruleFile === undefined ? [] : ['--rule', ruleFile]),
    ...(outsideProof ? ['--outside-proof'] : []),
  ]
}

interface EndedRun {
  readonly members: readonly RehearsalMember[]
  readonly endings: readonly FinalStatus[]
  readonly seconds: number
  /** For each member, the path of its kept model. */
  readonly kept: readonly (string | null)[]
  readonly hasBackdoor: boolean
  readonly splits: LocalSwarm['splits']
  readonly scores: { readonly stored: StoredScores; readonly pooled: PooledStatus }
  readonly reference?: ReadonlyMap<RehearsalMember, Evaluation>
  readonly verdicts: ReadonlyMap<RehearsalMember, Outcome> | undefined
}

async function reportOf(
  { swarm, ruleFile }: Rehearsal,
  { members, endings, seconds, kept, hasBackdoor, splits, verdicts, reference }: EndedRun,
): Promise<RehearsalReport> {
  const honest = endings.filter(({ attack }) => attack === undefined)
  const peers = []
  for (const [i, member] of members.entries()) {
    const ending = endings[i] as FinalStatus
    const isMeasured = hasBackdoor && ending.modelPath !== undefined
    const backdoorSuccess = isMeasured ? await backdoorSuccessAt(member) : null
    const { verdict = null, ownModel: own, fineTuning } = verdicts?.get(member) ?? {}
    const modelPath = kept[i] ?? null
    const ownModel = own && modelPath !== null ? { ...own, path: ownPath(dirname(modelPath)) } : null
    const central = reference?.get(member)
    const report = reportMember(member, ending, {
      ...(central && { reference: measuredOf(testedOf(central)) }),
      backdoorSuccess,
      verdict,
      modelPath,
      ownModel,
      ...(fineTuning && { fineTuning }),
    })
    const counted = withSplits(report, member, splits.get(member), swarm.plan.policy)
    peers.push(takesFirstVectors(swarm) ? withReachedRule(counted, honest) : counted)
  }
  const failure = honest.find(({ failure }) => failure !== undefined)?.failure ?? null
  const hasDiverged = honest.some(({ failure }) => failure?.code === 'AGREEMENT_DIVERGED')
  const { n, f, rule, modelRule, steps, model } = (endings[0] as FinalStatus).swarm
  const { protocol } = swarm.settings.agreement
  return {
    swarm: { n, f, rule: ruleFile ?? rule, modelRule, protocol, steps, model },
    seconds,
    spread: hasDiverged ? null : await modelSpread(honest.flatMap(({ modelPath }) => modelPath ?? [])),
    failure,
    ...(needsBalancedLoss(honest) && { suggestsBalancedLoss: true }),
    peers,
  }
}
