/**
 * The attackers of a simulated swarm. Usually an attacker runs the honest protocol code, and a wrapper around its mesh
 * or learner forges the vectors. Alternatively, a script controls a group of attackers.
 */

import { forgedRoundingOf } from '../../agreement/gradients/forged-rounding.ts'
import { plainViewOf } from '../../agreement/gradients/plain-view.ts'
import type { StepReport } from '../../agreement/step-report.ts'
import { type AttackContext, SharedVectors } from '../../attack/attack-context.ts'
import { afterQuorumWarnings, attackWarnings } from '../../attack/attack-log.ts'
import { attackersFirst, takesFirstVectors } from '../../attack/attackers-first.ts'
import { attackError } from '../../attack/errors.ts'
import { AttackTeam, needsTwins } from '../../attack/gradient/attack-team.ts'
import { pooledProbe } from '../../attack/gradient/probing.ts'
import { type TwinTraining, twinTraining } from '../../attack/gradient/twins.ts'
import type { Attack } from '../../attack/parse-attack.ts'
import type { Script } from '../../attack/script.ts'
import { SplitLog } from '../../attack/split-log.ts'
import { createAttackLog, StagedAttacker } from '../../attack/staged-attacker.ts'
import { withChosenDeliveries } from '../../attack/staged-deliveries.ts'
import type { Mesh, Milliseconds, PeerId } from '../../messaging/mesh.ts'
import type { Layout } from '../../model/flatten.ts'
import type { Learner, ProbeFunction } from '../../model/learner.ts'
import { wrapLearner } from '../../model/learner.ts'
import { membersAggregate } from '../../protocols/members-aggregate.ts'
import type { Protocol, ProtocolPlan, RunOptions } from '../../protocols/protocol.ts'
import type { AttackerResult } from '../results.ts'
import { wiretap } from '../simulator/wiretap.ts'
import type { SimOptions, SimWorld } from '../simulator/world.ts'
import { withoutCache } from './memoized-rule.ts'

/** Attackers that one script controls. */
export interface Adversary {
  /** The attackers' indices in the member list. */
  readonly attackers: readonly number[]
  readonly script: Script
  /** The name in reports. @default script */
  readonly name?: string
  /**
   * True if only the script runs, and the attackers neither train nor run the protocol. This is faster, and enough for
   * scripts that only forge vectors.
   */
  readonly idle?: boolean
  /** Whether members get its vectors before the honest ones, under `quorum` and `reliable`. @default false */
  readonly isRushing?: boolean | undefined
}

export interface SimulatedAttackerOptions extends Pick<SimOptions, 'asynchronous'> {
  readonly protocol: Protocol
  readonly plan: ProtocolPlan
  readonly steps: number
  readonly deadlineMs: Milliseconds
  readonly attacks: ReadonlyMap<number, Attack>
  readonly adversary?: Adversary | undefined
  readonly layout?: Layout | undefined
  readonly jointProbe?: ((members: readonly number[]) => ProbeFunction) | undefined
  readonly createTwin?: ((position: number) => Learner) | undefined
  readonly signal: AbortSignal
}

export interface SimulatedAttackers {
  /** The mesh that each member's protocol code uses, in the order of the member list. */
  readonly meshes: readonly Mesh[]
  /**
   * Returns the learner that the member at index `position` must use. Wraps the member's `own` learner if an attack
   * needs to observe it or to forge its gradients.
   */
  readonly learner: (position: number, own: Learner) => Learner
  /** Returns `RunOptions.onStart` for the member at index `position`. */
  readonly onStart: (position: number) => RunOptions['onStart']
  /** Records which attackers' updates the rule of the honest member at index `position` got. */
  readonly addReport: (position: number, report: StepReport) => void
  /** Rejects if a script or a user's attack fails. */
  readonly failure: Promise<never>
  /** Returns what each attacker has done so far. */
  readonly results: () => AttackerResult[]
}

export function startAttackers(world: SimWorld, options: SimulatedAttackerOptions): SimulatedAttackers {
  const { meshes, network } = world
  const { protocol, plan, adversary, deadlineMs, signal } = options
  const attacks = new Map([...options.attacks, ...(adversary ? attacksOf(adversary) : [])])
  const colluders = new Set<PeerId>(meshes.filter((_, i) => attacks.has(i)).map(({ self }) => self))
  const failure = Promise.withResolvers<never>()
  const uncached = { ...plan, rule: withoutCache(plan.rule), modelRule: withoutCache(plan.modelRule) }
  const learners = new Map<number, Learner>()
  const { jointProbe = (members) => pooledProbe(() => members.flatMap((i) => learners.get(i) ?? [])) } =
    options
  const team = new AttackTeam(
    (samples) => jointProbe([...meshes.keys()].filter((i) => samples !== 'own' || attacks.has(i))),
    twinsOfHonest(meshes, attacks, options),
  )
  const rounding = forgedRoundingOf(plan, options.layout)
  const conspiracy: AttackContext = {
    colluders,
    team,
    layout: options.layout,
    rounding,
    buffers: plan.buffers,
    rushMs: deadlineMs / 2,
    rounds: options.steps,
    evaluators: plan.evaluators,
    sharedVectors: new SharedVectors(),
    eavesdrop: (pattern, options) => wiretap(network, pattern, options),
    aggregateOf: (phase) => membersAggregate(protocol, uncached, phase),
    fail: failure.reject,
  }
  const staged = meshes.map((mesh, position) => {
    const attack = attacks.get(position)
    if (attack === undefined) return undefined
    const isIdle = adversary?.idle && adversary.attackers.includes(position)
    if (isIdle) network.excludeRecipient(position)
    const decoder = isIdle ? undefined : protocol.attackedVectors?.(mesh, plan)
    // The member's own clock would charge the attack the time of a training, and make it late.
    const { hold } = world.clock.forMember(position)
    const context = { ...conspiracy, hold, log: createAttackLog(protocol) }
    const staging = {
      attack,
      protocol,
      context,
      decoder,
      plainView: plainViewOf(plan, options.layout, rounding),
    }
    // For each honest member, the number of rounds in which its rule got this attacker's update.
    const reached = new Map<number, number>()
    return {
      ...staging,
      reached,
      splits: new SplitLog(mesh.self),
      attacker: new StagedAttacker(mesh, staging),
    }
  })
  for (const { script, attackers } of [
    ...(adversary ? [adversary] : []),
    ...adversariesAmong(options.attacks),
  ]) {
    const controlled = attackers.flatMap((position) => staged[position]?.attacker ?? [])
    runAdversary(script, controlled, world, { colluders, signal }).catch(failure.reject)
  }
  // A chosen order of messages already decides whose vectors come first.
  const rushing = options.asynchronous
    ? []
    : meshes.filter((_, i) => attacks.get(i)?.isRushing).map(({ self }) => self)
  const attackOfPeer = new Map(staged.flatMap((one) => (one ? [[one.attacker.mesh.self, one.attack]] : [])))
  const inStagedOrder = (mesh: Mesh) =>
    withChosenDeliveries(attackersFirst(mesh, rushing, options), attackOfPeer, options)
  const board = new GradientBoard(meshes.length)
  return {
    meshes: meshes.map((mesh, position) => staged[position]?.attacker.mesh ?? inStagedOrder(mesh)),
    learner(position, own) {
      learners.set(position, own)
      const { attacker, decoder } = staged[position] ?? {}
      if (attacker === undefined)
        return protocol.forgesAtLearner && options.attacks.size > 0 ? board.watching(position, own) : own
      const poisoning = attacker.poisoning(own)
      const learner = attacker.learner(poisoning ? wrapLearner(own, poisoning) : own, () => board.newest())
      return decoder ? wrapLearner(learner, decoder.observe(learner)) : learner
    },
    // A simulated attacker takes part from the first round, so only the vectors of the round before need this.
    onStart: (position) => (plan.commitReveal ? staged[position]?.decoder?.onStart : undefined),
    addReport(position, report) {
      for (const one of staged) one?.splits.add(report)
      const { gradient, model } = report
      const { received = [] } = (gradient?.rounds ? gradient : model) ?? {}
      for (const one of staged)
        if (one !== undefined && received.includes(one.attacker.mesh.self))
          one.reached.set(position, (one.reached.get(position) ?? 0) + 1)
    },
    failure: failure.promise,
    results: () =>
      staged.flatMap((one, member) => {
        if (one === undefined) return []
        const { attack, context, reached } = one
        const reachedRule = takesFirstVectors(options) ? Math.max(0, ...reached.values()) : undefined
        const late =
          reachedRule === undefined ? [] : afterQuorumWarnings(attack.text, context.log, reachedRule)
        const splits = one.splits.resultFor(attack, plan.policy)
        const warnings = [...attackWarnings(attack, context.log), ...late, ...splits.warnings]
        const counts = {
          ...context.log.counts,
          ...(reachedRule !== undefined && { reachedRule }),
          ...splits.counts,
        }
        return { member, attack: attack.text, ...counts, warnings: warnings.map(({ message }) => message) }
      }),
  }
}

/** @throws ATTACK_BAD_VALUE if an attack needs twins, and the simulator cannot create them */
function twinsOfHonest(
  meshes: readonly Mesh[],
  attacks: ReadonlyMap<number, Attack>,
  { protocol: { localSteps }, plan, createTwin }: SimulatedAttackerOptions,
): TwinTraining | undefined {
  const { name: attack, samples = '' } = attacks.values().find(({ samples }) => needsTwins(samples)) ?? {}
  if (attack === undefined) return undefined
  if (localSteps === undefined || createTwin === undefined) {
    const allowed = 'own or all. Twins need local-steps without privacy, and in runSimulatedSwarm createTwin'
    throw attackError({ code: 'ATTACK_BAD_VALUE', attack, parameter: 'samples', value: samples, allowed })
  }
  const honest = meshes
    .map(({ self }, position) => ({ peer: self, position }))
    .filter(({ peer, position }) => !attacks.has(position) && !plan.evaluators?.has(peer))
    .sort((a, b) => (a.peer < b.peer ? -1 : 1))
  const create = () => honest.map(({ position }) => createTwin(position))
  return twinTraining({ create, localSteps, buffers: plan.buffers ?? 0, hasOneBatch: samples === 'batch' })
}

function attacksOf({ attackers, script, name = 'script', isRushing = false }: Adversary): [number, Attack][] {
  return attackers.map((position) => [
    position,
    { name, text: name, script, isRushing, wrapMesh: (mesh) => mesh },
  ])
}

/**
 * Runs the script of an adversary. The script controls the attackers and overhears every message that is not private.
 */
async function runAdversary(
  script: Script,
  [first, ...others]: readonly StagedAttacker[],
  { meshes, network }: SimWorld,
  { colluders, signal }: { readonly colluders: ReadonlySet<PeerId>; readonly signal: AbortSignal },
): Promise<void> {
  if (first === undefined) return
  await StagedAttacker.runScript(script, [first, ...others], {
    colluders,
    signal,
    overhear: (pattern) => wiretap(network, pattern, { signal }),
    setPresent: (attacker, isPresent) => {
      for (const { self } of meshes)
        if (self !== attacker)
          isPresent ? network.connect(attacker, self) : network.disconnect(attacker, self)
    },
  })
}

/** Groups the attackers by script: one run of a script controls all attackers that use it. */
function adversariesAmong(attacks: ReadonlyMap<number, Attack>): Adversary[] {
  const attackersOf = new Map<Script, number[]>()
  for (const [position, { script }] of attacks)
    if (script !== undefined) attackersOf.set(script, [...(attackersOf.get(script) ?? []), position])
  return [...attackersOf].map(([script, attackers]) => ({ attackers, script }))
}

/**
 * Gives simulated attackers the newest gradient of each honest member. The papers assume that attackers know these
 * gradients, even if members send only encoded vectors or secret shares. A real attacker knows less.
 */
class GradientBoard {
  readonly #newest: (Float32Array | undefined)[]

  constructor(members: number) {
    this.#newest = Array.from({ length: members })
  }

  watching(position: number, learner: Learner): Learner {
    return wrapLearner(learner, {
      gradient: async (options) => {
        const gradient = await learner.gradient(options)
        this.#newest[position] = gradient.slice()
        return gradient
      },
    })
  }

  newest(): readonly Float32Array[] {
    return this.#newest.filter((gradient) => gradient !== undefined)
  }
}
