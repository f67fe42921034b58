/** Protocols in their old shape. */
import type { Member, PeerId, Step } from '../messaging/mesh.ts'
import type { Learner } from '../model/learner.ts'
import { describeLearn } from '../protocols/learn-row.ts'
import type { Protocol, ProtocolPlan, RunOptions, Traffic } from '../protocols/protocol.ts'
import { parseProtocol, protocolTable } from '../protocols/protocol-table.ts'
import type { ParameterSet, ParameterValues } from '../util/parameter.ts'
import { type Changed, mapGenerator, renamed, twoWay } from './adapt.ts'
import { guaranteeAdapter, type OldGuarantee, type OldStepReport, reportAdapter } from './agreement.ts'
import { describeAdapter, meshAdapter, type OldDescribe, type OldMesh } from './mesh.ts'
import { type OldRules, withCurrentRules } from './rules.ts'

export type OldProtocolPlan = Changed<ProtocolPlan, OldRules>
export type OldRunOptions = Changed<RunOptions, OldRules>

export interface OldProtocol
  extends Pick<
    Protocol,
    'text' | 'trainer' | 'servers' | 'serverF' | 'rules' | 'data' | 'momentum' | 'isLossy'
  > {
  readonly keeper: string
  readonly liesAtLearner?: boolean
  readonly hearers?: (plan: OldProtocolPlan) => number
  readonly window?: (plan: OldProtocolPlan) => number
  assess(plan: OldProtocolPlan): OldGuarantee
  describe(plan: OldProtocolPlan, members: readonly Member[]): OldDescribe
  mostSaid(plan: OldProtocolPlan, lastStep: Step): Traffic
  cost(plan: OldProtocolPlan, step: Step): Traffic
  run(mesh: OldMesh, learner: Learner, options: OldRunOptions): AsyncGenerator<OldStepReport, void, undefined>
}

/** The copy keeps the newer fields too. So `{ ...parseProtocol(text), run }` still is that protocol in all else. */
function oldProtocol<P extends Omit<Protocol, 'text'>>(protocol: P) {
  const { resultRole, forgesAtLearner, maxRecipients, window, ...rest } = protocol
  return {
    ...rest,
    keeper: resultRole,
    ...(forgesAtLearner !== undefined && { liesAtLearner: forgesAtLearner }),
    ...(maxRecipients && { hearers: (plan: OldProtocolPlan) => maxRecipients(withCurrentRules(plan)) }),
    ...(window && { window: (plan: OldProtocolPlan) => window(withCurrentRules(plan)) }),
    ...oldMethods(protocol),
  }
}

function oldMethods(
  protocol: Omit<Protocol, 'text'>,
): Pick<OldProtocol, 'assess' | 'describe' | 'mostSaid' | 'cost' | 'run'> {
  return {
    assess: (plan) => guaranteeAdapter.toOld(protocol.assess(withCurrentRules(plan))),
    describe: (plan, members) => describeAdapter.toOld(protocol.describe(withCurrentRules(plan), members)),
    mostSaid: (plan, lastStep) => protocol.maxTraffic(withCurrentRules(plan), lastStep),
    cost: (plan, step) => protocol.cost(withCurrentRules(plan), step),
    run: (mesh, learner, options) =>
      mapGenerator(
        protocol.run(meshAdapter.toCurrent(mesh), learner, withCurrentRules(options)),
        reportAdapter.toOld,
      ),
  }
}

/** A protocol that counts absences itself calls these two methods of `wait.attendance`. */
function addOldAttendance({ wait }: RunOptions): void {
  if (wait.policy !== 'synchronous') return
  const { attendance } = wait
  Object.assign(attendance, {
    heard: (peer: PeerId) => attendance.recordReceived(peer),
    missed: (peer: PeerId) => attendance.recordMissed(peer),
  })
}

export const protocolAdapter = twoWay<Protocol, OldProtocol>({
  toOld: oldProtocol,
  toCurrent: (protocol) => ({
    ...renamed(protocol, {
      keeper: 'resultRole',
      liesAtLearner: 'forgesAtLearner',
      hearers: 'maxRecipients',
    }),
    assess: (plan) => guaranteeAdapter.toCurrent(protocol.assess(plan)),
    describe: (plan, members) => describeAdapter.toCurrent(protocol.describe(plan, members)),
    maxTraffic: (plan, lastStep) => protocol.mostSaid(plan, lastStep),
    cost: (plan, step) => protocol.cost(plan, step),
    run(mesh, learner, options) {
      addOldAttendance(options)
      return mapGenerator(protocol.run(meshAdapter.toOld(mesh), learner, options), reportAdapter.toCurrent)
    },
  }),
})

export const oldParseProtocol = (text: string): OldProtocol => protocolAdapter.toOld(parseProtocol(text))

export interface OldProtocolRow {
  readonly about: string
  readonly parameters: ParameterSet
  make(values: Readonly<Record<string, unknown>>): Omit<OldProtocol, 'text'>
}

export function oldProtocolRow<P extends ParameterSet>(
  about: string,
  parameters: P,
  make: (values: ParameterValues<P>) => Omit<OldProtocol, 'text'>,
): OldProtocolRow {
  return { about, parameters, make: (values) => make(values as ParameterValues<P>) }
}

export const oldProtocolTable: Readonly<Record<string, OldProtocolRow>> = Object.fromEntries(
  Object.entries(protocolTable).map(([name, row]) => [
    name,
    oldProtocolRow(row.about, row.parameters, (values) => oldProtocol(row.make(values))),
  ]),
)

export function oldDescribeLearn(dimension: number, origins?: readonly PeerId[]): OldDescribe {
  return describeAdapter.toOld(describeLearn(dimension, origins))
}
