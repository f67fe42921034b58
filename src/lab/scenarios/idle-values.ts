/** Finds the values of an arm that have no effect, so that no report credits them. */
import { isDeepStrictEqual } from 'node:util'
import { parseAttacks } from '../../attack/parse-attack.ts'
import {
  type Configuration,
  type Effect,
  findIdleReason,
  type IdleValue,
  needing,
  protocolEffects,
} from '../../settings/effects.ts'
import { learnerEffects } from '../../settings/learner-effects.ts'
import {
  idleAttackValues,
  idleProtocolParameters,
  whyAttackIsIdle,
} from '../../settings/parameter-effects.ts'
import { valueAt } from '../../util/settings-table.ts'
import { planOfArm, type ResolvedArm, resolveArm } from './resolve-arm.ts'
import { type ArmSettings, scenarioRows } from './scenario-schema.ts'
import { scriptArmEffects } from './script-arm.ts'

const onlyIf = needing<ArmSettings>

const unless = (
  paths: readonly string[],
  reason: string,
  isIdle: (arm: Configuration<ArmSettings>) => boolean,
) => ({ paths, whyNone: (arm) => (isIdle(arm) ? reason : undefined) }) satisfies Effect<ArmSettings>

const ofSplit = ['task.split', 'task.alpha', 'task.shards', 'task.sizes']
const ofLinks = ['latency', 'latencyMs', 'jitterMs', 'sigma', 'lossyMembers', 'retransmitMs']

/** The settings that only a simulation has, or that it treats in its own way. */
const simulationEffects: readonly Effect<ArmSettings>[] = [
  unless(
    [
      ...ofSplit,
      ...['data', 'model', 'lookupTables', 'backend', 'evaluation.samples', 'agreement.growingBatch'],
      ...['batch', 'batches', 'softMask', 'weightPrior', 'train', 'freeze', 'loss'].map(
        (name) => `training.${name}`,
      ),
    ],
    'the task quadratic has neither samples nor a model',
    ({ settings }) => settings.task.data === 'quadratic',
  ),
  onlyIf(
    ['task.dimension', 'task.apart', 'task.noise'],
    'task.data: quadratic',
    ({ settings }) => settings.task.data === 'quadratic',
  ),
  unless(
    ['data'],
    'MNIST has its own format',
    ({ settings: { task } }) => task.data === 'mnist' && task.datasets === undefined,
  ),
  unless(
    ofSplit,
    'each member has a data set of its own',
    ({ settings }) => settings.task.datasets !== undefined,
  ),
  unless(
    ofSplit,
    'all members have the same data under this protocol',
    ({ protocol }) => protocol.data === 'shared',
  ),
  onlyIf(['task.alpha'], 'task.split: dirichlet or sizes', ({ settings }) =>
    ['dirichlet', 'sizes'].includes(settings.task.split),
  ),
  onlyIf(['task.shards'], 'task.split: shards', ({ settings }) => settings.task.split === 'shards'),
  onlyIf(['task.sizes'], 'task.split: sizes', ({ settings }) => settings.task.split === 'sizes'),
  onlyIf(
    ['evaluation.samples', 'evaluation.members'],
    'evaluation.everySteps below training.steps, and above 0',
    ({ settings: { evaluation, training } }) =>
      evaluation.everySteps > 0 && evaluation.everySteps < training.steps,
  ),

  onlyIf(['evaluation.reference'], 'a task with data', ({ settings }) => settings.task.data !== 'quadratic'),

  onlyIf(['byzantine', 'byzantineServers'], 'an attack', ({ settings }) => settings.attack !== 'none'),
  onlyIf(['byzantineServers'], 'a protocol with servers', ({ protocol }) => protocol.servers.length > 0),

  onlyIf(
    ofLinks.map((name) => `network.${name}`),
    'network.order: timely',
    ({ settings }) => settings.network.order === 'timely',
  ),
  unless(
    ['network.patience'],
    'messages arrive by their latency',
    ({ settings }) => settings.network.order === 'timely',
  ),
  onlyIf(['network.jitterMs'], 'network.latency: uniform or exponential', ({ settings }) =>
    ['uniform', 'exponential'].includes(settings.network.latency),
  ),
  onlyIf(
    ['network.sigma'],
    'network.latency: log-normal',
    ({ settings }) => settings.network.latency === 'log-normal',
  ),
  onlyIf(
    ['network.lossyMembers', 'network.retransmitMs'],
    'network.loss above 0',
    ({ settings }) => settings.network.loss > 0,
  ),
  onlyIf(
    ['network.loss'],
    'network.lossyMembers above 0',
    ({ settings }) => settings.network.lossyMembers !== 0,
  ),
]

const commonEffects = [...scriptArmEffects, ...simulationEffects, ...protocolEffects]
const modelEffects = [...commonEffects, ...learnerEffects]

const effectsOf = ({ trainer }: ArmSettings) => (trainer === undefined ? modelEffects : commonEffects)

/** Values that ask for nothing, or leave the choice to medoid. */
const neutralValues: readonly unknown[] = [undefined, false, 'auto', 'none', 'derived', 'declared']

const leaves = scenarioRows().filter(({ allowed }) => allowed !== undefined)

type PlannedArm = ResolvedArm & Configuration<ArmSettings>

/** Labels, rows and legends ask about each arm many times. */
const planned = new WeakMap<ArmSettings, PlannedArm>()

function plannedArm(settings: ArmSettings): PlannedArm {
  let arm = planned.get(settings)
  if (arm === undefined) {
    const resolved = resolveArm(settings)
    arm = { ...resolved, plan: planOfArm(resolved, 1) }
    planned.set(settings, arm)
  }
  return arm
}

export function isIdleSetting(settings: ArmSettings, path: string): boolean {
  return findIdleReason(effectsOf(settings), path, plannedArm(settings)) !== undefined
}

/** Returns each attack that the arm names, and why it does nothing if that is known before the run. */
export function namedAttacks(settings: ArmSettings) {
  if (settings.attack === 'none') return []
  const arm = plannedArm(settings)
  const attacks = typeof settings.attack === 'string' ? parseAttacks(settings.attack) : [settings.attack]
  const { size } = arm.attacks
  const whyUnassigned =
    size === 0
      ? 'no member attacks. Set byzantine to the number of attackers'
      : `the list has ${attacks.length} attacks for ${size} ${size === 1 ? 'attacker' : 'attackers'}`
  return attacks.map((attack, i) => ({
    attack,
    whyIdle: i < size ? whyAttackIsIdle(attack, settings.training.steps) : whyUnassigned,
  }))
}

/** @param written the arm as the scenario states it. A default, or a setting of its swarm file, is no wish of the user */
export function findIdleValues(settings: ArmSettings, written: unknown): IdleValue[] {
  const arm = plannedArm(settings)
  const ofSettings = leaves.flatMap(({ path, fallback }) => {
    const value = valueAt(written, path.split('.'))
    if (neutralValues.includes(value)) return []
    // `initScenario` writes out every default but that of the data, and a script needs few of them.
    if (settings.trainer !== undefined && path !== 'task.data' && isDeepStrictEqual(value, fallback))
      return []

    const reason = findIdleReason(effectsOf(settings), path, arm)
    return reason === undefined ? [] : { path, subject: path, reason }
  })
  const attackReasons = {
    ...(settings.trainer === undefined && { buffers: 'simulated members exchange no buffers' }),
    ...(settings.task.data === 'quadratic' && { mode: 'the task quadratic has no layers' }),
  }
  const ofAttacks = namedAttacks(settings).flatMap(({ attack, whyIdle: reason }) =>
    reason === undefined
      ? idleAttackValues(attack, arm, settings.training.steps, attackReasons)
      : { path: 'attack', subject: `the attack ${attack.text}`, reason },
  )
  return [...ofSettings, ...idleProtocolParameters(arm, parameterReasons(arm)), ...ofAttacks]
}

function parameterReasons({ settings: { task, network }, protocol, plan }: PlannedArm) {
  // Only the dimension of this task is known without reading the data.
  const isExact =
    task.data === 'quadratic' && protocol.describeUpdates?.({ ...plan, dimension: task.dimension }).isExact
  return {
    ...(isExact && { bits: 'the updates of so small a model are not quantised' }),
    ...(network.loss === 0 && { fill: 'that needs network.loss above 0' }),
  }
}
