/** Parses the names in an arm's settings once: protocol, rules and attacks. Other files of the lab get the result. */
import type { AgreementRule } from '../../agreement/rule.ts'
import { type Attack, forEachAttacker, parseAttacks } from '../../attack/parse-attack.ts'
import { parseBuiltInModel } from '../../model/built-in/built-in-models.ts'
import { modelShape } from '../../model/files/model-file.ts'
import { isModelFile } from '../../model/training/open-model.ts'
import { parseServerOptimiser } from '../../protocols/parse-optimiser.ts'
import type { Protocol, ProtocolPlan } from '../../protocols/protocol.ts'
import { parseProtocol } from '../../protocols/protocol-table.ts'
import { listRoles, resultHolders } from '../../protocols/roles.ts'
import { resolvePlan, resolveRule } from '../../settings/agreement.ts'
import { chosenOptimiser } from '../../settings/defences.ts'
import { checkTablePlaces, findTables, type ModelTensors } from '../../settings/lookup-tables.ts'
import { isScriptPath } from '../../settings/script-file.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { scenarioError } from '../errors.ts'
import type { ArmSettings } from './scenario-schema.ts'
import { protocolTextOf } from './script-arm.ts'

/** An arm's settings, and the facts that follow from them. */
export interface ResolvedArm {
  readonly settings: ArmSettings
  readonly protocol: Protocol
  readonly rules: { readonly rule: AgreementRule; readonly modelRule: AgreementRule }
  /** The role of each member, by member index. Servers come first. */
  readonly roles: readonly string[]
  /** The attack of each attacker, by member index. */
  readonly attacks: ReadonlyMap<number, Attack>
  /** The indices of the members that do not attack. */
  readonly honest: readonly number[]
  /**
   * The indices of the honest members whose models the lab measures. Under a protocol with servers these are normally
   * the honest servers (`Protocol.resultRole`). If no such server exists, they are the honest members that train.
   */
  readonly measured: readonly number[]
}

/**
 * Parses an arm's protocol, rules and attacks, and assigns roles and attacks to the members. Also checks the name of
 * a built-in model.
 *
 * @throws SCENARIO_BAD_NAME, SCENARIO_BAD_VALUE
 */
export function resolveArm(settings: ArmSettings): ResolvedArm {
  const { n, attack, agreement, model } = settings
  const protocol = parseField('agreement.protocol', agreement.protocol, () =>
    parseProtocol(protocolTextOf(settings)),
  )
  refusePath('agreement.rule', agreement.rule, 'rule: ownRule({ name, aggregate })')
  refusePath('agreement.modelRule', agreement.modelRule, 'modelRule: ownRule({ name, aggregate })')
  refusePath(
    'attack',
    attack,
    'attack: ownAttack({ name, create: attack }) if the file exports "attack", or ownAdversary(name, script) if it exports "script"',
  )
  const rules = {
    rule: parseField('agreement.rule', agreement.rule, resolveRule),
    modelRule: parseField('agreement.modelRule', agreement.modelRule, resolveRule),
  }
  parseField('agreement.serverOptimiser', chosenOptimiser(settings), parseServerOptimiser)
  const attacks = parseField('attack', attack, () => attacksByPosition(settings, protocol))
  if (!isModelFile(model)) parseField('model', model, parseBuiltInModel)
  const roles = listRoles(protocol, n)
  const honest = [...roles.keys()].filter((position) => !attacks.has(position))
  return {
    settings,
    protocol,
    rules,
    roles,
    attacks,
    honest,
    measured: resultHolders(protocol, roles, honest),
  }
}

/**
 * Extracts from an arm the settings that a protocol needs, such as n, f and the rule.
 *
 * @param dimension the number of trained parameters, from `readDimension`. The default is only an estimate: it ignores
 *   the shape of the real data and frozen parameters, and is 1 for an ONNX file
 */
export function planOfArm(
  { settings, rules }: ResolvedArm,
  dimension = estimateDimension(settings),
): ProtocolPlan {
  return resolvePlan({ ...settings, agreement: { ...settings.agreement, ...rules } }, dimension)
}

export const refuseTables = (value: string, allowed: string): Error =>
  scenarioError({ code: 'SCENARIO_BAD_VALUE', field: 'lookupTables', value, allowed })

/** Returns `plan` with the embedding tables that the arm chooses in its model. @throws SCENARIO_BAD_VALUE */
export function withTables(arm: ResolvedArm, plan: ProtocolPlan, tensors: ModelTensors): ProtocolPlan {
  const layout = tensors.layout?.filter(({ end }) => end <= plan.dimension - (plan.buffers ?? 0))
  const chosen = {
    ...plan,
    tables: findTables({ ...arm, plan }, { layout, tables: tensors.tables }, refuseTables),
  }
  checkTablePlaces(chosen, refuseTables)
  return chosen
}

function estimateDimension({ model, task }: ArmSettings): number {
  if (task.data === 'quadratic') return task.dimension
  return isModelFile(model) ? 1 : modelShape(model).dimension
}

/** Returns `parse(value)`. If the value is invalid, the error names the setting `field`. */
function parseField<V extends string | object, T>(field: string, value: V, parse: (value: V) => T): T {
  try {
    return parse(value)
  } catch (cause) {
    if (!isCodedError(cause)) throw cause
    const reason = cause.message
    throw scenarioError({ code: 'SCENARIO_BAD_NAME', field, value: `${value}`, reason }, { cause })
  }
}

/**
 * Throws if `value` is the path of a script. Such paths work only when the scenario is read from a file. A scenario
 * that is built in code must import the script instead.
 */
function refusePath(field: string, value: unknown, instead: string): void {
  if (!isScriptPath(value)) return
  const allowed = `imported in TypeScript: ${instead}`
  throw scenarioError({ code: 'SCENARIO_BAD_VALUE', field, value: `"${value}"`, allowed })
}

/** Returns the number of attackers among the members that train. */
export function attackerCount({ f, byzantine, attack }: ArmSettings): number {
  if (attack === 'none') return 0
  return byzantine === 'f' ? f : byzantine
}

/** Returns the number of attackers among the servers. */
function attackingServerCount(
  { byzantineServers, attack }: ArmSettings,
  { serverF, servers }: Protocol,
): number {
  if (attack === 'none') return 0
  return byzantineServers === 'declared' ? serverF : Math.min(byzantineServers, servers.length)
}

/**
 * Returns a map from each attacker's member index to its attack. The member list has the servers first, then the
 * members that train. The last servers and the last training members are the attackers.
 */
function attacksByPosition(settings: ArmSettings, protocol: Protocol): ReadonlyMap<number, Attack> {
  const { n, attack } = settings
  if (attack === 'none') return new Map()
  const servers = protocol.servers.length
  const attacks = typeof attack === 'string' ? parseAttacks(attack) : [attack]
  const last = (count: number, end: number) => Array.from({ length: count }, (_, i) => end - count + i)
  const positions = [
    ...last(attackerCount(settings), servers + n),
    ...last(attackingServerCount(settings, protocol), servers),
  ]
  return new Map(forEachAttacker(attacks, positions.length).map((one, i) => [positions[i] as number, one]))
}
