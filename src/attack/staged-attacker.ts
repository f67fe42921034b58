/**
 * Puts an attack between a member's protocol code and its mesh. The daemon and the simulator both use this class, so an
 * attack sees the same vectors in either.
 */
import type { Mesh, Step, Tag, TagPattern } from '../messaging/mesh.ts'
import type { PlainView } from '../messaging/plain-view.ts'
import { matchesTag } from '../messaging/tag.ts'
import type { UpdateControl } from '../messaging/update-control.ts'
import { wrapMesh } from '../messaging/wrap-mesh.ts'
import type { Learner } from '../model/learner.ts'
import { type AttackContext, rankOf } from './attack-context.ts'
import { AttackLog } from './attack-log.ts'
import { forgingLearner, forgingMesh } from './forging.ts'
import { checkedProbe, probeOf } from './gradient/probing.ts'
import { namingFailures } from './own-attack.ts'
import type { Attack, AttackingMesh } from './parse-attack.ts'
import { poisoningOnSchedule, type TrainingMethods } from './poisoning.ts'
import { type ForgingOptions, runScript, type Script, type ScriptOptions } from './script.ts'
import type { ModelAccess } from './vector-attack.ts'

/** The parts of a `Protocol` that decide where an attack applies. */
interface AttackedProtocol {
  readonly forgesAtLearner?: boolean
  readonly localSteps?: number
  /** The role of the members that train. */
  readonly trainer?: string
  readonly data?: string
}

type Layer = (mesh: Mesh, updates?: UpdateControl) => Mesh

/** The parts of `AttackedVectors` that stage an attack. */
interface Decoding {
  wrapMesh(attack: Layer): Mesh
  wrapEncoded?(attack: Layer): Mesh
  onLate?: (step: Step) => void
}

interface Staging {
  readonly attack: Attack
  readonly protocol: AttackedProtocol
  readonly context: AttackContext & { readonly log: AttackLog }
  /** Converts between messages and vectors, under a protocol that encodes its updates. */
  readonly decoder: Decoding | undefined
  readonly plainView?: PlainView | undefined
}

const isPayload = ({ kind }: Tag) => kind !== 'word'

export function createAttackLog({ forgesAtLearner, localSteps }: AttackedProtocol): AttackLog {
  if (forgesAtLearner) return new AttackLog(isPayload)
  if (localSteps === undefined) return new AttackLog(({ kind }) => kind === 'value')
  // Under local steps, members exchange whole models only to agree on them. A decoded update has the kind `value`.
  return new AttackLog(({ phase, kind }) => phase === 'gradient' && ['update', 'value'].includes(kind))
}

export class StagedAttacker {
  /** The mesh for the attacker's protocol code. */
  readonly mesh: Mesh
  readonly #honest: Mesh
  readonly #staging: Staging
  readonly #context: AttackContext
  /** The updates in the log from earlier rosters. */
  readonly #earlierUpdates: number
  #learner: Learner | undefined
  /** The attack's own mesh, without the decoder and the log. A script sets it when it starts. */
  #attacking: AttackingMesh
  /** The mesh on which the attack sends. */
  #outgoing: Mesh
  /** Replaces the script's mesh, once the script has called `forgeVectors`. */
  #forging: Mesh | undefined
  /** The current round, under protocols with shared data. There, the `step` of a gradient is the number of a batch. */
  #round: Step | undefined

  constructor(honest: Mesh, staging: Staging) {
    const { attack, protocol, context } = staging
    this.#honest = this.#attacking = this.#outgoing = honest
    this.#staging = staging
    this.#earlierUpdates = context.log.counts.updates
    this.#context = { ...context, ...(protocol.forgesAtLearner && { isAttacked: isPayload }) }
    const isDecoded = attack.script === undefined || attack.isDecoded === true
    const staged = this.#stage(isDecoded, (mesh, updates) => {
      const readModel = async () => updates?.model?.() ?? honest.clock.hold(this.#parameters())
      this.#outgoing = mesh
      this.#attacking = attack.wrapMesh(mesh, {
        ...this.#context,
        updates,
        ...(attack.readsModel && { readModel, modelAccess: () => this.#modelAccess() }),
      })
      return attack.script === undefined ? this.#attacking : sendingThrough(mesh, () => this.#attacking)
    })
    const mesh = attack.script === undefined ? staged : sendingThrough(staged, () => this.#forging ?? staged)
    this.mesh = protocol.data === 'shared' ? this.#trackingRound(mesh) : mesh
  }

  /** Starts a script that controls `attackers`. Rejects if the script fails. */
  static runScript(
    script: Script,
    attackers: readonly [StagedAttacker, ...StagedAttacker[]],
    options: ScriptOptions,
  ): Promise<void> {
    const [first, ...others] = attackers
    const { overhear = (pattern: TagPattern) => first.#honest.listen(pattern, options) } = options
    const { plainView } = first.#staging
    const { meshes, done } = runScript(script, [first.#outgoing, ...others.map((one) => one.#outgoing)], {
      ...options,
      overhear: plainView ? (pattern) => plainView.decodeAll(overhear(pattern)) : overhear,
      onOverheard(tag, from) {
        for (const one of attackers) one.#context.log?.saw(tag, [from])
      },
      forgeVectors: (forging) => attackers.every((one) => one.#forgeVectors(forging)),
    })
    for (const [i, one] of attackers.entries()) one.#attacking = meshes[i] as Mesh
    return done
  }

  /**
   * Returns the learner for the attacker's protocol code.
   *
   * @param honest returns the honest members' newest gradients, for protocols whose messages hide them
   */
  learner(own: Learner, honest: () => readonly Float32Array[] = () => []): Learner {
    this.#learner = own
    const { attack, protocol, context } = this.#staging
    if (!protocol.forgesAtLearner || attack.forgeAtLearner === undefined) return own
    const { colluders, rounds, log, fail } = context
    return forgingLearner(own, attack.forgeAtLearner(), {
      isAttacking: this.#attacking.isAttacking,
      honest,
      attackers: colluders.size,
      rank: rankOf(this.#honest.self, colluders),
      aggregate: context.aggregateOf('gradient'),
      random: this.#honest.random,
      rounds,
      log,
      fail,
      ...(attack.readsModel && { readModel: () => own.parameters(), modelAccess: () => this.#modelAccess() }),
    })
  }

  /** Returns the methods with which `learner` follows the schedule of an attack on data; undefined if it poisons none. */
  poisoning(learner: Learner): TrainingMethods | undefined {
    const { attack, protocol, context } = this.#staging
    const { self, members } = this.#honest
    const trains = members.some(({ peer, role }) => peer === self && role === protocol.trainer)
    if (attack.poison === undefined || !trains) return undefined
    const canPoison = learner.poisonsData === true
    context.log.startPoisoning(canPoison)
    if (!canPoison) return undefined
    const rank = rankOf(self, context.colluders)
    return poisoningOnSchedule(learner, {
      roundOf: ({ step, round = this.#round ?? step }) => round,
      attacksAt: (round) => attack.isScheduledAt?.(round, rank) ?? true,
      log: context.log,
    })
  }

  #trackingRound(mesh: Mesh): Mesh {
    return wrapMesh(mesh, {
      advance: (step) => {
        this.#round = step
        mesh.advance(step)
      },
    })
  }

  async #parameters(): Promise<Float32Array> {
    return this.#ownLearner().parameters()
  }

  #modelAccess(): ModelAccess {
    const { attack, context } = this.#staging
    const learner = this.#ownLearner()
    const { dimension } = learner
    const probe = (attack.samples && context.team?.probeOn(attack.samples)) ?? probeOf(learner)
    return {
      layout: context.layout ?? [{ name: 'parameters', shape: [dimension], start: 0, end: dimension }],
      probe: checkedProbe(probe, dimension, context.log),
    }
  }

  #ownLearner(): Learner {
    if (this.#learner === undefined) throw new TypeError('the attacker has no learner yet')
    return this.#learner
  }

  #stage(isDecoded: boolean, attack: Layer): Mesh {
    const { decoder, plainView, context } = this.#staging
    const watched: Layer = (mesh, updates) => context.log.watch(mesh, (mesh) => attack(mesh, updates))
    if (plainView) return plainView.forProtocol(watched(plainView.forAttack(this.#honest)))
    if (decoder === undefined) return watched(this.#honest)
    decoder.onLate = () => context.log.addLate()
    return isDecoded ? decoder.wrapMesh(watched) : (decoder.wrapEncoded?.(watched) ?? watched(this.#honest))
  }

  #forgeVectors({ forge, rushMs, aggregateOf, pattern = {} }: ForgingOptions): boolean {
    const { attack, decoder } = this.#staging
    // An update builds on all earlier ones, so the decoder must see the first.
    if (decoder === undefined || this.#staging.context.log.counts.updates > this.#earlierUpdates) return false
    // The decoder presents an update as a vector of the phase `gradient`.
    const vectors = pattern.kind === 'update' ? { ...pattern, phase: 'gradient', kind: 'value' } : pattern
    this.#forging = this.#stage(true, (mesh, updates) => {
      const context = { ...this.#context, updates, rushMs, aggregateOf }
      const forging = forgingMesh(mesh, namingFailures(attack.name, forge), context)
      return wrapMesh(mesh, {
        publish: (tag, ...rest) => (matchesTag(vectors, tag) ? forging : mesh).publish(tag, ...rest),
      })
    })
    return true
  }
}

/** Returns a mesh that receives from `mesh`, and sends through the mesh that `current` returns at that time. */
function sendingThrough(mesh: Mesh, current: () => Mesh): Mesh {
  return wrapMesh(mesh, {
    publish: (tag, payload, options) => current().publish(tag, payload, options),
    offer: (tag, payload) => current().offer(tag, payload),
    advance: (step) => current().advance(step),
  })
}
