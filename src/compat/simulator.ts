/** The simulator in its old shape. */
import type { Adversary } from '../lab/run/simulated-attackers.ts'
import {
  runSimulatedSwarm,
  type SimulatedRun,
  type SimulatedSwarmOptions,
} from '../lab/run/simulated-swarm.ts'
import { wiretap } from '../sim/wiretap.ts'
import { type ReportedFault, type SimOptions, type SimWorld, simulate } from '../sim/world.ts'
import { type Changed, liveView, type Renamed, renamed } from './adapt.ts'
import { type OldStepReport, reportAdapter } from './agreement.ts'
import { type OldAttack, runnableAttack } from './attacks.ts'
import {
  currentPattern,
  describeAdapter,
  meshAdapter,
  type OldDelivery,
  type OldDescribe,
  type OldMesh,
  type OldTag,
  type OldTagPattern,
  oldFault,
  withOldTags,
} from './mesh.ts'
import { type OldProtocol, protocolAdapter } from './protocols.ts'
import { type OldRules, withCurrentRules } from './rules.ts'
import { currentScript, type OldScript } from './scripts.ts'

export type OldReportedFault = Changed<ReportedFault, { readonly tag?: OldTag }>
export type OldSimOptions = Changed<
  Renamed<SimOptions, { forwards: 'passesOn'; zeroCopy: 'handsOver' }>,
  { readonly describe: (member: number) => OldDescribe }
>

export interface OldSimWorld extends Pick<SimWorld, 'trace' | 'crash'> {
  readonly clock: SimWorld['clock'] & { readonly happened: number }
  readonly network: SimWorld['network'] & { deafen(position: number): void }
  readonly meshes: readonly OldMesh[]
  readonly blames: readonly OldReportedFault[]
  restart(position: number): OldMesh
}

export function oldSimulate({ describe, ...options }: OldSimOptions): OldSimWorld {
  const world = simulate({
    ...renamed(options, { passesOn: 'forwards', handsOver: 'zeroCopy' }),
    describe: (member) => describeAdapter.toCurrent(describe(member)),
  })
  const { clock, network } = world
  return {
    ...world,
    clock: Object.defineProperty(clock, 'happened', { get: () => clock.eventCount }) as OldSimWorld['clock'],
    network: Object.assign(network, { deafen: (position: number) => network.excludeRecipient(position) }),
    meshes: liveView(world.meshes, meshAdapter.toOld),
    blames: liveView(world.blames, oldFault),
    restart: (position) => meshAdapter.toOld(world.restart(position)),
  }
}

export function oldWiretap(
  network: SimWorld['network'],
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
