/** What one member can put on the disk or into the memory of a peer under robust local steps. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { setTimeout } from 'node:timers/promises'
import type { Mesh, TagPattern } from '../../../src/messaging/mesh.ts'
import { PublicationStore } from '../../../src/peer/messages/publications.ts'
import { positionTags } from '../../../src/protocols/local-steps/updates/fetch-position.ts'
import { modelTag } from '../../../src/protocols/tags.ts'
import { resolveSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { storeBytes } from '../../../src/util/stored-data.ts'
import { scratchFor } from '../../harness/scratch.ts'
import { connectAll, newKeys, roomyLimits, rosterOf, startNode, stop } from './loopback.ts'

const { protocol, plan, window } = resolveSwarm({
  defaults: 'plain',
  n: 8,
  model: 50_000,
  agreement: { protocol: 'local-steps' },
})
const describe = protocol.describe(plan, [])
const vector = (byte: number) => new Uint8Array(4 * plan.dimension).fill(byte)

async function open(t: TestContext) {
  t.after(() => stop(nodes))
  const [scratch, keys] = [scratchFor(t), await newKeys(3)]
  const options = { describe, limits: { ...roomyLimits, window }, hostLimits: { handshakeTimeoutMs: 60_000 } }
  const nodes = await Promise.all(
    keys.map((key, i) =>
      startNode(key, rosterOf(keys), { ...options, scratch: i === 0 ? scratch : undefined }),
    ),
  )
  await connectAll(nodes.map(({ host }) => host))
  const [victim, attacker, honest] = nodes.map(({ mesh }) => mesh)
  assert.ok(victim && attacker && honest)
  return { scratch, victim, attacker, honest }
}

async function receive(mesh: Mesh, pattern: TagPattern, sender: Mesh, signal: AbortSignal): Promise<void> {
  for await (const { from } of mesh.listen(pattern, { signal })) if (from === sender.self) return
}

test('models of other steps take the room of two agreements, and block neither other members nor a needed model', async (t) => {
  const { scratch, victim, attacker, honest } = await open(t)
  const limit = describe(modelTag(1))?.maxPrefetched ?? assert.fail()
  assert.ok(limit + 2 < window)
  for (let step = 1; step <= window; step++) {
    await attacker.publish({ ...positionTags, step, origin: attacker.self }, vector(step), {
      to: [victim.self],
    })
    await attacker.publish(modelTag(step), vector(step))
    while (victim.greeter.states.get(attacker.self)?.reached !== step) await setTimeout(5)
  }
  await honest.publish(modelTag(1), vector(0))
  await receive(victim, { phase: 'model' }, honest, t.signal)
  await receive(victim, modelTag(window), attacker, t.signal)
  assert.ok(scratch.count <= limit + 2, `${scratch.count} files`)
})

test('a member that asks for a position in every step keeps only the latest one on disk', async (t) => {
  const { scratch, victim, attacker, honest } = await open(t)
  const { mock } = t.mock.method(PublicationStore.prototype, 'add')
  const tagOf = (step: number) => ({ ...positionTags, step, origin: victim.self })
  for (let step = 1; step <= 4; step++) {
    const position = storeBytes(scratch, vector(step))
    victim.offer(tagOf(step), () => position)
    if (step === 2) await honest.ask(victim.self, tagOf(step), t)
    await attacker.ask(victim.self, tagOf(step), t)
  }
  const kept = mock.calls.flatMap(({ arguments: [one] }) =>
    one.payload?.isForgotten?.() ? [] : [one.envelope.tag.step],
  )
  assert.deepEqual(new Set(kept), new Set([2, 4]))
  assert.deepEqual(await honest.ask(victim.self, tagOf(1), t), vector(1), 'a forgotten answer is given again')
})

test('a member that asks for a position in every step keeps only the latest one in memory', async (t) => {
  const { victim, attacker, honest } = await open(t)
  const { mock } = t.mock.method(PublicationStore.prototype, 'add')
  const tagOf = (step: number) => ({ ...positionTags, step, origin: victim.self })
  for (let step = 1; step <= 4; step++) {
    victim.offer(tagOf(step), vector(step))
    if (step === 2) await honest.ask(victim.self, tagOf(step), t)
    await attacker.ask(victim.self, tagOf(step), t)
  }
  const kept = mock.calls.flatMap(({ this: store, arguments: [{ envelope }] }) => {
    const { from, tag, digest } = envelope
    return (store as PublicationStore).find(from, tag, digest) ? [tag.step] : []
  })
  assert.deepEqual(new Set(kept), new Set([2, 4]))
  assert.deepEqual(await honest.ask(victim.self, tagOf(1), t), vector(1), 'a forgotten answer is given again')
})
