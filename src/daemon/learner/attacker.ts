/**
 * Turns a member into an attacker. The member still runs the normal protocol, and attacks in one of three ways:
 * - Usually, its mesh changes the outgoing messages.
 * - If the protocol encodes or secret-shares gradients, the member forges them earlier, as it computes them.
 * - If the attack is a script, the script controls the mesh.
 */

import { forgedRoundingOf } from '../../agreement/gradients/forged-rounding.ts'
import { plainViewOf } from '../../agreement/gradients/plain-view.ts'
import { requireEffect } from '../../attack/attack-conditions.ts'
import type { AttackContext } from '../../attack/attack-context.ts'
import { afterQuorumWarnings } from '../../attack/attack-log.ts'
import { takesFirstVectors } from '../../attack/attackers-first.ts'
import { mapIterable } from '../../attack/map-iterable.ts'
import type { Attack } from '../../attack/parse-attack.ts'
import { createAttackLog, StagedAttacker } from '../../attack/staged-attacker.ts'
import { fixedDeadlineMs } from '../../messaging/deadlines/adaptive-deadline.ts'
import type { Mesh, PeerId } from '../../messaging/mesh.ts'
import { wrapMesh } from '../../messaging/wrap-mesh.ts'
import type { Layout } from '../../model/flatten.ts'
import { type Learner, wrapLearner } from '../../model/learner.ts'
import { attackConditionsFor } from '../../protocols/attack-conditions.ts'
import { membersAggregate } from '../../protocols/members-aggregate.ts'
import type { RunOptions } from '../../protocols/protocol.ts'
import type { ResolvedSwarm } from '../../settings/swarm-file/resolve-swarm.ts'
import type { Cleanup } from '../../util/cleanup.ts'
import type { CodedError } from '../../util/coded-error.ts'
import { Collector } from '../state/collector.ts'
import type { StatusTracker } from '../status/status-tracker.ts'
import { sharesHonestView, withHonestView } from './honest-view.ts'

export interface AttackChoice {
  /** The attack to carry out: built in (`parseAttack`), or written by the user (`ownAttack`, `ownAdversary`). */
  readonly kind: Attack
  /** The other attackers that cooperate with this peer. */
  readonly colluders: readonly PeerId[]
}

/** The mesh and the learner that a protocol uses. */
export interface MeshAndLearner {
  readonly mesh: Mesh
  readonly learner: Learner
}

export interface AttackerOptions {
  readonly swarm: ResolvedSwarm
  readonly cleanup: Cleanup
  readonly layout?: Layout | undefined
  /** Reports the attack's counts, and tells the attacker for whom its own protocol code still waits. */
  readonly tracker?: Pick<StatusTracker, 'attack' | 'status'>
  /** Called with the error if a user's attack fails. */
  readonly fail: (error: Error) => void
}

/**
 * Wraps an honest mesh and learner so that they carry out the attack.
 *
 * @throws ATTACK_IDLE if the attack has no effect in this peer's role
 */
export function wrapForAttack(
  { kind, colluders }: AttackChoice,
  honest: MeshAndLearner,
  { swarm, cleanup, layout, tracker, fail }: AttackerOptions,
): MeshAndLearner & Pick<RunOptions, 'onStart'> {
  const { scratch } = honest.mesh
  const collecting = scratch ? collectingGarbage(honest.mesh) : honest.mesh
  const mesh = sharesHonestView(kind, scratch) ? withHonestView(collecting) : collecting
  const role = mesh.members.find(({ peer }) => peer === mesh.self)?.role ?? ''
  requireEffect(kind, attackConditionsFor(swarm.protocol, role, swarm.plan))
  const { protocol, plan } = swarm
  const end = new AbortController()
  const { signal } = end
  cleanup.add(() => end.abort())
  // The counts go on under a new roster.
  const log = tracker?.attack?.log ?? createAttackLog(protocol)
  if (tracker !== undefined) tracker.attack = { kind, log }
  const rounding = forgedRoundingOf(plan, layout)
  const context = {
    ...attackContext(new Set([mesh.self, ...colluders]), swarm),
    keepsWaiting: tracker && whileOthersTrain(tracker, signal),
    isStalled: tracker && (() => signal.aborted || tracker.status().stalled),
    layout,
    rounding,
    log,
    fail,
  }
  const decoder = protocol.attackedVectors?.(mesh, plan)
  const attacker = new StagedAttacker(mesh, {
    attack: kind,
    protocol,
    context,
    decoder,
    plainView: plainViewOf(plan, layout, rounding),
  })
  if (kind.script !== undefined)
    StagedAttacker.runScript(kind.script, [attacker], { colluders: context.colluders, signal }).catch(fail)
  const poisoning = attacker.poisoning(honest.learner)
  const learner = attacker.learner(poisoning ? wrapLearner(honest.learner, poisoning) : honest.learner)
  return {
    mesh: attacker.mesh,
    learner: decoder ? wrapLearner(learner, decoder.observe(learner)) : learner,
    onStart: decoder?.onStart,
  }
}

/** An attack leaves several copies of each large vector that it reads or sends. V8 would let them pile up to gigabytes. */
function collectingGarbage(mesh: Mesh): Mesh {
  const collector = new Collector()
  return wrapMesh(mesh, {
    publish(tag, payload, options) {
      collector.collectBuffers()
      return mesh.publish(tag, payload, options)
    },
    listen: (pattern, options) =>
      mapIterable(mesh.listen(pattern, options), (message) => {
        if (message.stored) collector.collectBuffers()
        return message
      }),
  })
}

/** Warns an attacker if the other members say that most of its updates came after their quorum. */
export function lateAttackWarnings(
  swarm: ResolvedSwarm,
  { attack, histories }: Pick<StatusTracker, 'attack' | 'histories'>,
  self: PeerId,
): CodedError[] {
  if (attack === undefined || !takesFirstVectors(swarm)) return []
  const { late = 0 } = histories.of(self).missedBy ?? {}
  return afterQuorumWarnings(attack.kind.text, attack.log, attack.log.counts.updates - late)
}

/** Lets an attacker wait for honest members that train longer than it does, without being late or blocking the swarm. */
function whileOthersTrain(
  tracker: Pick<StatusTracker, 'status'>,
  signal: AbortSignal,
): AttackContext['keepsWaiting'] {
  return (tag, missing, received) => {
    if (signal.aborted) return false
    const { swarm, step, members, waitingFor, stalled } = tracker.status()
    // With n - f vectors, the honest members start their deadline for the attacker.
    if (step >= tag.step || received >= swarm.n - swarm.f) return false
    // The missing members may never send, and the others may need the attacker for their quorum.
    if (stalled && received > 0) return false
    return members.some(
      ({ peer, connected }) => connected && missing.includes(peer) && waitingFor.includes(peer),
    )
  }
}

function attackContext(
  colluders: ReadonlySet<PeerId>,
  { settings, protocol, plan }: ResolvedSwarm,
): AttackContext {
  return {
    colluders,
    // How long the attacker waits for honest vectors before it sends its own. It must still meet the honest
    // members' deadline.
    rushMs: Math.min(1000, fixedDeadlineMs(settings.synchrony.deadlineMs) / 4),
    rounds: settings.training.steps,
    evaluators: plan.evaluators,
    buffers: plan.buffers,
    aggregateOf: (phase) => membersAggregate(protocol, plan, phase),
  }
}
