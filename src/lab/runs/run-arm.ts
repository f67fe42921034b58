/** Runs one arm (one combination of a scenario's settings) with one seed. The result depends on the settings alone. */

import { noEffectReason } from '../../attack/attack-conditions.ts'
import { forgingScript } from '../../attack/forging-script.ts'
import { fixedDeadlineMs } from '../../messaging/deadlines/adaptive-deadline.ts'
import type { Learner } from '../../model/learner.ts'
import { attackConditionsFor } from '../../protocols/attack-conditions.ts'
import { membersAggregate } from '../../protocols/members-aggregate.ts'
import type { ProtocolPlan } from '../../protocols/protocol.ts'
import { isCodedError } from '../../util/coded-error.ts'
import { excludeCrashing } from '../crashes.ts'
import type { CurvePoint, RunOutcome, RunResult } from '../results.ts'
import { planOfArm, type ResolvedArm, resolveArm, withTables } from '../scenarios/resolve-arm.ts'
import { isSiteMeasured } from '../scenarios/same-sites.ts'
import type { ArmSettings } from '../scenarios/scenario-schema.ts'
import type { TraceSink } from '../simulator/trace.ts'
import { type ArmLearners, createArmLearners, readDimension } from './arm-learners.ts'
import { linkOptions, workOptions } from './arm-network.ts'
import { LearningCurve } from './learning-curve.ts'
import { memoizeRule } from './memoized-rule.ts'
import { simulateReference } from './reference-model.ts'
import { type RunCounts, runSimulatedSwarm, type SimulatedSwarmOptions } from './simulated-swarm.ts'
import { simulationOptions } from './simulation-options.ts'

/** Options for arms with a `trainer`. */
export interface SimulatedScriptOptions {
  /** The scripts work in copies of this directory. @default the working directory */
  readonly directory?: string | undefined
  /** The folder in which those copies are made. @default the system's temporary folder */
  readonly scratch?: string | undefined
  /** The time limit for each answer of a script. Its start gets at least a minute. @default ten minutes */
  readonly trainerTimeoutMs?: number | undefined
}

export interface RunArmOptions extends SimulatedScriptOptions {
  /** Called after every step but the last. */
  readonly onStep?: (step: number) => void
  /** Called with each new point of the learning curve, except the last. */
  readonly onPoint?: (point: CurvePoint) => void
  /** Called after a complete run, once for each honest member that ends with a trained model. */
  readonly onTrained?: (position: number, learner: Learner) => Promise<void>
  /** Receives the log of all message deliveries, line by line. */
  readonly onTrace?: TraceSink
  /** Watches the first honest member. */
  readonly observer?: SimulatedSwarmOptions['observer']
}

/** The result of a run, without the fields that identify the run. */
export type ArmResult = Omit<RunResult, 'digest' | 'arm' | 'label' | 'seed'>

/** Maps error codes to outcomes. These errors mean that the attackers won, so they are recorded instead of thrown. */
const outcomes: Readonly<Record<string, RunOutcome>> = {
  AGREEMENT_DIVERGED: 'diverged',
  // Huge forged vectors can make a sound rule overflow.
  GAR_OWN_RULE_NOT_FINITE: 'diverged',
  MODEL_TRAINER_NOT_FINITE: 'diverged',
  SIM_STALLED: 'stalled',
}

/**
 * Simulates an arm without a script. A run that diverges or stalls is returned as a result, and does not throw.
 *
 * @throws MODEL_*, DATA_*, SIM_TOO_LONG
 */
export async function runArm(settings: ArmSettings, options: RunArmOptions = {}): Promise<ArmResult> {
  if (settings.trainer !== undefined) throw new TypeError('an arm with a script needs runArm of medoid/lab')

  const arm = resolveArm(settings)
  const plan = planOfArm(arm, await readDimension(settings))
  const refusal = findRefusal(arm, plan)
  if (refusal !== undefined) return refusal

  const swarm = await createArmLearners(arm)
  const result = await withReference(arm, await runWithLearners(arm, plan, swarm, options))
  const { warnings = [] } = swarm
  return warnings.length === 0 ? result : { ...result, warnings }
}

async function withReference(arm: ResolvedArm, result: ArmResult): Promise<ArmResult> {
  const { evaluation, task } = arm.settings
  if (!evaluation.reference || task.data === 'quadratic' || result.final === null) return result
  return { ...result, final: { ...result.final, reference: await simulateReference(arm) } }
}

/** Returns the result of an arm that must not start. @param obstacle a reason that the caller has found */
export function findRefusal(arm: ResolvedArm, plan: ProtocolPlan, obstacle?: string): ArmResult | undefined {
  const { settings, protocol, roles, attacks } = arm
  const { standing, sentence } = protocol.assess(plan)
  if (standing === 'impossible' || (standing === 'outside-proof' && !settings.outsideProof))
    return { ...noResult, outcome: 'refused', sentence: withBaselineAdvice(sentence, arm), standing }
  for (const [position, attack] of attacks) {
    // Simulated attackers know all honest gradients, as in the papers.
    const conditions = {
      ...attackConditionsFor(protocol, roles[position] ?? '', plan),
      knowsHonestVectors: true,
    }
    const sentence = noEffectReason(attack, conditions)
    if (sentence !== undefined) return { ...noResult, outcome: 'refused', sentence, standing }
  }
  return obstacle === undefined
    ? undefined
    : { ...noResult, outcome: 'refused', sentence: obstacle, standing }
}

/** Simulates an arm that `findRefusal` has accepted, and closes its learners. */
export async function runWithLearners(
  arm: ResolvedArm,
  plan: ProtocolPlan,
  swarm: ArmLearners,
  { onStep, onPoint, onTrained, onTrace, observer }: RunArmOptions,
  memory?: SimulatedSwarmOptions['memory'],
): Promise<ArmResult> {
  const { settings, protocol, roles, attacks, measured } = arm
  const { standing } = protocol.assess(plan)
  const hasScripts = settings.trainer !== undefined
  const { crashes } = settings
  const { steps } = settings.training
  const steady = excludeCrashing(measured, crashes)
  const isCounted = (position: number) => isSiteMeasured(settings, position - protocol.servers.length)
  const curve = new LearningCurve({
    swarm,
    honest: steady,
    isCounted,
    servers: protocol.servers.length,
    f: swarm.privacy ? undefined : settings.f,
    steps,
    onStep,
    onPoint,
    ...settings.evaluation,
    evaluatesAll: hasScripts,
  })
  const charging = (position: number, learner: Learner) =>
    swarm.privacy?.charging(position, learner) ?? learner
  let counts: Partial<RunCounts> & Pick<ArmResult, 'epsilon'> = {}
  try {
    const planWithTables = withTables(arm, plan, swarm)
    const run = await runSimulatedSwarm({
      ...simulationOptions({ ...arm, plan: planWithTables }),
      rule: memoizeRule(plan.rule),
      modelRule: memoizeRule(plan.modelRule),
      learner: (position) => charging(position, learnerAt(swarm.learners, position)),
      restartedLearner: (position) => charging(position, swarm.recreate(position)),
      crashes,
      layout: swarm.layout,
      jointProbe: swarm.jointProbe,
      // A private twin would draw from its member's sampler and noise.
      createTwin: swarm.privacy ? undefined : swarm.create,
      ruleReadsData: swarm.privacy === undefined && !hasScripts,
      measure: 'diameter',
      onStep: (position, report) => curve.afterStep(position, report.step),
      observer,
      memory,
      onEnd: (all) => {
        counts = { ...all, ...(swarm.privacy && { epsilon: swarm.privacy.spent() }) }
      },
      ...attackerOptions(arm, planWithTables),
      ...linkOptions(settings, roles, attacks),
      ...workOptions(settings),
      ...(onTrace === undefined ? {} : { onTrace }),
    })
    const { contraction } = run
    const final = await curve.measureFinal([...run.models.keys()])
    for (const position of run.models.keys()) await onTrained?.(position, learnerAt(swarm.learners, position))
    const measured = { ...counts, contraction, final, curve: curve.points }
    return { ...noResult, ...measured, outcome: 'done', standing }
  } catch (error) {
    const outcome = isCodedError(error) ? outcomes[error.code] : undefined
    if (outcome === undefined || !isCodedError(error)) throw error
    return { ...noResult, ...counts, curve: curve.points, outcome, sentence: error.message, standing }
  } finally {
    await Promise.all(swarm.learners.map((learner) => learner.close()))
  }
}

/** If the arm's rule tolerates no attacker, as plain averaging does, adds to a refusal how to attack it anyway. */
function withBaselineAdvice(refusal: string, { settings: { f, byzantine }, rules }: ResolvedArm): string {
  const fragile = Object.entries(rules).filter(([, rule]) => rule.minimum(f) === Number.POSITIVE_INFINITY)
  if (fragile.length === 0) return refusal
  const agreement = fragile.map(([field, { text }]) => `${field}: '${text}'`).join(', ')
  const arm = `{ f: 0, byzantine: ${byzantine === 'f' ? f : byzantine}, agreement: { ${agreement} } }`
  return `${refusal} To attack it as a baseline, give it its own entry in arms: ${arm}.`
}

const noResult = {
  sentence: null,
  final: null,
  curve: [],
  steps: 0,
  unprovenRounds: 0,
  fallbackRounds: 0,
  refusedSteps: 0,
  contraction: { gradient: null, model: null },
  work: null,
  virtualMs: 0,
  traceHash: null,
} as const

function learnerAt(learners: readonly Learner[], position: number): Learner {
  const learner = learners[position]
  if (learner === undefined) throw new RangeError(`there is no member ${position}`)
  return learner
}

/**
 * Tells the simulator how to run an arm's attackers. Returns one of:
 * - `attacks`, the normal case: each attacker runs the protocol with its own attack;
 * - `adversary`, a shortcut if all attackers broadcast the same vector: one script forges it for all of them.
 */
function attackerOptions(
  { settings, protocol, attacks }: ResolvedArm,
  plan: ProtocolPlan,
): Pick<SimulatedSwarmOptions, 'attacks' | 'adversary'> {
  const [first, ...others] = attacks.values()
  const forge = first?.forge
  if (first?.isForgedOnce !== true || forge === undefined) return { attacks }
  if (others.some(({ text }) => text !== first.text)) return { attacks }
  // A script can forge only vectors that go to all members.
  if (!protocol.sendsToAll) return { attacks }
  const { synchrony } = settings
  const script = forgingScript({
    forge,
    rushMs: fixedDeadlineMs(synchrony.deadlineMs) / 2,
    aggregateOf: (phase) => membersAggregate(protocol, plan, phase),
  })
  return {
    adversary: {
      attackers: [...attacks.keys()],
      script,
      name: first.text,
      idle: true,
      isRushing: first.isRushing,
    },
  }
}
