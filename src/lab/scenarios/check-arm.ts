/** Checks that the settings of an arm fit each other. An arm is one combination of a scenario's settings. */
import { findCommitmentProblem } from '../../settings/defences.ts'
import { checkTableList } from '../../settings/lookup-tables.ts'
import { findInvalidCrash } from '../crashes.ts'
import { scenarioError } from '../errors.ts'
import { planOfArm, type ResolvedArm, refuseTables, resolveArm } from './resolve-arm.ts'
import type { ArmSettings } from './scenario-schema.ts'

/**
 * Checks that an arm's settings fit each other, for example that f < n. Returns them unchanged.
 *
 * @throws SCENARIO_BAD_VALUE, SCENARIO_BAD_NAME
 */
export function checkArm(settings: ArmSettings): ArmSettings {
  const { n, f, byzantine } = settings
  const below = (field: string, value: number) => {
    if (value < n) return
    const allowed = `below the number of members, n = ${n}`
    throw scenarioError({ code: 'SCENARIO_BAD_VALUE', field, value: `${value}`, allowed })
  }
  below('f', f)
  if (byzantine !== 'f') below('byzantine', byzantine)
  const arm = resolveArm(settings)
  checkDatasets(arm)
  checkOptimiser(settings)
  checkPrivacy(arm)
  checkCommitments(settings)
  checkTableList({ ...arm, plan: planOfArm(arm, 1) }, refuseTables)
  checkPositions(settings, arm.protocol.servers.length)
  checkOrder(arm)
  checkCrashes(arm)
  return settings
}

function checkDatasets({ settings: { n, task }, protocol }: ResolvedArm): void {
  const { datasets, data, split } = task
  if (datasets === undefined) return
  const bad = (field: string, value: string, allowed: string) =>
    scenarioError({ code: 'SCENARIO_BAD_VALUE', field: `task.${field}`, value, allowed })
  const list = `a list of ${datasets.length}`
  if (datasets.length !== n)
    throw bad('datasets', list, `a list with a path for each of the n = ${n} members`)
  if (protocol.data === 'shared')
    throw bad('datasets', list, `absent under ${protocol.text}, whose members all have the same data`)
  if (data !== 'mnist') throw bad('data', `"${data}"`, 'absent where task.datasets is set')
  if (split !== 'iid') throw bad('split', `"${split}"`, 'absent where task.datasets is set')
}

function checkPrivacy({ settings: { privacy, task }, protocol }: ResolvedArm): void {
  if (privacy === undefined) return
  const bad = (field: string, value: string, allowed: string) =>
    scenarioError({
      code: 'SCENARIO_BAD_VALUE',
      field,
      value: `"${value}"`,
      allowed: `${allowed} where privacy is set`,
    })
  if (protocol.localSteps === undefined) throw bad('agreement.protocol', protocol.text, 'local-steps')
  if (task.data === 'quadratic') throw bad('task.data', task.data, 'mnist or a path')
}

function checkCommitments(settings: ArmSettings): void {
  const problem = findCommitmentProblem(settings)
  if (problem !== undefined) throw scenarioError({ code: 'SCENARIO_BAD_VALUE', ...problem })
}

function checkOptimiser({ task, training: { optimiser } }: ArmSettings): void {
  if (task.data !== 'quadratic' || (optimiser.kind === 'sgd' && optimiser.momentum === 0)) return
  throw scenarioError({
    code: 'SCENARIO_BAD_VALUE',
    field: 'training.optimiser',
    value: optimiser.kind === 'sgd' ? 'sgd with momentum' : optimiser.kind,
    allowed: 'sgd without momentum where task.data is quadratic',
  })
}

/**
 * Checks that the settings fit `network.order`, the order in which the simulator delivers messages.
 *
 * The order `timely` simulates network links, and fits all settings. Any other order replaces the links by an adversary
 * that chooses which message arrives next. The function then refuses:
 * - a protocol that needs messages to arrive in time;
 * - the policy `synchronous`, because it has deadlines;
 * - packet loss and bandwidth limits, because they are properties of the links and would have no effect.
 */
function checkOrder({ settings, protocol }: ResolvedArm): void {
  const { synchrony, network } = settings
  const { order, loss, bytesPerSecond } = network
  if (order === 'timely') return
  const wrong = (field: string, value: string, allowed: string) =>
    scenarioError({ code: 'SCENARIO_BAD_VALUE', field, value, allowed })
  const { text, toleratesAnyOrder = false } = protocol
  if (!toleratesAnyOrder) throw wrong('network.order', `"${order}"`, `timely under the protocol ${text}`)
  if (synchrony.policy === 'synchronous')
    throw wrong(
      'network.order',
      `"${order}"`,
      'timely under synchrony.policy synchronous, which has deadlines',
    )
  for (const [field, value] of Object.entries({ loss, bytesPerSecond }))
    if (value > 0) throw wrong(`network.${field}`, `${value}`, `0 where network.order is ${order}`)
}

function checkCrashes({ settings, protocol, honest, measured }: ResolvedArm): void {
  const wrong = findInvalidCrash(settings.crashes, {
    honest,
    measured,
    mayComeBack: protocol.recovery?.canRejoin ?? false,
  })
  if (wrong !== undefined) throw scenarioError({ code: 'SCENARIO_BAD_VALUE', field: 'crashes', ...wrong })
}

/** A setting that lists members by index. `field` is the setting's path. */
interface Positions {
  readonly field: string
  readonly members: readonly number[]
}

/**
 * Checks the settings that list members by index: each index must exist, and must not be repeated.
 *
 * @param servers the number of servers, which have the lowest indices
 * @throws SCENARIO_BAD_VALUE
 */
export function checkPositions({ n, network, slow, crashes }: ArmSettings, servers: number): void {
  const { partitions, lossyMembers } = network
  if (lossyMembers !== 'all' && lossyMembers > n)
    throw wrong('network.lossyMembers', lossyMembers, `all or at most the members that train, n = ${n}`)
  const there = servers + n
  const who = servers === 0 ? '' : `: the servers are 0 to ${servers - 1}, those that train come after them`
  const among = (lists: readonly Positions[], once: string) => {
    const named = new Set<number>()
    for (const { field, members } of lists)
      for (const [i, position] of members.entries()) {
        const own = `${field}.${i}`
        if (position >= there) throw wrong(own, position, `a position from 0 to ${there - 1}${who}`)
        if (named.has(position)) throw wrong(own, position, once)
        named.add(position)
      }
  }
  for (const [i, { fromMs, untilMs, sides }] of partitions.entries()) {
    const field = `network.partitions.${i}`
    if (untilMs <= fromMs) throw wrong(`${field}.untilMs`, untilMs, `above fromMs, which is ${fromMs}`)
    const lists = sides.map((members, side) => ({ field: `${field}.sides.${side}`, members }))
    among(lists, 'a member that is on no other side, named once')
  }
  among(
    slow.map(({ members }, i) => ({ field: `slow.${i}.members`, members })),
    'a member that is named once in all of slow',
  )
  for (const [i, { members }] of crashes.entries())
    among([{ field: `crashes.${i}.members`, members }], 'a member that is named once in a crash')
}

function wrong(field: string, value: number, allowed: string): Error {
  return scenarioError({ code: 'SCENARIO_BAD_VALUE', field, value: `${value}`, allowed })
}
