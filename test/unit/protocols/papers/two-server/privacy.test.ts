/** What each party, and what two parties together, can learn from their messages and random numbers. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ownRule } from '../../../../../src/gar/own-rule.ts'
import { memberName } from '../../../../../src/lab/simulator/world.ts'
import {
  expandForFirst,
  expandForSecond,
} from '../../../../../src/protocols/papers/two-server/correlated-randomness.ts'
import { computeSizes } from '../../../../../src/protocols/papers/two-server/messages.ts'
import {
  decodeFixedPoint,
  defaultFixedPoint,
} from '../../../../../src/protocols/papers/two-server/range-check.ts'
import { type Words, wordsOf } from '../../../../../src/protocols/papers/two-server/ring/ring.ts'
import { defaultRing } from '../../../../../src/protocols/papers/two-server/ring/wasm-ring.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'
import { type Outcome, optimumOf, runTwoServer, type SwarmOptions, type Transcript } from './swarm.ts'

const ring = defaultRing()
const [n, dimension] = [4, 16]
const [first, second, dealer] = [n, n + 1, n + 2]
const { fractionBits } = defaultFixedPoint
const base = { n, f: 0, dimension, rule: 'mda' }

/** Multiples of 1/16, so that sums are exact. */
function createVectors(offset: (member: number, k: number) => number): Float32Array[] {
  return Array.from({ length: n }, (_, i) =>
    optimumOf(i, dimension, 1).map((x, k) => Math.round(16 * x) / 16 + offset(i, k)),
  )
}
const gradientsFrom = (vectors: readonly Float32Array[]) => vectors.map((vector) => () => vector)
const payloadOf = ({ received }: Transcript, name: string, from: number, part?: number) =>
  received.find(
    (one) =>
      `${one.tag.phase}/${one.tag.kind}` === name && one.from === memberName(from) && one.tag.part === part,
  )?.payload ?? new Uint8Array()
const toWords = (payload: Uint8Array) => wordsOf(new BigUint64Array(payload.slice().buffer))

/** The messages to each server that depend on the workers' vectors. */
const dependentMessages: Readonly<Record<'first' | 'second', readonly string[]>> = {
  first: ['share/seed', 'check/seed', 'check/opened', 'distance/opened', 'weight/masked', 'weight/rest'],
  second: ['share/rest', 'check/rest', 'check/opened', 'distance/opened', 'distance/share'],
}

/**
 * Tests whether the bytes of messages are uniform over many runs. It also tests the differences of messages with equal
 * lengths, which would reveal a mask that is used twice. Returns the largest chi-square statistic in standard deviations.
 */
function nonUniformity(transcripts: readonly Transcript[], kinds: readonly string[]): number {
  const counts = new Map<string, Uint32Array>()
  const count = (name: string, byte: number) => {
    const bins = counts.get(name) ?? new Uint32Array(256)
    counts.set(name, bins)
    bins[byte] = (bins[byte] ?? 0) + 1
  }
  for (const { received } of transcripts) {
    const messages = received
      .map(({ tag, payload }) => ({ name: `${tag.phase}/${tag.kind}`, payload }))
      .filter(({ name }) => kinds.includes(name))
      // The last element is the divisor, which is public.
      .map((one) =>
        one.name === 'weight/masked' ? { ...one, payload: one.payload.subarray(0, 8 * n) } : one,
      )
    for (const { name, payload } of messages) for (const byte of payload) count(name, byte)
    for (const [i, a] of messages.entries())
      for (const b of messages.slice(i + 1))
        if (a.payload.length === b.payload.length)
          for (const byte of highBytes(ring.subtract(toWords(a.payload), toWords(b.payload))))
            count(`${a.name} - ${b.name}`, byte)
  }
  return Math.max(...Array.from(counts.values(), deviations))
}

function highBytes(words: Words): number[] {
  return Array.from({ length: words.length / 2 }, (_, k) => (words[2 * k + 1] ?? 0) >>> 24)
}

function deviations(bins: Uint32Array): number {
  const expected = bins.reduce((sum, count) => sum + count, 0) / bins.length
  const chi = bins.reduce((sum, count) => sum + (count - expected) ** 2 / expected, 0)
  return (chi - 255) / Math.sqrt(2 * 255)
}

async function runs(count: number, options: Partial<SwarmOptions>): Promise<readonly Outcome[]> {
  const outcomes: Outcome[] = []
  for (let seed = 1; seed <= count; seed++) outcomes.push(await runTwoServer({ ...base, ...options, seed }))
  return outcomes
}
const views = (outcomes: readonly Outcome[], position: number) =>
  outcomes.map(({ transcripts }) => transcripts[position] as Transcript)

test('the second server learns nothing but the distances', async () => {
  // Adding the same vector to all keeps the distances.
  const inputs = [createVectors(() => 0), createVectors((_, k) => 5 - k)]
  const observed = await Promise.all(
    inputs.map(async (vectors) => {
      const outcomes = await runs(25, { gradients: gradientsFrom(vectors) })
      assert.ok(nonUniformity(views(outcomes, second), dependentMessages.second) < 6)
      return observeDistances(vectors)
    }),
  )
  assert.deepEqual(observed[1], observed[0])
})

test('the first server learns nothing but the mean', async () => {
  const inputs = [createVectors(() => 0), createVectors((i, k) => (i === 0 ? 3 : i === 1 ? -3 : 0) * (k % 2))]
  const observed = await Promise.all(
    inputs.map(async (vectors) => {
      const outcomes = await runs(25, { gradients: gradientsFrom(vectors) })
      assert.ok(nonUniformity(views(outcomes, first), dependentMessages.first) < 6)
      return outcomes.map(({ models }) => models[first])
    }),
  )
  assert.deepEqual(observed[1], observed[0])
})

test('these tests detect a mask that is used twice', async () => {
  const outcomes = await runs(25, {
    gradients: gradientsFrom(createVectors(() => 0)),
    wrap: (mesh, position) => {
      const random = seededRandom(mesh.clock.now(), 'reused')
      return position < n ? { ...mesh, random: { ...mesh.random, bytes: () => random.bytes(32) } } : mesh
    },
  })
  assert.ok(nonUniformity(views(outcomes, second), dependentMessages.second) > 100)
})

test('each member only receives the messages of its role', async () => {
  const kinds = Array.from({ length: n + 3 }, () => new Set<string>())
  const recordLine = (line: string) => {
    const [, way = '', , tag = ''] = line.split(' ')
    const [phase, kind] = tag.split('/').slice(1)
    kinds[Number(way.slice(way.indexOf('>p') + 2))]?.add(`${phase}/${kind}`)
  }
  await runTwoServer({ ...base, seed: 1, steps: 2, onTrace: recordLine })
  const toAll = ['share/challenge', 'result/value']
  const toServers = ['check/digest', 'triple/first', 'share/have', 'check/have']
  const expected = [
    ...Array.from({ length: n }, () => toAll),
    [...dependentMessages.first, ...toServers],
    [
      ...dependentMessages.second,
      ...toAll,
      'triple/second',
      'triple/correction',
      'check/proven',
      'check/digest',
    ],
    toAll,
  ]
  assert.deepEqual(
    kinds.map((received) => [...received].sort()),
    expected.map((received) => received.toSorted()),
  )
})

/** Returns the distances that the second server's rule receives. */
async function observeDistances(vectors: readonly Float32Array[]): Promise<Float64Array> {
  let observed = new Float64Array()
  const observer = ownRule({
    name: 'observer',
    *run({ n }) {
      observed = (yield { kind: 'squared-distances' }).slice()
      return { kind: 'mean', positions: Array.from({ length: n }, (_, i) => i) }
    },
  })
  await runTwoServer({ ...base, seed: 1, rule: observer, gradients: gradientsFrom(vectors) })
  return observed
}

test('both servers together recover every vector', async () => {
  const vectors = createVectors(() => 0)
  const { transcripts } = await runTwoServer({ ...base, seed: 2, gradients: gradientsFrom(vectors) })
  const [one, other] = [transcripts[first] as Transcript, transcripts[second] as Transcript]
  for (const [i, vector] of vectors.entries()) {
    const a = ring.expand(payloadOf(one, 'share/seed', i), 0, dimension)
    const b = toWords(payloadOf(other, 'share/rest', i))
    assert.deepEqual(Float32Array.from(decodeFixedPoint(ring.add(a, b), fractionBits)), vector)
  }
})

for (const [name, position, sender] of [
  ['first', first, second],
  ['second', second, first],
] as const)
  test(`the ${name} server and the dealer together recover every vector`, async () => {
    const vectors = createVectors(() => 0)
    const { transcripts } = await runTwoServer({ ...base, seed: 3, gradients: gradientsFrom(vectors) })
    const view = transcripts[position] as Transcript
    const sizes = computeSizes(dimension, { workers: n, fixedPoint: defaultFixedPoint })
    const [toFirst = new Uint8Array(), toSecond = new Uint8Array()] = transcripts[dealer]?.drawn ?? []
    const randomness = [
      expandForFirst(ring, toFirst, sizes),
      expandForSecond(ring, toSecond, new Uint32Array(), sizes),
    ]
    for (const [i, vector] of vectors.entries()) {
      const own =
        position === first
          ? ring.expand(payloadOf(view, 'share/seed', i), 0, dimension)
          : toWords(payloadOf(view, 'share/rest', i))
      // The other server sent its share minus its mask, and the dealer knows the mask.
      const opened = toWords(payloadOf(view, 'distance/opened', sender, i))
      const mask = randomness[position === first ? 1 : 0]?.row(i) ?? new Uint32Array()
      const x = ring.add(own, ring.add(opened, mask))
      assert.deepEqual(Float32Array.from(decodeFixedPoint(x, fractionBits)), vector)
    }
  })

test('the second server and two workers, which share zero and a unit vector, recover one coordinate of every vector', async () => {
  const [k, c] = [5, 8]
  const vectors = createVectors(() => 0)
  vectors[0] = new Float32Array(dimension)
  vectors[1] = new Float32Array(dimension).fill(c, k, k + 1)
  const distances = await observeDistances(vectors)
  for (const i of [2, 3]) {
    // |x|^2 - |x - c e_k|^2 = 2 c x_k - c^2
    const recovered = ((distances[i * n] ?? 0) - (distances[i * n + 1] ?? 0) + c * c) / (2 * c)
    assert.equal(recovered, vectors[i]?.[k])
  }
})

test('Krum selects a single vector, so its gradient becomes public', async () => {
  const vectors = createVectors(() => 0)
  const { models, reports } = await runTwoServer({
    ...base,
    seed: 1,
    rule: 'krum',
    gradients: gradientsFrom(vectors),
  })
  const chosen = reports[second]?.[0]?.weights?.indexOf(1) ?? -1
  const expected = vectors[chosen]?.map((x) => Math.fround(-0.2 * x))
  assert.deepEqual(models[first], expected)
})
