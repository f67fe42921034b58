/** The simulator in its old shape. */

import type { PeerId } from '../messaging/mesh.ts'
import type { Adversary } from '../research/runs/simulated-attackers.ts'
import {
  runSimulatedSwarm,
  type SimulatedRun,
  type SimulatedSwarmOptions,
} from '../research/runs/simulated-swarm.ts'
import type { SimMesh } from '../research/simulator/sim-mesh.ts'
import { wiretap } from '../research/simulator/wiretap.ts'
import { type ReportedFault, type SimOptions, type SimWorld, simulate } from '../research/simulator/world.ts'
import { type Changed, liveView, type Renamed, renamed } from './adapt.ts'
import { type OldStepReport, reportAdapter } from './agreement.ts'
import { type OldAttack, runnableAttack } from './attacks.ts'
import {
  currentPattern,
  currentTag,
  describeAdapter,
  meshAdapter,
  type OldDelivery,
  type OldDescribe,
  type OldTag,
  type OldTagPattern,
  oldFault,
  oldTag,
  withOldTags,
} from './mesh.ts'
import { oldClock, oldNetwork } from './network.ts'
import { type OldProtocol, protocolAdapter } from './protocols.ts'
import { type OldRules, withCurrentRules } from './rules.ts'
import { currentScript, type OldScript } from './scripts.ts'

export type OldReportedFault = Changed<ReportedFault, { readonly tag?: OldTag }>
export type OldSimOptions = Changed<
  Renamed<SimOptions, { forwards: 'passesOn'; zeroCopy: 'handsOver' }>,
  { readonly describe: (member: number) => OldDescribe }
>

function oldSimMesh(mesh: SimMesh) {
  return Object.assign(meshAdapter.toOld(mesh), {
    receive: mesh.receive.bind(mesh),
    passesOn: mesh.forwards.bind(mesh),
    answer: (asker: PeerId, tag: OldTag, signal: AbortSignal) => mesh.answer(asker, currentTag(tag), signal),
    heldFor: mesh.heldFor.bind(mesh),
    presenceChanged: mesh.presenceChanged.bind(mesh),
  })
}
type OldSimMesh = ReturnType<typeof oldSimMesh>

export interface OldSimWorld extends Pick<SimWorld, 'crash'> {
  readonly clock: ReturnType<typeof oldClock>
  readonly network: ReturnType<typeof oldNetwork>
  readonly trace: SimWorld['trace'] & { readonly note: SimWorld['trace']['record'] }
  readonly meshes: readonly OldSimMesh[]
  readonly blames: readonly OldReportedFault[]
  restart(position: number): OldSimMesh
}

export function oldSimulate({ describe, ...options }: OldSimOptions): OldSimWorld {
  const world = simulate({
    ...renamed(options, { passesOn: 'forwards', handsOver: 'zeroCopy' }),
    describe: (member) => describeAdapter.toCurrent(describe(member)),
  })
  const { clock, trace } = world
  return {
    ...world,
    clock: oldClock(clock),
    network: oldNetwork(world.network, (sender, tag) => describe(sender)(oldTag(tag))?.audience === 'all'),
    trace: Object.assign(trace, { note: trace.record.bind(trace) }),
    meshes: liveView(world.meshes, oldSimMesh),
    blames: liveView(world.blames, oldFault),
    restart: (position) => oldSimMesh(world.restart(position)),
  }
}

export function oldWiretap(
  network: OldSimWorld['network'],
  pattern: OldTagPattern,
  options: { readonly signal: AbortSignal },
): AsyncIterable<OldDelivery> {
  return withOldTags(wiretap(network, currentPattern(pattern), options))
}

export type OldAdversary = Changed<Renamed<Adversary, { attackers: 'liars' }>, { readonly script: OldScript }>
export type OldSimulatedRun = Changed<SimulatedRun, { readonly blames: readonly OldReportedFault[] }>
export type OldSimulatedSwarmOptions = Changed<
  Renamed<SimulatedSwarmOptions, { restartedLearner: 'renewed' }>,
  OldRules & {
    readonly protocol?: OldProtocol
    readonly attacks?: ReadonlyMap<number, OldAttack>
    readonly adversary?: OldAdversary
    readonly onStep?: (position: number, report: OldStepReport) => Promise<void> | void
  }
>

export async function oldRunSimulatedSwarm(options: OldSimulatedSwarmOptions): Promise<OldSimulatedRun> {
  const { protocol, attacks = [], adversary, onStep, ...rest } = options
  const run = await runSimulatedSwarm({
    ...withCurrentRules(renamed(rest, { renewed: 'restartedLearner' })),
    attacks: new Map(Array.from(attacks, ([position, attack]) => [position, runnableAttack(attack)])),
    ...(protocol && { protocol: protocolAdapter.toCurrent(protocol) }),
    ...(adversary && {
      adversary: { ...renamed(adversary, { liars: 'attackers' }), script: currentScript(adversary.script) },
    }),
    ...(onStep && { onStep: (position, report) => onStep(position, reportAdapter.toOld(report)) }),
  })
  return { ...run, blames: run.blames.map(oldFault) }
}
