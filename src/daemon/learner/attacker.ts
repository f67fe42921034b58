/**
 * Turns a member into an attacker. The member still runs the normal protocol, and attacks in one of three ways:
 * - Usually, its mesh changes the outgoing messages.
 * - If the protocol encodes or secret-shares gradients, the member forges them earlier, as it computes them.
 * - If the attack is a script, the script controls the mesh.
 */

import { requireEffect } from '../../attack/attack-conditions.ts'
import { type AttackContext, rankOf } from '../../attack/attack-context.ts'
import { forgingLearner } from '../../attack/forging.ts'
import type { Attack } from '../../attack/parse-attack.ts'
import { runScript, type Script } from '../../attack/script.ts'
import { attackedRule } from '../../attack/vector-attack.ts'
import { withLeeway } from '../../gar/leeway.ts'
import { fixedDeadlineMs } from '../../mesh/adaptive-deadline.ts'
import type { Mesh, PeerId } from '../../mesh/mesh.ts'
import { type Learner, wrapLearner } from '../../model/learner.ts'
import { attackConditionsFor } from '../../protocols/attack-conditions.ts'
import type { Cleanup } from '../../util/cleanup.ts'
import type { ResolvedSwarm } from '../swarm/resolve-swarm.ts'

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
  /** Called with the error if the attack is a script and that script fails. */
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
  { swarm, cleanup, fail }: AttackerOptions,
): MeshAndLearner {
  const { mesh } = honest
  const role = mesh.members.find(({ peer }) => peer === mesh.self)?.role ?? ''
  requireEffect(kind, attackConditionsFor(swarm.protocol, role, swarm.plan))
  const context = attackContext(new Set([mesh.self, ...colluders]), swarm)
  if (kind.script === undefined) return forge(kind, honest, context, swarm)
  const end = new AbortController()
  cleanup.add(() => end.abort())
  return { ...honest, mesh: runScriptOn(mesh, kind.script, context, end.signal, fail) }
}

/** Starts an attack script, which runs until `signal` aborts. Returns the mesh that the script controls. */
function runScriptOn(
  mesh: Mesh,
  script: Script,
  { colluders }: AttackContext,
  signal: AbortSignal,
  fail: (error: Error) => void,
): Mesh {
  const { meshes, done } = runScript(script, [mesh], { colluders, signal })
  done.catch(fail)
  return meshes[0] ?? mesh
}

function attackContext(
  colluders: ReadonlySet<PeerId>,
  { settings, protocol, plan }: ResolvedSwarm,
): AttackContext {
  const { n, tables } = plan
  const rule = tables ? { ...plan.rule, aggregate: withLeeway(plan.rule, { tables, n }) } : plan.rule
  return {
    colluders,
    // How long the attacker waits for honest vectors before it sends its own. It must still meet the honest
    // members' deadline.
    rushMs: Math.min(1000, fixedDeadlineMs(settings.synchrony.deadlineMs) / 4),
    ...(protocol.forgesAtLearner && { isAttacked: ({ kind }) => kind !== 'word' }),
    aggregateOf: (phase) => attackedRule(phase === 'gradient' ? rule : plan.modelRule, plan.f),
  }
}

function forge(
  kind: Attack,
  { mesh, learner }: MeshAndLearner,
  context: AttackContext,
  { protocol, plan }: ResolvedSwarm,
): MeshAndLearner {
  const plain = protocol.attackedVectors?.(mesh, plan)
  if (plain !== undefined)
    return {
      mesh: plain.wrapMesh((mesh, updates) => kind.wrapMesh(mesh, { ...context, updates })),
      learner: wrapLearner(learner, plain.observe(learner)),
    }
  const forgingMesh = kind.wrapMesh(mesh, context)
  const forgeVector = protocol.forgesAtLearner ? kind.forgeAtLearner : undefined
  if (forgeVector === undefined) return { mesh: forgingMesh, learner }
  const { colluders } = context
  const knowledge = {
    isAttacking: forgingMesh.isAttacking,
    attackers: colluders.size,
    rank: rankOf(mesh.self, colluders),
    aggregate: context.aggregateOf('gradient'),
    random: mesh.random,
  }
  return { mesh: forgingMesh, learner: forgingLearner(learner, forgeVector(), knowledge) }
}
