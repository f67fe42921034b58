/** `medoid check`: what is proven for a swarm file. */

import { realpath } from 'node:fs/promises'
import { effectiveLate } from '../../agreement/contraction.ts'
import type { Guarantee, PhaseGuarantee } from '../../agreement/guard.ts'
import { claimsContraction } from '../../agreement/profile.ts'
import { scriptProtocol } from '../../daemon/learner/script-facts.ts'
import { longestRun, longestRunLines } from '../../daemon/round-limit/longest-run.ts'
import { requireGuarantee } from '../../daemon/start/check-settings.ts'
import { readVerifiedRoster } from '../../daemon/state/damage/signed-files.ts'
import { bookmarkPath, readMembership } from '../../daemon/state/state-directory.ts'
import { clampedText } from '../../gar/clamp.ts'
import { isModelFile, openModel } from '../../model/training/open-model.ts'
import { warningsOfFile } from '../../model/use/export-warnings.ts'
import { readBookmark } from '../../privacy/bookmarks.ts'
import { locateLedger } from '../../privacy/open-ledger.ts'
import type { Protocol } from '../../protocols/protocol.ts'
import { parseProtocol } from '../../protocols/protocol-table.ts'
import { shareOfMnist } from '../../settings/defaults/private-training.ts'
import { idleWaitWarning } from '../../settings/swarm-file/absent-members.ts'
import { withDirectory } from '../../settings/swarm-file/data-directory.ts'
import { describeDefences } from '../../settings/swarm-file/describe-defences.ts'
import { toleranceLines } from '../../settings/swarm-file/describe-tolerance.ts'
import { describeGradientSize, knowsModelSize } from '../../settings/swarm-file/gradient-size.ts'
import { idleModelWarnings, idleSettingWarnings } from '../../settings/swarm-file/idle-settings.ts'
import { checkNewSwarm } from '../../settings/swarm-file/mda-on-models.ts'
import { isOwnRuleSetting } from '../../settings/swarm-file/own-rule-setting.ts'
import { checkPrivateSwarm, privacyTarget } from '../../settings/swarm-file/private-swarm.ts'
import {
  assessSwarm,
  type ResolvedSwarm,
  withScriptDefaults,
} from '../../settings/swarm-file/resolve-swarm.ts'
import {
  formatSwarmFile,
  parseSwarmDescription,
  parseSwarmFile,
  readSwarmFile,
} from '../../settings/swarm-file/swarm-file.ts'
import { readStudyToCheck } from '../../study/checked-study.ts'
import { checkFeasible, expiryWarnings } from '../../study/feasibility.ts'
import { reasonOf } from '../../util/coded-error.ts'
import { fitColumns } from '../../util/fit-columns.ts'
import {
  budgetLine,
  countParameters,
  forecastLines,
  forecastPrivacy,
  type KnownSizes,
  ledgerBalance,
} from './privacy-forecast.ts'
import { askScriptSizes } from './script-sizes.ts'

export interface CheckFlags {
  /** A swarm file, a study file, or a state directory. */
  readonly file: string
  /** Whether to accept a swarm for which nothing is proven. */
  readonly outsideProof: boolean
  /** The number of a member's records, for the noise ratio of a private swarm. */
  readonly records?: number
  /** A training script, whose parameters and records then count for the noise ratio. */
  readonly trainer?: string
  /** The data for that script. */
  readonly dataset?: string
  readonly json: boolean
  /** Whether to print only the settings, with all defaults. */
  readonly settings?: boolean
}

/**
 * Prints what is proven for the swarm.
 *
 * @throws AGREEMENT_* after printing, if `medoid up` would refuse the swarm
 * @throws SWARM_*, GAR_*, MODEL_*, PRIVACY_* before printing, if the swarm file or its model is invalid
 */
export async function check(
  flags: CheckFlags,
  print: (line: string) => void,
  signal?: AbortSignal,
): Promise<void> {
  const { file, outsideProof } = flags
  const isQuiet = flags.json || flags.settings
  const checked = await readStudyToCheck(file)
  if (checked === undefined) {
    const membership = await readMembership(file)
    if (membership !== undefined) await readVerifiedRoster(file, membership)
    const stored = membership?.document.description
    const swarm = stored === undefined ? await readSwarmFile(file) : parseSwarmDescription(stored)
    const isForScript = stored === undefined && (swarm.isForScript || flags.trainer !== undefined)
    return checkSwarm({ swarm, stored, isForScript }, flags, print, signal)
  }
  if (!isQuiet) print(`study      ${checked.note}`)
  await checkSwarm({ swarm: parseSwarmFile(checked.swarmText), isForScript: true }, flags, print, signal)
  if (!isQuiet) for (const warning of expiryWarnings(checked.study)) print(`warning    ${warning}`)
  const warnings = checkFeasible(checked.study, outsideProof)
  if (!isQuiet) for (const { message } of warnings) print(`warning    ${message}`)
}

interface CheckedSwarm {
  readonly swarm: ResolvedSwarm
  /** The signed description, if the swarm is that of a state directory. */
  readonly stored?: string | undefined
  /** Whether a script will found the swarm. */
  readonly isForScript: boolean
}

/** Returns the swarm with the protocol that a script's founder signs. */
function withScriptProtocol(swarm: ResolvedSwarm): ResolvedSwarm {
  return { ...swarm, protocol: parseProtocol(scriptProtocol(swarm.settings)) }
}

async function checkSwarm(
  { swarm: given, stored, isForScript }: CheckedSwarm,
  flags: CheckFlags,
  print: (line: string) => void,
  signal: AbortSignal | undefined,
): Promise<void> {
  const { file, outsideProof, json } = flags
  const swarm = isForScript ? withScriptProtocol(withScriptDefaults(given)) : given
  if (flags.settings)
    return print(
      json
        ? JSON.stringify(swarm.settings)
        : formatSwarmFile(withDirectory(swarm), stored !== undefined || undefined).trimEnd(),
    )
  checkNewSwarm(swarm)
  checkPrivateSwarm(swarm)
  const { model, seed, training, privacy } = swarm.settings
  const warn = ({ message }: Error) => process.stderr.write(`warning    ${message}\n`)
  const forecast = privacy && forecastPrivacy(swarm, await findSizes(swarm, flags, signal, warn))
  const isFile = stored === undefined && typeof model === 'string' && isModelFile(model)
  const warnings = isFile ? warningsOfFile(await openModel(model, { seed }), training) : []
  const ledger =
    privacy &&
    (await readBalance(swarm, stored && file, flags.dataset).catch((error) => ({
      sentence: reasonOf(error),
    })))
  const guarantee = assessSwarm(swarm)
  const report = checkReport(swarm, guarantee)
  const duration = guarantee.standing === 'impossible' ? null : longestRun(swarm, isForScript)
  if (json) print(JSON.stringify({ ...report, longestRun: duration, privacy: forecast, ledger }))
  else {
    const notes = [
      ...clampNote(swarm),
      ...fedAdamNote(swarm),
      ...describeGradientSize(swarm, knowsModelSize(swarm, isForScript)),
      ...equalWeightsNote(swarm),
      ...agreementNote(swarm, guarantee),
    ].map((note) => `note       ${note}`)
    const summary = [
      ...toleranceLines(swarm, 11),
      ...timingLines(swarm),
      ...(duration === null ? [] : longestRunLines(duration, swarm)),
      ...describeDefences({ ...swarm, isForScript }),
      ...notes,
    ]
    const lines = [
      ...formatCheck(report, swarm.protocol),
      ...summary,
      ...verdict[report.standing](report.sentence),
    ]
    for (const line of lines) print(line)
  }
  const idleWait = idleWaitWarning(swarm)
  if (!json && idleWait) print(`warning    ${idleWait.message}`)
  const idle = isForScript ? idleSettingWarnings(swarm) : idleModelWarnings(swarm)
  if (!json) for (const { message } of idle) print(`warning    ${message}`)
  if (!json && !isForScript) for (const note of optimiserNote(training)) print(`note       ${note}`)
  if (!json && forecast) for (const line of forecastLines(forecast)) print(`privacy    ${line}`)
  if (!json && forecast && flags.trainer === undefined && swarm.modelKind !== 'own')
    print('privacy    a script has another model, and so another noise ratio; --trainer COMMAND prints it')
  if (!json && forecast) print(`privacy    ${ledger?.sentence ?? budgetLine(forecast)}`)
  if (!json)
    for (const warning of [...warnings, ...(forecast?.warnings ?? [])]) print(`warning    ${warning}`)
  if (!json && swarm.settings.saveEverySteps === 0)
    print('warning    with saveEverySteps=0, a power cut of all members resets training to the initial model')
  requireGuarantee(swarm, outsideProof)
}

/** Reads the ledger of the state directory `data`, or of the data set. Returns undefined if nothing is charged yet. */
async function readBalance(swarm: ResolvedSwarm, data: string | undefined, given: string | undefined) {
  const remembered = data === undefined ? undefined : await readBookmark(bookmarkPath(data))
  const dataset = given === undefined ? remembered?.dataset : await realpath(given)
  const target = privacyTarget(swarm, remembered?.epsilon)
  if (target === undefined || (remembered ?? dataset) === undefined) return undefined
  const { ledger } = await locateLedger({ dataset, remembered, chosen: undefined })
  return ledger?.length ? ledgerBalance(ledger, target) : undefined
}

async function findSizes(
  swarm: ResolvedSwarm,
  { trainer: command, dataset, records }: CheckFlags,
  signal: AbortSignal | undefined,
  warn: (warning: Error) => void,
): Promise<KnownSizes> {
  const sizes =
    command === undefined
      ? { parameters: await countParameters(swarm), records: shareOfMnist(swarm) }
      : await askScriptSizes(swarm, { command, dataset, signal, warn })
  return { ...sizes, records: records || sizes.records }
}

/** Returns a one-line warning that the proofs assume SGD, or no lines if the optimiser is SGD. */
export function optimiserNote({ optimiser }: ResolvedSwarm['settings']['training']): string[] {
  if (optimiser.kind === 'sgd') return []
  return [`the proofs assume training.optimiser.kind=sgd; with ${optimiser.kind}, nothing is proven`]
}

/** Returns a one-line note if an attacker can make the members exchange the server optimiser's state. */
export function fedAdamNote({ plan }: ResolvedSwarm): string[] {
  if (plan.f === 0 || plan.serverOptimiser?.kind !== 'adam') return []
  return [
    'under FedAdam, one attacker can make each member send every other up to three whole models in each exchange of an agreement; nesterov needs no agreement before the end',
  ]
}

/** Returns a one-line note if the clamp would add to what is proven for the swarm's rule. */
function clampNote({ settings, protocol, plan }: ResolvedSwarm): string[] {
  const { rule } = settings.agreement
  if (plan.f === 0 || plan.rule.isInHonestRange || !protocol.recommendsClamp) return []
  // No contraction is proven for a clamped rule.
  if (protocol.hasProfiles && claimsContraction(plan, 'gradient')) return []
  const remedy = isOwnRuleSetting(rule)
    ? 'clamp: true in its ownRule'
    : `agreement.rule: ${clampedText(rule)}`
  return [
    `under ${rule}, an attacker can forge single coordinates; ${remedy} keeps each between honest values`,
  ]
}

function agreementNote({ protocol }: ResolvedSwarm, { standing }: Guarantee): string[] {
  if (!protocol.hasProfiles || standing !== 'proven') return []
  return ['the proof keeps honest models together. That they learn under attack is not proven']
}

export function equalWeightsNote({ protocol }: ResolvedSwarm): string[] {
  return protocol.hasProfiles ? ['under LEARN all members count equally, however many samples they have'] : []
}

/** The output of `medoid check --json`. */
export interface CheckReport {
  readonly protocol: string
  /** One entry for each server: the name of its role, such as `server`. Empty if the protocol has no servers. */
  readonly servers: readonly string[]
  /** The number of members that train. Servers are not counted. */
  readonly n: number
  readonly f: number
  /** The number of honest vectors that may be missing in a round (u in src/agreement/PROOFS.md). */
  readonly late: number
  readonly policy: string
  readonly profile: string
  readonly standing: Guarantee['standing']
  readonly sentence: string
  readonly phases: readonly PhaseReport[]
}

interface PhaseReport {
  readonly phase: string
  readonly rule: string
  readonly bound: string
  /** The smallest n that satisfies the condition in `bound`, such as `n >= 3f+1`; null if no n does. */
  readonly needed: number | null
  /** The proven factor by which a round shrinks the differences between honest vectors; null if nothing is proven. */
  readonly factor: number | null
  /** The quantity that shrinks by `factor`: `coordinate range` or `diameter`. Null if nothing is proven. */
  readonly of: string | null
  /** Where to find the proof of `factor`; null if nothing is proven. */
  readonly source: string | null
  /** How many exchanges this phase needs in the first training step, and how many in the last. */
  readonly rounds: { readonly first: number; readonly last: number }
  readonly standing: PhaseGuarantee['standing']
  readonly sentence: string
}

function checkReport(
  { settings, protocol, plan }: ResolvedSwarm,
  { standing, sentence, phases }: Guarantee,
): CheckReport {
  const { text, servers } = protocol
  const { n, f, policy, profile } = plan
  return {
    protocol: text,
    servers,
    n,
    f,
    late: effectiveLate(plan),
    policy,
    profile,
    standing,
    sentence,
    phases: phases.map(({ phase, rule, bound, needed, contraction, rounds, standing, sentence }) => ({
      phase,
      rule,
      bound,
      needed: Number.isFinite(needed) ? needed : null,
      factor: contraction?.factor ?? null,
      of: contraction?.measure ?? null,
      source: contraction?.source ?? null,
      rounds: { first: rounds(1), last: rounds(settings.training.steps) },
      standing,
      sentence,
    })),
  }
}

/** Formats the report as lines of text, apart from the verdict. */
function formatCheck(
  { protocol, servers, n, f, late, policy, profile, standing, sentence, phases }: CheckReport,
  { hasProfiles }: Protocol,
): string[] {
  return [
    `protocol   ${protocol}`,
    ...(servers.length === 0 ? [] : [`servers    ${servers.join(', ')}, besides the n that train`]),
    `swarm      n = ${n}, f = ${f}, u = ${late}, policy ${policy}${
      hasProfiles ? `, profile ${profile}` : ''
    }`,
    '',
    ...fitColumns([
      ['phase', 'rule', 'bound', 'needed n', 'factor', 'rounds', 'standing'],
      ...phases.map(({ phase, rule, bound, needed, factor, rounds, standing }) => [
        phase,
        rule,
        bound,
        needed === null ? '-' : String(needed),
        factor === null ? '-' : factor.toFixed(3),
        rounds.first === rounds.last ? String(rounds.last) : `${rounds.first} to ${rounds.last}`,
        standing,
      ]),
    ]),
    '',
    ...phases
      .filter((phase) => standing !== 'proven' || !sentence.includes(phase.sentence))
      .map(({ phase, sentence }) => `${phase.padEnd(10)} ${sentence}`),
  ]
}

/** Explains u. */
function timingLines({ plan }: ResolvedSwarm): string[] {
  if (plan.policy !== 'synchronous' || plan.n === 1) return []
  const meaning =
    plan.late === 0
      ? 'every honest member must answer before the deadline'
      : `up to ${plan.late} of the honest members may miss the same deadline`
  return [`timing     u = ${plan.late} (synchrony.late): ${meaning}`]
}

/** The guard joins its claims by semicolons. Each becomes a sentence on a line of its own. */
function proofLines(sentence: string): string[] {
  const [first, ...others] = sentence.split(/; |: (?=each exchange leaves|with f = 0)/)
  const capitalised = (claim: string) => claim.charAt(0).toUpperCase() + claim.slice(1)
  return [`proof      ${first}.`, ...others.map((claim) => `           ${capitalised(claim)}.`)]
}

/** Formats the last lines of `medoid check`, which say whether the swarm is proven, unproven or refused. */
const verdict: Readonly<Record<Guarantee['standing'], (sentence: string) => string[]>> = {
  proven: proofLines,
  'outside-proof': () => ['no proof   medoid up starts it only with --outside-proof'],
  impossible: () => ['refused    medoid up does not start it'],
}
