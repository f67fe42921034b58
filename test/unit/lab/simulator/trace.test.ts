import assert from 'node:assert/strict'
import { test } from 'node:test'
import { exponential, logNormal } from '../../../../src/lab/simulator/links.ts'
import { MemberSet } from '../../../../src/lab/simulator/publications.ts'
import { digestPayload, hashTrace, type TraceSink } from '../../../../src/lab/simulator/trace.ts'
import { seededRandom } from '../../../../src/util/prng.ts'
import { seeded } from './seeded.ts'
import { exchangeNames, note, receivedWithin, swarm } from './small-swarm.ts'

/** A run with every source of randomness: two latency distributions, loss, limited bandwidth and a partition. */
async function eventful(seed: number, onTrace: TraceSink = () => {}): Promise<string> {
  const world = swarm({
    n: 6,
    seed,
    onTrace,
    link: (from) => ({
      latency: from < 3 ? exponential(20, 1) : logNormal(20, 0.7),
      loss: 0.1,
      bytesPerSecond: 1000,
    }),
    partitions: [
      {
        sides: [
          [0, 1],
          [2, 3, 4, 5],
        ],
        fromMs: 20,
        untilMs: 300,
      },
    ],
  })
  await exchangeNames(world)
  return world.trace.hash
}

test('a run has the same trace on every JavaScript engine', async () => {
  // Recorded with Node 24.21.
  assert.equal(await eventful(1), '450e875dda242900')
})

test('the same seed gives the same trace, and another seed another trace', async () => {
  const [once, again, other] = [await eventful(7), await eventful(7), await eventful(8)]
  assert.equal(again, once)
  assert.notEqual(other, once)
})

test('the hash of a trace can be computed from its lines, and changes with every part of a line', async () => {
  const lines: string[] = []
  const hash = await eventful(7, (line) => lines.push(line))
  assert.equal(hashTrace(lines), hash)
  // Lines that were read from a file end with an empty one.
  assert.equal(hashTrace(`${lines.join('\n')}\n`.split('\n')), hash)
  assert.notEqual(hashTrace(lines.slice(1)), hash)
  const [first = '', second = '', ...others] = lines
  assert.notEqual(hashTrace([second, first, ...others]), hash)
  for (const [from, to] of [
    [/^\d+/, '999'],
    [/p00(\d)>/, 'p009>'],
    [/\/value\//, '/word/'],
    [/[0-9a-f]$/, 'x'],
  ] as const)
    assert.notEqual(hashTrace([first.replace(from, to), second, ...others]), hash, `${from}`)
  assert.throws(() => hashTrace(['1.000 p000>p001']), { code: 'SIM_BAD_TRACE' })
})

/**
 * Member 0 sends one value to member 1 and another to member 2 in each round, without relays. Returns the hash of
 * the trace.
 */
async function traceHashOf(...rounds: readonly (readonly [number, number])[]): Promise<string> {
  const world = swarm({ n: 3, seed: 1, forwards: () => false })
  await receivedWithin(world, 500, async () => {
    for (const [round, [toFirst, toSecond]] of rounds.entries())
      for (const [to, value] of [
        ['p001', toFirst],
        ['p002', toSecond],
      ] as const)
        await world.meshes[0]?.publish(note(1, round), bytesOf(value), { to: [to] })
  })
  return world.trace.hash
}

const bytesOf = (value: number) => new Uint8Array(Float32Array.of(value).buffer)

test('the hash depends on every payload, its recipient and the order of rounds', async () => {
  const runs: readonly (readonly (readonly [number, number])[])[] = [
    [[1, 1]],
    [[2, 2]],
    [[1.0000001, 1]],
    [[1, 2]],
    [[2, 1]],
    [[1, 3]],
    [[0, 0]],
    [[-0, -0]],
    [
      [1, 1],
      [2, 2],
    ],
    [
      [2, 2],
      [1, 1],
    ],
  ]
  const hashes = await Promise.all(runs.map((rounds) => traceHashOf(...rounds)))
  assert.equal(new Set(hashes).size, runs.length)
  assert.deepEqual(await Promise.all(runs.map((rounds) => traceHashOf(...rounds))), hashes)
})

test('a line of the trace has time, link, origin, tag, publication, length and digest', async () => {
  const lines: string[] = []
  const world = swarm({ n: 2, seed: 1, latency: () => 12.3456, onTrace: (line) => lines.push(line) })
  const [alice, bob] = world.meshes
  await alice?.publish(note(3, 1), new Uint8Array(48))
  const received = bob
    ?.listen(note(3, 1), { signal: AbortSignal.any([]) })
    [Symbol.asyncIterator]()
    .next()
  await world.clock.until(Promise.resolve(received))
  const digest = digestPayload(new Uint8Array(48))
  assert.deepEqual(lines, [`12.346 p000>p001 p000 3/note/value/1 0 48 ${digest}`])
})

seeded(
  'a restarted member that repeats a message is not blamed for equivocation',
  async ({ seed, watch }) => {
    const world = watch(swarm({ n: 2, seed }))
    await world.meshes[0]?.publish(note(1), Uint8Array.of(1))
    world.crash(0)
    await world.restart(0).publish(note(1), Uint8Array.of(1))
    const listening = world.meshes[1]?.listen({}, { signal: AbortSignal.any([]) })[Symbol.asyncIterator]()
    await world.clock.until(Promise.resolve(listening?.next()))
    assert.deepEqual(world.blames, [])
  },
)

test('MemberSet behaves like a set of positions', () => {
  for (const n of [1, 5, 32, 33, 100]) {
    const random = seededRandom(n, 'reach')
    const reach = new MemberSet(n)
    const model = new Set<number>()
    for (let i = 0; i < 300; i++) {
      const member = random.below(n)
      const what = random.below(20)
      if (what === 0) {
        reach.addAll()
        for (let all = 0; all < n; all++) model.add(all)
      } else if (what < 8) {
        reach.delete(member)
        model.delete(member)
      } else {
        reach.add(member)
        model.add(member)
      }
      const missing = Array.from({ length: n }, (_, all) => all).filter((all) => !model.has(all))
      assert.deepEqual([...reach.missing()], missing)
      assert.equal(reach.isComplete, missing.length === 0)
      assert.equal(reach.has(member), model.has(member))
    }
  }
})

const random = seededRandom(1, 'payload')
const payloadOf = (length: number) => Uint8Array.from({ length }, () => random.below(256))

test('the digest depends on every bit of a payload and on its length', () => {
  for (const length of [0, 1, 3, 4, 15, 16, 17, 63, 64, 130]) {
    const payload = payloadOf(length)
    const digests = [digestPayload(payload), digestPayload(Uint8Array.of(...payload, 0))]
    for (let bit = 0; bit < 8 * length; bit++) {
      const other = payload.slice()
      other[bit >> 3] = (other[bit >> 3] ?? 0) ^ (1 << (bit & 7))
      digests.push(digestPayload(other))
    }
    assert.equal(new Set(digests).size, digests.length, `${length} bytes`)
    for (const digest of digests) assert.match(digest, /^[0-9a-f]{16}$/)
  }
})

test('the digest does not depend on the position of a payload in memory', () => {
  const payload = payloadOf(100)
  const room = new Uint8Array(120)
  for (let offset = 0; offset < 9; offset++) {
    room.set(payload, offset)
    assert.equal(digestPayload(room.subarray(offset, offset + 100)), digestPayload(payload))
  }
})

test('swapping two words of a payload changes its digest', () => {
  const words = Array.from({ length: 12 }, (_, i) => i + 1)
  const digests = new Set<string>()
  const digestOf = (given: readonly number[]) => digestPayload(new Uint8Array(Uint32Array.from(given).buffer))
  digests.add(digestOf(words))
  for (let i = 0; i < 12; i++)
    for (let j = i + 1; j < 12; j++) {
      const swapped = words.slice()
      swapped[i] = words[j] ?? 0
      swapped[j] = words[i] ?? 0
      digests.add(digestOf(swapped))
    }
  assert.equal(digests.size, 1 + (12 * 11) / 2)
})

test('a hundred thousand similar payloads have different digests', () => {
  const payload = new Float32Array(20)
  const digests = new Set<string>()
  for (let i = 0; i < 100_000; i++) {
    payload[i % 20] = i
    digests.add(digestPayload(new Uint8Array(payload.buffer)))
  }
  assert.equal(digests.size, 100_000)
})
