/**
 * Makes an attacker send forged vectors, although it runs the normal protocol code. There are two ways:
 * - wrap the attacker's mesh, and replace the vector in each outgoing message;
 * - wrap the attacker's learner, and replace each gradient before the protocol gets it.
 *
 * The attackers are rushing: they wait for the honest vectors of a round before they forge their own vectors. They do
 * not wait for each other.
 */

import type { Delivery, Mesh, PeerId } from '../messaging/mesh.ts'
import type { Learner } from '../model/learner.ts'
import { isCodedError } from '../util/coded-error.ts'
import { getOrCreate } from '../util/get-or-create.ts'
import type { StoredBytes } from '../util/stored-data.ts'
import { allFinite } from '../util/typed-array.ts'
import { type AttackContext, rankOf } from './attack-context.ts'
import { decodeVector, encodeVector, type InterceptedMessage, interceptMessagesLater } from './intercept.ts'
import { inRosterOrder } from './roster-order.ts'
import type { AsyncVectorAttack, AttackedRule, AttackView, PerRecipientAttack } from './vector-attack.ts'

/**
 * Returns a mesh that sends one forged vector to all recipients. `make` is called once for each phase, so that an
 * attack keeps separate state for gradients and for models.
 */
export function forgingMesh(mesh: Mesh, make: () => AsyncVectorAttack, context: AttackContext): Mesh {
  return groupForgingMesh(mesh, { makeAttacks: () => [make()], groupsOf: (all) => [all] }, context)
}

/** The first or the second half of the honest members, in the order of `AttackView.honest`. */
export type Half = 0 | 1

export function halvesOf<T>(items: readonly T[]): [T[], T[]] {
  const middle = Math.ceil(items.length / 2)
  return [items.slice(0, middle), items.slice(middle)]
}

/** Like `forgingMesh`, with one forged vector for each half. All other recipients belong to the second half. */
export function splittingMesh(
  mesh: Mesh,
  make: (half: Half) => AsyncVectorAttack,
  context: AttackContext,
): Mesh {
  const groupsOf = (recipients: readonly PeerId[], seen: readonly PeerId[]) => {
    const [first] = halvesOf(seen)
    return [
      recipients.filter((peer) => first.includes(peer)),
      recipients.filter((peer) => !first.includes(peer)),
    ]
  }
  return groupForgingMesh(mesh, { makeAttacks: () => [make(0), make(1)], groupsOf }, context)
}

interface Groups {
  /** Returns an attack for each group. */
  makeAttacks(): readonly AsyncVectorAttack[]
  /** @param seen the senders of `AttackView.honest` */
  groupsOf(recipients: readonly PeerId[], seen: readonly PeerId[]): readonly (readonly PeerId[])[]
}

function groupForgingMesh(mesh: Mesh, { makeAttacks, groupsOf }: Groups, context: AttackContext): Mesh {
  const phases = new Map<string, { attacks: readonly AsyncVectorAttack[]; aggregate: AttackedRule }>()
  return interceptMessagesLater(mesh, async (message) => {
    const { phase } = message.tag
    const { attacks, aggregate } = phases.get(phase) ?? {
      attacks: makeAttacks(),
      aggregate: context.aggregateOf(phase),
    }
    phases.set(phase, { attacks, aggregate })
    const { view, vectors } = await observe(mesh, message, context, aggregate)
    const { hold = (work) => mesh.clock.hold(work) } = context
    // Members forward what they receive, so all vectors must be ready before the first is sent.
    const forged: Float32Array[] = []
    for (const attack of attacks) {
      const result = reportingFailure(attack, view, context)
      forged.push(result instanceof Promise ? await hold(result) : result)
    }
    const groups = groupsOf(
      message.recipients,
      vectors.map(([peer]) => peer),
    )
    for (const [i, vector] of forged.entries()) {
      context.log?.addLength(vector.length, view.own.length)
      await message.send(encodeVector(vector), { to: groups[i] ?? [] })
    }
    if (forged.every(allFinite))
      aggregate.remember?.([...view.honest, ...new Array(view.attackers).fill(forged[0])])
    else context.log?.addNotFinite(message.tag)
  })
}

/** The attacker's protocol code ignores errors, so a broken attack of a user would pass for a silent member. */
function reportingFailure(
  attack: AsyncVectorAttack,
  view: AttackView,
  { fail }: Pick<AttackContext, 'fail'>,
) {
  return catchingFailure(attack, view, (error) => {
    if (isCodedError(error, 'ATTACK_SCRIPT_FAILED')) fail?.(error)
    throw error
  })
}

/** Runs an attack, and passes its error to `rethrow`. The result is a promise only if the attack returns one. */
export function catchingFailure(
  attack: AsyncVectorAttack,
  view: AttackView,
  rethrow: (error: unknown) => never,
): ReturnType<AsyncVectorAttack> {
  try {
    const forged = attack(view)
    return forged instanceof Promise ? forged.catch(rethrow) : forged
  } catch (error) {
    return rethrow(error)
  }
}

/**
 * Returns a mesh that tailors a forged vector to each recipient, based on the vector that this recipient sent. Skips
 * recipients whose vectors the attacker has not received.
 */
export function perRecipientForgingMesh(
  mesh: Mesh,
  attack: PerRecipientAttack,
  context: AttackContext,
): Mesh {
  return interceptMessagesLater(mesh, async (message) => {
    const { view, vectors } = await observe(mesh, message, context)
    for (const [peer, vector] of vectors)
      if (message.recipients.includes(peer))
        await message.send(encodeVector(attack(view, vector)), { to: [peer] })
  })
}

interface Observation {
  readonly view: AttackView
  /** Pairs of an honest member and its vector, sorted by peer id. */
  readonly vectors: readonly (readonly [PeerId, Float32Array])[]
}

async function observe(
  mesh: Mesh,
  message: InterceptedMessage,
  context: AttackContext,
  aggregate = context.aggregateOf(message.tag.phase),
): Promise<Observation> {
  // Copies the vector before the first wait, because the protocol code may change it later.
  const own = decodeVector(message.payload)
  const { colluders, sharedVectors, updates, rounds, readModel, log } = context
  sharedVectors?.add(message.tag, mesh.self, own)
  const model = readModel && (await readModel())
  const { phase, step } = message.tag
  const old = phase === 'gradient' ? await updates?.vectorsBefore?.(step) : undefined
  const vectors =
    old?.filter(([peer]) => !colluders.has(peer) && !context.evaluators?.has(peer)) ??
    (await collectHonestVectors(mesh, message, context))
  const seen = vectors.map(([peer]) => peer)
  if (old === undefined) log?.saw(message.tag, seen)
  else log?.sawEarlier(message.tag, old.length > 0 ? seen : undefined)
  const senders = seen.length > 0 ? seen : [mesh.self]
  const sizes =
    updates?.weighsSizes && phase === 'gradient'
      ? [...senders, ...colluders].map((peer) => updates.sizeOf(peer, step))
      : undefined
  const roster = mesh.members.map(({ peer }) => peer)
  const rule = inRosterOrder(aggregate, [...senders, ...colluders], roster)
  const view: AttackView = {
    round: step,
    phase,
    ...(rounds && { rounds }),
    ...(model && { model }),
    ...context.modelAccess?.(),
    honest: vectors.length > 0 ? vectors.map(([, vector]) => vector) : [own],
    ...(old && { isHonestOld: true }),
    sizes: sizes?.slice(0, senders.length),
    own,
    colluding: sharedVectors?.of(message.tag) ?? [own],
    attackers: colluders.size,
    rank: rankOf(mesh.self, colluders),
    aggregate: sizes
      ? (tried) =>
          rule(
            tried,
            tried.map((_, j) => sizes[j] ?? 0),
          )
      : rule,
    random: mesh.random,
  }
  return { view, vectors }
}

/**
 * Collects the vectors of the honest members that have the same role as the attacker, sorted by peer id. Waits up to
 * `rushMs` for them, or as long as `keepsWaiting` says. If the protocol sends vectors only on request, the attacker
 * requests them.
 */
async function collectHonestVectors(
  mesh: Mesh,
  { tag, means }: InterceptedMessage,
  { colluders, rushMs, keepsWaiting, evaluators, eavesdrop }: AttackContext,
): Promise<(readonly [PeerId, Float32Array])[]> {
  const role = mesh.members.find(({ peer }) => peer === mesh.self)?.role
  const isIgnored = (peer: PeerId) =>
    colluders.has(peer) || (tag.phase === 'gradient' && evaluators?.has(peer))
  const honest = mesh.members.filter((member) => member.role === role && !isIgnored(member.peer))
  if (honest.length === 0) return []
  const received = new Map<PeerId, Float32Array>()
  const done = new AbortController()
  const { signal } = done
  // Equal models share one file, and attacks change no honest vector.
  const loaded = new Map<StoredBytes, Float32Array>()
  const vectorOf = (message: Delivery) =>
    message.stored
      ? getOrCreate(loaded, message.stored, () => decodeVector(message.payload))
      : decodeVector(message.payload)
  const receive = (from: PeerId, read: () => Float32Array) => {
    if (signal.aborted || isIgnored(from)) return
    received.set(from, read())
    if (received.size === honest.length) done.abort()
  }
  const wait = async () => {
    const missing = () => honest.map(({ peer }) => peer).filter((peer) => !received.has(peer))
    // Private messages between other members never arrive, however long the attacker waits.
    do await mesh.clock.sleep(rushMs, { signal })
    while (!signal.aborted && means === 'all' && keepsWaiting?.(tag, missing(), received.size))
    done.abort()
  }
  const deadline = wait()
  if (means === 'asked')
    for (const { peer } of honest)
      mesh.ask(peer, tag, { signal }).then(
        (payload) => receive(peer, () => decodeVector(payload)),
        () => {},
      )
  else {
    const listen = means === 'some' ? (eavesdrop ?? mesh.listen) : mesh.listen
    for await (const message of listen.call(mesh, tag, { signal }))
      receive(message.from, () => vectorOf(message))
  }
  await deadline
  return [...received].sort(([a], [b]) => (a < b ? -1 : 1))
}

export interface ForgingKnowledge
  extends Pick<AttackView, 'attackers' | 'rank' | 'aggregate' | 'random'>,
    Pick<AttackContext, 'rounds' | 'readModel' | 'modelAccess' | 'log' | 'fail'> {
  /** Returns the newest gradient of each honest member. @default no gradients */
  readonly honest?: () => readonly Float32Array[]
  /** Whether to forge the current gradient. By default, every gradient is forged. */
  readonly isAttacking?: (() => boolean) | undefined
}

/**
 * Wraps `learner` so that it returns forged gradients, which the ordinary protocol code then sends. Use it for
 * protocols that encode or secret-share gradients, whose messages contain no plain vector to replace.
 */
export function forgingLearner(
  learner: Learner,
  forge: AsyncVectorAttack,
  knowledge: ForgingKnowledge,
): Learner {
  const {
    honest: knownHonest = () => [],
    isAttacking = () => true,
    rounds,
    readModel,
    modelAccess,
    log,
    fail,
    ...rest
  } = knowledge
  return {
    dimension: learner.dimension,
    gradient: async (options) => {
      const own = await learner.gradient(options)
      if (!isAttacking()) return own
      const honest = knownHonest()
      const round = options.round ?? options.step
      const view: AttackView = {
        ...rest,
        round,
        phase: 'gradient',
        ...(rounds && { rounds }),
        ...(readModel && { model: await readModel() }),
        ...modelAccess?.(),
        honest: honest.length > 0 ? honest : [own],
        own: own.slice(),
        colluding: [own],
      }
      const forged = await reportingFailure(forge, view, { fail })
      log?.addLength(forged.length, own.length)
      log?.addGradient(round, encodeVector(own), encodeVector(forged), honest.length)
      if (!allFinite(forged)) log?.addNotFinite(round)
      return forged
    },
    apply: (direction, step) => learner.apply(direction, step),
    parameters: () => learner.parameters(),
    load: (parameters) => learner.load(parameters),
    evaluate: (options) => learner.evaluate(options),
    close: () => learner.close(),
  }
}
