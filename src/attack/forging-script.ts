/** An attack script in which the attackers overhear the honest vectors, and then all send the same forged vector. */
import type { TagPattern } from '../messaging/mesh.ts'
import { formatTag, matchesTag } from '../messaging/tag.ts'
import { requireVector } from './attack-shape.ts'
import { encodeVector } from './intercept.ts'
import { inRosterOrder } from './roster-order.ts'
import {
  type AdversaryWorld,
  type ForgingOptions,
  type OverheardMessage,
  overhearAll,
  type Script,
} from './script.ts'
import type { VectorAttack } from './vector-attack.ts'

/**
 * Returns a script in which every attacker sends the same forged vector. Messages that do not match `options.pattern`
 * are sent unchanged.
 *
 * The attackers need not train. If an attack needs the attacker's own vector, the first honest vector stands in.
 *
 * Under a protocol that encodes its updates, each attacker trains and forges its own vector, as with `ownAttack`.
 */
export function forgingScript(options: ForgingOptions): Script {
  const { pattern = { kind: 'value' } } = options
  return async (world) => {
    if (world.forgeVectors?.(options)) return
    const failure = Promise.withResolvers<never>()
    const running = [forgeAll(world, pattern, options, failure.reject), followElsewhere(world, pattern)]
    await Promise.race([Promise.all(running), failure.promise])
  }
}

async function followElsewhere(world: AdversaryWorld, pattern: TagPattern): Promise<void> {
  for await (const { tag, follow } of world.intents()) if (!matchesTag(pattern, tag)) await follow()
}

async function forgeAll(
  world: AdversaryWorld,
  pattern: TagPattern,
  options: ForgingOptions,
  fail: (error: unknown) => void,
): Promise<void> {
  const attacks = new Map<string, VectorAttack>()
  const started = new Set<string>()
  const sending: Promise<void>[] = []
  for await (const first of world.overhear(pattern)) {
    const name = formatTag(first.tag)
    if (started.has(name)) continue
    started.add(name)
    const attack = attacks.get(first.tag.phase) ?? options.forge()
    attacks.set(first.tag.phase, attack)
    sending.push(forgeUnder(world, first, attack, options).catch(fail))
  }
  await Promise.all(sending)
}

async function forgeUnder(
  world: AdversaryWorld,
  { tag }: OverheardMessage,
  attack: VectorAttack,
  { rushMs, aggregateOf }: ForgingOptions,
): Promise<void> {
  const messages = await overhearAll(world, tag, rushMs)
  // No copy is needed, because the payloads are already copies that belong to the script.
  const honest = messages.map(({ payload }) => new Float32Array(payload.buffer))
  const [own] = honest
  if (own === undefined) return
  const { attackers, random } = world
  const senders = [...messages.map(({ from }) => from), ...attackers.map(({ self }) => self)]
  const aggregate = inRosterOrder(aggregateOf(tag.phase), senders, senders.toSorted())
  const view = { honest, own, colluding: [own], attackers: attackers.length, rank: 0, aggregate, random }
  const forged = encodeVector(requireVector(attack({ ...view, round: tag.step, phase: tag.phase })))
  for (const attacker of attackers) await attacker.publish(tag, forged)
}
