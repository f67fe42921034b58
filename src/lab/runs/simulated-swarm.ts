/**
 * A whole swarm in the simulator: the daemon's own protocol code, rules and attacks, in virtual time, from one seed.
 *
 * Attackers either run the normal protocol with altered messages (`attacks`), or follow one script (`adversary`).
 * Servers, if the protocol has any, get the lowest member indices; the members that train follow.
 */

import type { AgreementWait, ShareVector } from '../../agreement/averaging-agreement.ts'
import { measuringStepOf } from '../../agreement/measuring-round.ts'
import type { ModelWatch } from '../../agreement/model-watch.ts'
import type { AgreementRule } from '../../agreement/rule.ts'
import type { StepReport } from '../../agreement/step-report.ts'
import type { Attack } from '../../attack/parse-attack.ts'
import type { RuleState } from '../../gar/rule-state.ts'
import { fixedDeadlineMs } from '../../messaging/deadlines/adaptive-deadline.ts'
import { Patience } from '../../messaging/deadlines/patience.ts'
import type { Mesh, Milliseconds, PeerId } from '../../messaging/mesh.ts'
import { defaultWindow, type Step } from '../../messaging/mesh.ts'
import type { RoundWaiting } from '../../messaging/waiting/interfaces.ts'
import type { Layout } from '../../model/flatten.ts'
import type { Learner, ProbeFunction } from '../../model/learner.ts'
import type { Protocol, ProtocolPlan } from '../../protocols/protocol.ts'
import { parseProtocol } from '../../protocols/protocol-table.ts'
import { listRoles, resultHolders } from '../../protocols/roles.ts'
import { type MemberServices, type RunSettings, runOptions } from '../../protocols/run-options.ts'
import { type Crash, excludeCrashing, type Incarnation, runWithCrashes } from '../crashes.ts'
import type { AttackerResult } from '../results.ts'
import type { MeasuredContraction } from '../run-measurements.ts'
import {
  SpreadLog,
  type SpreadMeasure,
  type SpreadRecord,
  type WorkCounts,
  WorkLog,
} from '../run-measurements.ts'
import type { StorePayload } from '../simulator/payload-files.ts'
import {
  memberName,
  type ReportedFault,
  type SimOptions,
  type SimWorld,
  simLimits,
  simulate,
} from '../simulator/world.ts'
import { RestartSteps } from './restart-steps.ts'
import { type Adversary, startAttackers } from './simulated-attackers.ts'

type WorldOptions = Omit<
  SimOptions,
  'n' | 'seed' | 'roles' | 'describe' | 'limits' | 'forwards' | 'zeroCopy' | 'storePayload' | 'daemonBytes'
>

/** What a simulation needs from its process to save memory. */
export interface SimulationMemory {
  readonly storePayload: StorePayload
  readonly share: ShareVector
}

/** Watches the rounds of one member as its daemon would. It does not change the run's result. */
export interface RoundObserver {
  /** Computes that member's rule. */
  readonly aggregator: NonNullable<MemberServices['aggregator']>
  readonly modelWatch?: ModelWatch | undefined
  onStep(report: StepReport): void
}

/** The plan's `sizes` and `evaluators` name members by their simulated peer ids (`memberName`). */
export interface SimulatedSwarmOptions extends WorldOptions, Partial<Omit<ProtocolPlan, 'dimension'>> {
  readonly seed: number
  /** The number of members that train. Servers are not counted. */
  readonly n: number
  /** Declared bound on attackers among the members that train. The real number may differ. */
  readonly f: number
  readonly late?: number
  readonly steps: Step
  readonly rule: AgreementRule
  readonly modelRule: AgreementRule
  /** Returns the batch size for a step. @default the learner's own batch size */
  readonly batch?: (step: Step) => number
  readonly policy?: 'synchronous' | 'quorum' | 'reliable'
  readonly deadlineMs?: Milliseconds | 'auto'
  readonly missLimit?: number
  /** The setting `synchrony.waitForSlow`. Every connected member counts as working. @default false */
  readonly waitForSlow?: boolean
  /** The setting `synchrony.timetable`. @default false */
  readonly timetable?: boolean | undefined
  /** The setting `synchrony.roundLimitMs`. */
  readonly roundLimitMs?: Milliseconds | undefined
  /** The setting `synchrony.minMbitPerSecond`. @default 1 */
  readonly minMbitPerSecond?: number | undefined
  /** @default LEARN */
  readonly protocol?: Protocol
  /** Returns the learner of the member with this index. Servers have the lowest indices. */
  readonly learner: (position: number) => Learner
  /** The model's tensors, for a rule from `statefulRule` and for attacks. @default one tensor */
  readonly layout?: Layout | undefined
  /** Whether such a rule gets `loss`. The learners must be medoid's own. @default false */
  readonly ruleReadsData?: boolean
  /** Maps the member index of each attacker to its attack. All attackers collude. */
  readonly attacks?: ReadonlyMap<number, Attack>
  /**
   * Returns a probe on the joint samples of some members, for `ascent` and `margin`: of the attackers, or with
   * `samples=all` of everybody. These attacks are strongest if it draws all classes equally often.
   * @default the mean of those members' `Learner.probe`
   */
  readonly jointProbe?: ((members: readonly number[]) => ProbeFunction) | undefined
  /**
   * Returns a second learner with a member's data and optimiser, for `samples=twins`. It must draw its batches by
   * `GradientOptions.step`. The caller closes it.
   */
  readonly createTwin?: ((position: number) => Learner) | undefined
  /** A group of attackers that one script controls. They collude with the attackers in `attacks`. */
  readonly adversary?: Adversary
  /** Crashes of honest members. A new process can replace a crashed one only if the protocol has `recovery.canRejoin`. */
  readonly crashes?: readonly Crash[]
  /**
   * Creates the learner for a member that restarts after a crash. The new learner starts from the initial model.
   * @default the function given as `learner`
   */
  readonly restartedLearner?: (position: number) => Learner
  /**
   * How to measure the distance between honest members' vectors. Members that crash are left out.
   * @default `both`: the largest pairwise distance, and the diagonal of the bounding box
   */
  readonly measure?: SpreadMeasure
  /** Called after each step of each honest member. Virtual time stands still until a returned promise settles. */
  readonly onStep?: (position: number, report: StepReport) => Promise<void> | void
  /**
   * For a large model: honest members share equal vectors, and old payloads leave the memory. The result stays the same
   * if learners write to no vector that they are given, and `takeSteps` gives the bits of `gradient` and `apply`.
   */
  readonly memory?: SimulationMemory | undefined
  /** Watches the first honest member. */
  readonly observer?: RoundObserver | undefined
  /** Called with the run's statistics when the run ends. If the run fails, it is called before the error is thrown. */
  readonly onEnd?: (counted: RunCounts) => void
}

/**
 * The totals of a run. They are reported even if the run ended early.
 *
 * The totals cover only the *measured* members: the honest servers that hold the model, or else the honest
 * members that train. Members that crash are never measured.
 */
export interface RunCounts {
  /** The number of steps that the slowest of the measured members completed. */
  readonly steps: number
  readonly unprovenRounds: number
  readonly fallbackRounds: number
  /**
   * The number of steps in which a member refused to update its model. It is summed over the measured members, which
   * are normally the honest members that never crash.
   */
  readonly refusedSteps: number
  readonly work: WorkCounts
  readonly virtualMs: Milliseconds
  /** Hash of all deliveries, which is equal for equal runs (lab/simulator/trace.ts). */
  readonly traceHash: string
  /** What each attacker did. Absent without attackers. */
  readonly attackers?: readonly AttackerResult[]
}

export interface SimulatedRun extends RunCounts {
  /**
   * The final models of the honest members that finished, by member index. Workers are left out if a server is
   * honest, because the server then has the result.
   */
  readonly models: ReadonlyMap<number, Float32Array>
  readonly spreads: readonly SpreadRecord[]
  /**
   * How much closer together aggregation brought the honest members' vectors. Gradients and models each have an entry,
   * which is null if it was not measured.
   */
  readonly contraction: Readonly<Record<'gradient' | 'model', MeasuredContraction | null>>
  readonly blames: readonly ReportedFault[]
  readonly deliveries: number
}

const defaultDeadlineMs = 1000

/**
 * Simulates one training run of a whole swarm. If the protocol throws at an honest member, rejects with that error.
 *
 * @throws SIM_STALLED, SIM_BAD_LINK, SIM_BAD_CHOICE
 */
export async function runSimulatedSwarm(options: SimulatedSwarmOptions): Promise<SimulatedRun> {
  const { adversary, attacks = new Map(), protocol = parseProtocol('learn'), onStep, crashes = [] } = options
  const { restartedLearner: renewed = options.learner } = options
  const roles = listRoles(protocol, options.n)
  const positions = [...roles.keys()]
  const scripted = new Set(adversary?.attackers)
  const isHonest = (i: number) => !attacks.has(i) && !scripted.has(i)
  const isIdle = (i: number) => scripted.has(i) && adversary?.idle === true
  const honest = positions.filter(isHonest)
  const measured = resultHolders(protocol, roles, honest)
  const learners = new Map(positions.filter((i) => !isIdle(i)).map((i) => [i, options.learner(i)]))
  const settings = runSettingsOf(options, protocol, learners.get(honest[0] ?? 0)?.dimension ?? 0)
  const { plan } = settings
  const world = worldOf(options, settings, roles, isHonest)
  const over = new AbortController()
  const deadlineMs = fixedDeadlineMs(settings.synchrony.deadlineMs)
  const attackerOptions = { ...options, protocol, plan, attacks, deadlineMs, signal: over.signal }
  const played = startAttackers(world, attackerOptions)
  const steady = new Map(excludeCrashing(measured, crashes).map((position) => [position, 0]))
  const { memory } = options
  // A user's function may reuse the vector that it returns.
  const share = plan.rule.prepareStored && plan.modelRule.prepareStored && memory?.share
  const spreads = new SpreadLog(steady.size, options.measure ?? 'both')
  const work = new WorkLog(world, honest)
  // A daemon stores its rule's state, so that survives a crash here too.
  const ruleStates = positions.map((): RuleState => new Map())
  let refusedSteps = 0
  const peerAt = (position: number) => memberName(position, roles.length)
  const restarts = new RestartSteps(settings, positions.map(peerAt))
  const attackOf = new Map<PeerId, Attack>(
    [...attacks].map(([position, attack]) => [peerAt(position), attack]),
  )
  // Simulated members send neither hellos nor notes. Any other attacker counts as working, which is its best claim.
  const rounds: RoundWaiting = {
    settings: settings.synchrony,
    statementOf: (peer, step) =>
      restarts.skips(peer, step) || attackOf.get(peer)?.isSilentIn?.(step) ? 'skips' : 'working',
  }

  const live = async (process: Incarnation): Promise<number> => {
    const { position, mesh = played.meshes[position], firstStep } = process
    if (process.mesh !== undefined) learners.set(position, renewed(position))
    const own = learners.get(position)
    if (mesh === undefined || own === undefined) return 0
    const learner = played.learner(
      position,
      isHonest(position) ? work.counting(own, { takesSteps: memory !== undefined }) : own,
    )
    let steps = 0
    const ruleContext = {
      state: ruleStates[position] as RuleState,
      layout: options.layout,
      learner: options.ruleReadsData ? own : undefined,
    }
    const onStart = played.onStart(position)
    const observer = position === honest[0] ? options.observer : undefined
    const ownMesh = world.meshes[position]
    const watch: RoundWaiting['watch'] = (onChange, signal) => ownMesh?.watchEquivocations(onChange, signal)
    const services = { rounds: { ...rounds, watch }, ...(observer && { aggregator: observer.aggregator }) }
    const run = {
      ...runOptions(settings, services),
      layout: options.layout,
      roundingSeed: options.seed,
      measuringStep: measuringStepOf(plan, options),
      lastEquivocationOf: (peer: PeerId) => ownMesh?.lastEquivocationOf(peer),
      modelWatch: observer?.modelWatch,
      firstStep,
      ruleContext,
      onStart,
      // An attack may write to its vectors, and an observer recognises the rule's results by their identity.
      share: isHonest(position) && !observer ? share : undefined,
      signal: over.signal,
    }
    // A script sees the intents of a plain member, which keeps to its deadline whatever the script withholds from it.
    if (options.adversary?.attackers.includes(position)) run.wait = withoutPacemaker(run.wait)
    if (run.wait.policy === 'synchronous') run.wait.adaptive?.resume(mesh.clock.now())
    if (run.wait.policy === 'synchronous' && run.wait.usualTimes)
      run.wait = { ...run.wait, patience: simulatedPatience(mesh, plan.f) }

    const noteStep = (report: StepReport): Promise<void> | void => {
      steps += 1
      restarts.addReport(report)
      played.addReport(position, report)
      observer?.onStep(report)
      if (steady.has(position)) {
        steady.set(position, steps)
        spreads.add(report, mesh.self)
        if (report.refusal !== undefined) refusedSteps += 1
      }
      return onStep?.(position, report)
    }

    let report: StepReport | undefined
    for await (report of protocol.run(restarts.watch(mesh, firstStep), learner, run)) {
      const pending = isHonest(position) ? noteStep(report) : undefined
      // Otherwise the report's vectors would stay in memory throughout the next step.
      report = undefined
      if (pending !== undefined) await world.clock.forMember(position).hold(pending)
    }
    return steps
  }
  const attackers = positions.filter((i) => !isHonest(i))
  // An attacker's protocol code may fail, or never end.
  for (const position of attackers) live({ position, firstStep: 1 }).catch(() => {})
  const honestRuns = runWithCrashes({
    world,
    honest,
    crashes,
    onCrash: (position) => restarts.addCrash(peerAt(position)),
    restartStep: (position) => restarts.restart(peerAt(position)),
    run: live,
  })
  const counted = (): RunCounts => ({
    steps: Math.min(...steady.values()),
    unprovenRounds: spreads.unprovenRounds,
    fallbackRounds: spreads.fallbackRounds,
    refusedSteps,
    work: work.total(),
    virtualMs: world.clock.now(),
    traceHash: world.trace.hash,
    ...(attackers.length > 0 && { attackers: played.results() }),
  })
  const done = await world.clock
    .until(Promise.race([honestRuns, played.failure]))
    .finally(() => options.onEnd?.(counted()))
  over.abort(new Error('the honest members are done'))
  // Virtual time has ended, so an attacker that waits for it never resumes. Only its real work must end.
  await world.clock.finishWork()

  const models = new Map<number, Float32Array>()
  for (const position of measured) {
    const learner = done.has(position) ? learners.get(position) : undefined
    if (learner === undefined) continue
    const model = await learner.parameters()
    models.set(position, share?.(model) ?? model)
  }
  return {
    models,
    spreads: spreads.records,
    contraction: { gradient: spreads.contraction('gradient'), model: spreads.contraction('model') },
    blames: world.blames,
    deliveries: world.trace.deliveries,
    ...counted(),
  }
}

function worldOf(
  options: SimulatedSwarmOptions,
  { protocol, plan, window }: RunSettings,
  roles: readonly string[],
  isHonest: (position: number) => boolean,
): SimWorld {
  const members = roles.map((role, i) => ({ peer: memberName(i, roles.length), role }))
  const describe = protocol.describe(plan, members)
  // Members relay an attacker's exact gradient, which its daemon would have rounded. Stored sweeps without a timetable
  // keep their count.
  const atDaemons = plan.isTimed
    ? protocol.describe({ ...plan, lastBitsFrom: options.lastBitsFrom }, members)
    : undefined
  return simulate({
    ...options,
    n: roles.length,
    roles,
    limits: { ...simLimits, window },
    describe: () => describe,
    daemonBytes: (tag) => atDaemons?.(tag)?.maxBytes,
    forwards: isHonest,
    storePayload: options.memory?.storePayload,
    zeroCopy: (position) => protocol.keepsSentVectors === true && isHonest(position),
  })
}

function runSettingsOf(options: SimulatedSwarmOptions, protocol: Protocol, dimension: number): RunSettings {
  const { steps, batch, deadlineMs = defaultDeadlineMs, missLimit = 2 } = options
  const { waitForSlow, timetable, roundLimitMs, minMbitPerSecond } = options
  const synchrony = { deadlineMs, missLimit, waitForSlow, timetable, roundLimitMs, minMbitPerSecond }
  const plan = planOf(options, dimension)
  const window = Math.max(defaultWindow, protocol.window?.(plan) ?? 0)
  return { protocol, plan, steps, batch, window, synchrony }
}

/** The compiler refuses a plan that leaves out a field, so a new field of the plan also reaches the simulator. */
function planOf(options: SimulatedSwarmOptions, dimension: number): ProtocolPlan {
  return {
    dimension,
    n: options.n,
    f: options.f,
    late: options.late ?? 0,
    policy: options.policy ?? 'synchronous',
    rule: options.rule,
    modelRule: options.modelRule,
    profile: options.profile ?? 'practical',
    halvings: options.halvings,
    rounds: options.rounds,
    modelRounds: options.modelRounds,
    buffers: options.buffers,
    exact: options.exact,
    tables: options.tables,
    tableLeeway: options.tableLeeway,
    equalModels: options.equalModels,
    gradientBits: options.gradientBits,
    boundedTraffic: options.boundedTraffic,
    isTimed: options.boundedTraffic && (options.timetable || options.roundLimitMs !== undefined),
    // Rounding can weaken a forged vector. Only under one bit do the searches know theirs, so other attackers stay exact.
    lastBitsFrom: options.gradientBits === 1 ? options.lastBitsFrom : undefined,
    sizes: options.sizes,
    evaluators: options.evaluators,
    measuringRound: options.measuringRound,
    commitReveal: options.commitReveal,
    serverOptimiser: options.serverOptimiser,
  } satisfies Record<keyof ProtocolPlan, unknown>
}

/** Simulated members send no claims. Each counts as working, which is also an attacker's best claim. */
function simulatedPatience({ self, clock, members }: Mesh, f: number): Patience {
  const roster = { members: members.map(({ peer }) => peer), f }
  const claim = { size: 0, isWorking: true, voteMs: null }
  const patience = new Patience({ self, clock, roster: () => roster, ownClaim: () => claim })
  for (const peer of roster.members) patience.hear(peer, claim)
  return patience
}

function withoutPacemaker(wait: AgreementWait): AgreementWait {
  if (wait.policy !== 'synchronous') return wait
  const { pacemaker: _, ...plain } = wait
  return plain
}
