/** Checks a swarm's settings, and derives what a peer needs to run: the protocol, its parameters and the roles. */

import { isDeepStrictEqual } from 'node:util'
import type * as z from 'zod'
import type { Guarantee } from '../../agreement/guard.ts'
import { withOwnRuleCaveat } from '../../agreement/standing-text.ts'
import { fitsBuiltInModels, predictsClass } from '../../data/data-settings.ts'
import type { PeerId } from '../../messaging/mesh.ts'
import { parseBuiltInModel } from '../../model/built-in/built-in-models.ts'
import { modelShape } from '../../model/files/model-file.ts'
import { isModelFile } from '../../model/training/open-model.ts'
import { maxMembers } from '../../peer/limits/membership.ts'
import { findLookAlike } from '../../peer/membership/names.ts'
import { listRosterRoles, memberCount, type SwarmRoles } from '../../peer/membership/roster.ts'
import type { Protocol, ProtocolPlan } from '../../protocols/protocol.ts'
import { parseProtocol } from '../../protocols/protocol-table.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { firstProblem, rowsOf, valueAt, withSettings } from '../../util/settings-table.ts'
import { resolvePlan } from '../agreement.ts'
import type { ChosenValues } from '../defaults/draft.ts'
import { withChoices, withDefaults } from '../defaults/with-defaults.ts'
import { findCommitmentProblem } from '../defences.ts'
import { currentEdition, namesEarlierEdition } from '../edition.ts'
import { type ModelName, modelNames } from '../training.ts'
import { checkTables } from './choose-tables.ts'
import { swarmError } from './errors.ts'
import { type FileFormat, withoutFormat } from './file-format.ts'
import { checkLateModel, isOutline } from './outline.ts'
import { isOwnRuleSetting, matchOwnRule, type OwnRuleCopy, standInFor } from './own-rule-setting.ts'
import { swarmChoosers } from './swarm-defaults.ts'
import { allowedSteps, type SwarmInput, type SwarmSettings, swarmSchema } from './swarm-schema.ts'

/**
 * How the members of a swarm get the model.
 *
 * - `reference`: each member builds one of the demo's two models for small pictures. No file is sent.
 * - `file`: the founder sends an ONNX file to the members. The founder's operator supplies the file, or medoid
 *   generates it for a built-in model such as `resnet`.
 * - `own`: each member supplies the model and the training code itself. The settings give only the number of
 *   parameters.
 */
export type ModelKind = 'reference' | 'file' | 'own'

export interface ResolvedSwarm {
  /** The settings, with all defaults filled in. */
  readonly settings: SwarmSettings
  readonly modelKind: ModelKind
  readonly protocol: Protocol
  /** The settings that the guard and the protocol need. */
  readonly plan: ProtocolPlan
  /** All roles of the swarm, and the peers for which roles are reserved. */
  readonly roles: SwarmRoles
  /** A peer keeps messages of the current step, and of this many steps before and after it. */
  readonly window: number
  /** The directory that the founder's own swarm file names in `task.data`. It is not signed, and no member receives it. */
  readonly dataset?: string
  /** The key `format` of the swarm file, which `medoid init` writes. It is not signed. */
  readonly fileFormat?: FileFormat
  /** Whether the swarm file has no setting at all. It is not signed. */
  readonly isFileEmpty?: boolean
  /** Whether `medoid init --script` wrote the swarm file. It is not signed. */
  readonly isForScript?: boolean
  /** The unchecked settings that such a file states. They are not signed. */
  readonly written?: unknown
  /** The settings that the user has written, and the defaults that medoid has chosen for them. Absent for signed settings. */
  readonly filled?: { readonly written: unknown; readonly chosen: ChosenValues }
  /** Whether this member began the private run with a release that did not isolate records. It is not signed. */
  readonly keepsJointReading?: boolean
  /** Whether the user has written an `edition` that the settings do not have. It is not signed. */
  readonly namesEarlierEdition?: boolean
  /** Whether this member's script has been given the swarm's first model. It is not signed. */
  readonly hasFirstModel?: boolean
  /** Whether this member's state directory still holds the run that the swarm continues. It is not signed. */
  readonly isContinuing?: boolean
}

/**
 * Returns the swarm with complete settings. Missing settings get their defaults. Checks each setting, and
 * whether the settings are consistent.
 *
 * @throws SWARM_UNKNOWN_FIELD, SWARM_BAD_VALUE, SWARM_LIST_TOO_SHORT, SWARM_BAD_ROLES
 * @throws GAR_* for an invalid rule
 * @throws AGREEMENT_UNKNOWN_PROTOCOL, AGREEMENT_BAD_PARAMETER for an invalid protocol
 */
export function resolveSwarm(input: SwarmInput): ResolvedSwarm {
  const { input: written, format } = withoutFormat(input)
  return resolveWrittenSwarm(written, { isForScript: format === 'script-1' })
}

export interface WrittenOptions {
  /** Whether the members train with a script. */
  readonly isForScript?: boolean
  /** The defaults that were chosen earlier. No others are added. */
  readonly chosen?: ChosenValues | undefined
}

/** Like `resolveSwarm`, for an unchecked value that a user has written. A run of a study has the study's settings. */
export function resolveWrittenSwarm(written: unknown, options: WrittenOptions = {}): ResolvedSwarm {
  if (valueAt(written, ['studyRun']) !== undefined) return resolveUncheckedSwarm(withChoices(written, {}))
  const { isForScript = false, chosen = chooseDefaults(written, isForScript) } = options
  const swarm = resolveUncheckedSwarm(withChoices(written, chosen))
  const { edition: _, ...others } = swarm.settings
  return {
    ...swarm,
    settings: { edition: currentEdition, ...others },
    filled: { written, chosen },
    ...(namesEarlierEdition(written) && { namesEarlierEdition: true }),
  }
}

/** Returns the defaults of a new swarm with the unchecked settings `written`. @throws SWARM_*, GAR_*, AGREEMENT_* */
export function chooseDefaults(written: unknown, isForScript: boolean): ChosenValues {
  return withDefaults<SwarmSettings>(written, {
    ...swarmChoosers,
    isForScript,
    resolve: (input) => planSwarm(checkSettings(swarmSchema, input), 1),
    refuse: (problem) => swarmError({ code: 'SWARM_BAD_VALUE', ...problem }),
  }).chosen
}

/** Returns the swarm with the defaults for a script, which its file need not mention. */
export function withScriptDefaults(swarm: ResolvedSwarm): ResolvedSwarm {
  const { filled, isForScript } = swarm
  return filled && !isForScript ? withChosenDefaults(swarm, chooseDefaults(filled.written, true)) : swarm
}

/** Returns the swarm with `chosen` in place of its defaults. @throws as `resolveSwarm` */
export function withChosenDefaults(swarm: ResolvedSwarm, chosen: ChosenValues): ResolvedSwarm {
  const { filled, settings } = swarm
  if (filled === undefined || isDeepStrictEqual(filled.chosen, chosen)) return swarm
  const { written } = filled
  const undone = Object.keys(filled.chosen).map((path) => [path, valueAt(written, path.split('.'))])
  const input = withSettings(settings, { ...Object.fromEntries(undone), ...chosen })
  return { ...swarm, ...resolveUncheckedSwarm(input), filled: { written, chosen } }
}

export function editionWarning(swarm: ResolvedSwarm): CodedError | undefined {
  return swarm.namesEarlierEdition ? swarmError({ code: 'SWARM_EARLIER_EDITION' }) : undefined
}

/** Resolves settings as they are signed, and adds nothing to them but the schema's defaults. They may come from another peer. */
export function resolveUncheckedSwarm(value: unknown): ResolvedSwarm {
  const settings = checkSettings(swarmSchema, value)
  checkSteps(settings)
  const modelKind = modelKindOf(settings)
  const { protocol, plan } = planSwarm(settings, dimensionOf(settings, modelKind))
  const roles: SwarmRoles = {
    servers: protocol.servers,
    trainer: protocol.trainer,
    trainers: settings.n,
    named: reservedRoles(settings, protocol),
    ...(settings.membership.policy === 'listed' && { listed: new Set(settings.membership.peers) }),
  }
  checkBatches(settings)
  checkBuffers(settings)
  checkLateModel(settings)
  checkCommitments(settings)
  checkContinued(settings)
  checkNames(settings)
  checkFixedSizes(plan, protocol)
  checkEvaluators(settings, protocol)
  checkTables({ settings, plan, protocol })
  checkSize(settings, roles)
  checkRoles(settings.membership.roles, roles)
  const window = Math.max(settings.limits.window, protocol.window?.(plan) ?? 0)
  return { settings, modelKind, protocol, plan, roles, window }
}

function planSwarm(settings: SwarmSettings, dimension: number) {
  const { agreement } = settings
  const rule = isOwnRuleSetting(agreement.rule) ? standInFor(agreement.rule) : agreement.rule
  const plan = resolvePlan({ ...settings, agreement: { ...agreement, rule } }, dimension)
  return { settings, plan, protocol: parseProtocol(agreement.protocol) }
}

/**
 * Returns a swarm that aggregates gradients with the user's own rule `copy`. A swarm with a built-in rule is returned
 * unchanged.
 *
 * @throws DAEMON_WRONG_RULE if `copy` is missing, or is not the rule that the settings name
 */
export function withOwnRule<Swarm extends ResolvedSwarm>(swarm: Swarm, copy: OwnRuleCopy | undefined): Swarm {
  const rule = matchOwnRule(swarm.settings.agreement.rule, copy)
  return rule === undefined ? swarm : { ...swarm, plan: { ...swarm.plan, rule } }
}

/** Returns what is proven for the swarm. Unlike a protocol's guard, this knows whether the rule is the user's own. */
export function assessSwarm({ settings, protocol, plan }: ResolvedSwarm): Guarantee {
  const guarantee = protocol.assess(plan)
  if (guarantee.standing !== 'proven' || !isOwnRuleSetting(settings.agreement.rule)) return guarantee
  return { ...guarantee, sentence: withOwnRuleCaveat(guarantee.sentence) }
}

/**
 * Checks that the swarm can admit both the founder and all peers for which `membership.roles` reserves a role.
 *
 * @param buildsAlike whether each member's script builds the first model itself
 * @throws SWARM_BAD_VALUE if the founder only evaluates, but its data can shape the first model
 * @throws SWARM_BAD_ROLES if no role is left for the founder, or if a role is reserved for a peer that is not allowed
 *   to join
 */
export function checkFounder(
  { settings, roles }: ResolvedSwarm,
  founder: PeerId,
  buildsAlike = isBuiltAlike(settings),
): void {
  const { policy, peers, evaluators } = settings.membership
  if (evaluators?.includes(founder) && settings.continues === undefined && !buildsAlike)
    throw badEvaluators(
      'without the founder, whose data can shape the initial model, unless the swarm is for a script and has no weights',
    )
  const others = [...roles.named.keys()].filter((peer) => peer !== founder)
  if (others.length > memberCount(roles) - 1) throw badRoles(`no role is left for the founder ${founder}`)
  const unlisted = others.find((peer) => policy === 'listed' && !peers.includes(peer))
  if (unlisted !== undefined) throw badRoles(`${unlisted} is not in membership.peers`)
}

/** Whether nobody sends the first model, and all members compare their own with its signed digest. */
function isBuiltAlike(settings: SwarmSettings): boolean {
  const { model, firstModel, modelFile, weights } = settings
  if (isOutline(settings)) return weights === 'none'
  return typeof model === 'number' && firstModel !== 'any' && modelFile.bytes === 0
}

/** Returns the settings with their defaults. @throws SWARM_UNKNOWN_FIELD, SWARM_BAD_VALUE */
export function checkSettings<Schema extends z.ZodObject>(schema: Schema, value: unknown): z.infer<Schema> {
  const { data, error } = schema.safeParse(value)
  if (error === undefined) return data
  const problem = firstProblem(error, value, schema)
  const { field } = problem
  if (problem.kind === 'unknown field') {
    const ending = `.${field.split('.').at(-1)}`
    const elsewhere = rowsOf(swarmSchema).flatMap(({ path }) => (`.${path}`.endsWith(ending) ? path : []))
    throw swarmError({ code: 'SWARM_UNKNOWN_FIELD', field, known: problem.known, elsewhere })
  }
  const { value: given, allowed } = problem
  throw swarmError({ code: 'SWARM_BAD_VALUE', field: field || 'the swarm file', value: given, allowed })
}

/**
 * Decides from the settings how the swarm gets its model.
 *
 * @throws SWARM_BAD_VALUE, MODEL_UNKNOWN, MODEL_BAD_PARAMETER, MODEL_BAD_VALUE
 */
function modelKindOf({ task, model, weights, data, training, lookupTables }: SwarmSettings): ModelKind {
  if (typeof model === 'number') return 'own'
  const { optimiser, train, freeze, loss } = training
  const isPlain =
    weights === 'none' && optimiser.kind === 'sgd' && optimiser.momentum === 0 && loss === 'auto'
  const trainsAll = train.join() === '*' && freeze.length === 0
  const isSmallPicture = task.data === 'mnist' || fitsBuiltInModels(data)
  if (isReference(model) && isSmallPicture && isPlain && trainsAll && !Array.isArray(lookupTables))
    return 'reference'
  if (!isModelFile(model)) parseBuiltInModel(model)
  return 'file'
}

const isReference = (model: string): model is ModelName => modelNames.some((name) => name === model)

/** Returns the number of trained parameters, or the placeholder 1 if the founder has yet to create the model file. */
function dimensionOf({ task, data, model, modelFile }: SwarmSettings, kind: ModelKind): number {
  if (typeof model === 'number') return model
  const classes = task.data === 'own' ? data.classes.length : undefined
  return kind === 'reference' && isReference(model)
    ? modelShape(model, classes).dimension
    : modelFile.parameters || 1
}

/** Refuses the setting `training.batches: balanced` if the data have no classes to balance. */
function checkBatches({ task, data, training }: SwarmSettings): void {
  if (training.batches !== 'balanced' || task.data === 'mnist' || predictsClass(data)) return
  const what = data.kind === 'text' ? 'the next token' : 'a number'
  const allowed = `auto or uniform: members predict ${what}, so there are no classes to balance`
  throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'training.batches', value: 'balanced', allowed })
}

function checkFixedSizes({ sizes, rule }: ProtocolPlan, { localSteps }: Protocol): void {
  if (sizes === undefined || (rule.weighsSizes && localSteps !== undefined)) return
  const allowed = 'absent, unless the protocol is local-steps and the rule is lenient'
  throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'membership.sizes', value: 'set', allowed })
}

function checkEvaluators(
  { n, privacy, membership: { evaluators = [] } }: SwarmSettings,
  { localSteps }: Protocol,
): void {
  if (evaluators.length >= n) throw badEvaluators(`fewer than n = ${n}, which counts them too`)
  if (evaluators.length > 0 && (privacy !== undefined || localSteps === undefined))
    throw badEvaluators('absent, unless the protocol is local-steps and the swarm is not private')
}

const badEvaluators = (allowed: string) =>
  swarmError({ code: 'SWARM_BAD_VALUE', field: 'membership.evaluators', value: 'set', allowed })

function checkBuffers({ model, scriptModel }: SwarmSettings): void {
  const most = typeof model === 'number' ? model : 0
  const least = scriptModel?.exact?.values ?? 0
  if (scriptModel === undefined || (least <= scriptModel.buffers && scriptModel.buffers <= most)) return
  const allowed =
    scriptModel.buffers < least
      ? `at least ${least}, the size of the exact tensors`
      : `at most ${most}, the size of the script's model`
  throw swarmError({
    code: 'SWARM_BAD_VALUE',
    field: 'scriptModel.buffers',
    value: `${scriptModel.buffers}`,
    allowed,
  })
}

function checkCommitments(settings: SwarmSettings): void {
  const problem = findCommitmentProblem(settings)
  if (problem !== undefined) throw swarmError({ code: 'SWARM_BAD_VALUE', ...problem })
}

function checkSteps({ training, studyRun }: SwarmSettings): void {
  if (training.steps > 0 || studyRun?.scriptSteps !== undefined) return
  throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'training.steps', value: '0', allowed: allowedSteps })
}

function checkContinued({ continues, training: { steps } }: SwarmSettings): void {
  if (continues === undefined || continues.step < steps) return
  const allowed = `more than the ${continues.step} rounds of the earlier run`
  throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'training.steps', value: `${steps}`, allowed })
}

function checkNames({ membership }: SwarmSettings): void {
  const names = Object.entries(membership.names ?? {})
  const refuse = (value: string, allowed: string) =>
    swarmError({ code: 'SWARM_BAD_VALUE', field: 'membership.names', value, allowed })
  if (names.length > maxMembers) throw refuse(`${names.length} names`, `at most ${maxMembers}`)
  for (const [peer, name] of names) {
    const other = findLookAlike(names, peer, name)
    if (other !== undefined)
      throw refuse(`a list with "${name}" and "${other}"`, 'free of names that look alike')
  }
}

function reservedRoles({ membership }: SwarmSettings, { trainer }: Protocol): ReadonlyMap<PeerId, string> {
  const entries = [...Object.entries(membership.roles), [trainer, membership.evaluators ?? []] as const]
  return new Map(entries.flatMap(([role, peers]) => peers.map((peer) => [peer, role] as const)))
}

function checkSize({ n, membership }: SwarmSettings, roles: SwarmRoles): void {
  const servers = roles.servers.length
  const maxN = maxMembers - servers
  if (n > maxN) {
    const allowed = `a whole number from 1 to ${maxN}, with ${servers} servers`
    throw swarmError({ code: 'SWARM_BAD_VALUE', field: 'n', value: String(n), allowed })
  }
  // A list with one peer less is enough, because the founder need not be in the list.
  const listed = new Set(membership.peers).size
  const members = memberCount(roles)
  if (membership.policy === 'listed' && listed < members - 1)
    throw swarmError({ code: 'SWARM_LIST_TOO_SHORT', members, listed })
}

/**
 * Checks the setting `membership.roles`, which reserves roles for named peers. It must not name a peer twice, or name
 * more peers for a role than the swarm has members of that role.
 */
function checkRoles(reserved: SwarmSettings['membership']['roles'], roles: SwarmRoles): void {
  const all = listRosterRoles(roles)
  for (const [role, peers] of Object.entries(reserved)) {
    const places = all.filter((one) => one === role).length
    if (peers.length > places)
      throw badRoles(`the role ${role} has ${places} places and is reserved for ${peers.length} peers`)
  }
  const named = Object.values(reserved).flat()
  const twice = named.find((peer, i) => named.indexOf(peer) < i)
  if (twice !== undefined) throw badRoles(`${twice} is named twice`)
}

function badRoles(reason: string): Error {
  return swarmError({ code: 'SWARM_BAD_ROLES', reason })
}
