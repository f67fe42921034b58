/** The large vectors of LEARN over sockets: their memory is reused, and equal ones are not sent. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { f32 } from '../../../../src/messaging/codec.ts'
import { collect, exchange } from '../../../../src/messaging/exchange.ts'
import { systemClock } from '../../../../src/peer/base/system.ts'
import { heapMemory, type PayloadMemory } from '../../../../src/peer/pull/payload.ts'
import { resolveSwarm } from '../../../../src/settings/swarm-file/resolve-swarm.ts'
import {
  connect,
  connectAll,
  type Node,
  newKeys,
  roomyLimits,
  rosterOf,
  startNode,
  stop,
} from '../loopback.ts'

const d = 600_000
const { protocol, plan } = resolveSwarm({ defaults: 'plain', n: 4, f: 1, model: d })
const codec = f32(d)
const tagOf = (step: number, phase: string) => ({ step, phase, kind: 'value', round: 0 })

/** Hands out released memory again, the latest first. */
function pool() {
  const free: ArrayBufferLike[] = []
  const memory: PayloadMemory & { allocations: number } = {
    allocations: 0,
    allocate(byteLength) {
      const reused = free.pop()
      if (reused !== undefined) return new Uint8Array(reused)
      memory.allocations += 1
      return heapMemory.allocate(byteLength)
    },
    release: (bytes) => free.push(bytes.buffer),
  }
  return memory
}

async function startPair(t: TestContext, memory: PayloadMemory = heapMemory): Promise<[Node, Node]> {
  const keys = await newKeys(2)
  const options = { describe: protocol.describe(plan, []), hostLimits: { handshakeTimeoutMs: 60_000 } }
  const nodes = await Promise.all(
    keys.map((key, i) => startNode(key, rosterOf(keys), { ...options, ...(i === 0 && { memory }) })),
  )
  t.after(() => stop(nodes))
  return nodes as [Node, Node]
}

test('a late member gets the vectors of all steps in the window, although the sender reuses its memory', async (t) => {
  const memory = pool()
  const [sender, late] = await startPair(t, memory)
  const [last, { window }] = [12, roomyLimits]
  const vector = new Float32Array(d)
  for (let step = 1; step <= last; step++) {
    sender.mesh.advance(step)
    await sender.mesh.publish(tagOf(step, 'gradient'), codec.encode(vector.fill(step)))
  }
  vector.fill(0)
  assert.equal(memory.allocations, window + 1)

  late.mesh.advance(last - window)
  await connect(sender.host, late.host)
  const options = {
    from: [sender.mesh.self],
    codec,
    quorum: 1,
    wait: { policy: 'quorum' },
    signal: t.signal,
  } as const
  for (let step = last - window; step <= last; step++) {
    const { received } = await collect(late.mesh, tagOf(step, 'gradient'), options)
    assert.ok(received[0]?.value.every((x) => x === step))
  }
  assert.deepEqual([...sender.faults, ...late.faults], [])
})

test('members download a model only if it differs from their own', async (t) => {
  const nodes = await startPair(t)
  await connect(nodes[0].host, nodes[1].host)
  const options = { codec, quorum: 2, wait: { policy: 'quorum' }, signal: t.signal } as const
  /** Returns how many vectors the first member has downloaded. */
  const exchangeValues = async (step: number, phase: string, values: readonly number[]) => {
    const before = nodes[0].mesh.traffic().bytesIn
    const results = await Promise.all(
      nodes.map(({ mesh }, i) =>
        exchange(mesh, tagOf(step, phase), new Float32Array(d).fill(values[i] ?? 0), options),
      ),
    )
    for (const { received } of results)
      assert.deepEqual(
        received.map(({ value }) => value.at(-1)),
        values,
      )
    return Math.round((nodes[0].mesh.traffic().bytesIn - before) / (4 * d))
  }
  assert.equal(await exchangeValues(1, 'gradient', [1, 2]), 1)
  assert.equal(await exchangeValues(1, 'model', [3, 3]), 0)
  assert.equal(await exchangeValues(2, 'model', [3, 4]), 1)
})

test('f + 1 models end the wait for the own one, as they overtake a member in the exchange of gradients', () => {
  assert.equal(protocol.describe(plan, [])(tagOf(1, 'model'))?.overtakenBy, 2)
})

/** Three members, of which the last is slow. Its model is just above the inline limit, and all models are equal. */
async function overtakenMember(t: TestContext) {
  const length = 17_000
  const keys = await newKeys(3)
  const options = {
    describe: protocol.describe({ ...plan, dimension: length }, []),
    hostLimits: { handshakeTimeoutMs: 60_000 },
  }
  const nodes = await Promise.all(keys.map((key) => startNode(key, rosterOf(keys), options)))
  t.after(() => stop(nodes))
  await connectAll(nodes.map(({ host }) => host))

  const [first, second, slow] = nodes as [Node, Node, Node]
  const waiting = { codec: f32(length), wait: { policy: 'quorum' }, signal: t.signal } as const
  const send = ({ mesh }: Node, phase: string, quorum: number) =>
    exchange(mesh, tagOf(1, phase), new Float32Array(length), { ...waiting, quorum })
  return { fast: [first, second], slow, send, waiting }
}

test('a member that still computes its model downloads no equal one, although f + 1 have overtaken it', async (t) => {
  const { fast, slow, send } = await overtakenMember(t)
  await Promise.all([...fast, slow].map((node) => send(node, 'gradient', 3)))
  const before = slow.mesh.traffic().bytesIn

  await Promise.all(fast.map((node) => send(node, 'model', 2)))
  await slow.mesh.clock.sleep(200)
  await send(slow, 'model', 3)
  assert.ok(slow.mesh.traffic().bytesIn - before < 20_000)
})

test('a member whose exchange of gradients is held up gets the models, which its pacemaker needs', async (t) => {
  const { fast, slow, send, waiting } = await overtakenMember(t)
  const sleep = t.mock.method(systemClock, 'sleep')
  send(slow, 'gradient', 3).catch(() => {})
  await Promise.all(fast.map((node) => send(node, 'model', 2)))

  await collect(slow.mesh, tagOf(1, 'model'), {
    ...waiting,
    from: fast.map(({ mesh }) => mesh.self),
    quorum: 2,
  })
  // Waiting for the own model until the limit would take a hundred looks for each announcement.
  assert.ok(sleep.mock.calls.filter(({ arguments: [ms] }) => ms === 20).length < 10)
})
