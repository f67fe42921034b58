import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { after, test } from 'node:test'
import fc from 'fast-check'
import { encodeSafetensors } from '../../../../src/model/files/safetensors.ts'
import type { NamedTensor } from '../../../../src/model/flatten.ts'
import { maxRecordedRanges } from '../../../../src/peer/limits/statements.ts'
import { writeAgreedModel } from '../../../../src/results/record/agreed-model.ts'
import { entryOf, type Journal, noteTraining, noteWeight } from '../../../../src/results/record/journal.ts'
import { findNearModels, needsComparison } from '../../../../src/results/record/near-models.ts'
import {
  confirmedRounds,
  type Rounds,
  roundsSchema,
  setRound,
} from '../../../../src/results/record/rounds.ts'
import { digestOfFile, digestOfTensors, openWeightFile } from '../../../../src/results/record/weights.ts'
import { bytesOf } from '../../../../src/util/typed-array.ts'
import { normalisedModel } from './normalised-model.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-record-'))
after(() => rm(directory, { recursive: true }))
let files = 0

const tensor = (name: string, ...values: number[]) => ({
  name,
  shape: [values.length],
  values: Float32Array.from(values),
})

async function fileOf(tensors: NamedTensor[], metadata = {}) {
  const path = join(directory, `${files++}`)
  await writeFile(path, encodeSafetensors({ tensors, metadata }))
  return openWeightFile(path)
}

test('ranges hold the rounds of a set, and confirm those that more than f sets have', () => {
  const all = Array.from({ length: 12 }, (_, i) => i + 1)
  const listed = (rounds: Rounds) =>
    all.filter((one) => roundsSchema.parse(rounds).some(([a, b]) => a <= one && one <= b))
  const changes = fc.array(fc.tuple(fc.constantFrom(...all), fc.boolean()), { maxLength: 40, size: 'max' })
  const property = fc.property(fc.array(changes, { maxLength: 4 }), fc.nat(2), (members, f) => {
    const sets = members.map((member) => {
      const rounds: Rounds = []
      const size = member.reduce((sum, [round, isIn]) => sum + setRound(rounds, round, isIn), 0)
      assert.deepEqual(
        listed(rounds),
        all.filter((round) => new Map(member).get(round)),
      )
      assert.equal(size, listed(rounds).length)
      return rounds
    })
    const confirmed = all.filter((round) => sets.filter((one) => listed(one).includes(round)).length > f)
    assert.deepEqual(listed(confirmedRounds(sets, f)), confirmed)
  })
  fc.assert(property, { seed: 1 })
})

test('a journal keeps the last ranges and the exact total, and weighs a repeated round once', () => {
  const journal: Journal = { roster: '', scripts: [], members: [] }
  for (let i = 0; i < 256; i++) entryOf(journal, `${i}`)
  for (let step = 1; step <= 1000; step++) noteTraining(journal, '0', step, step % 2 === 0)
  for (const [step, weight] of [
    [1, 0.25],
    [2, 0.75],
    [2, 9],
    [3, Number.NaN],
  ] as const)
    noteWeight(journal, '0', step, weight)
  const { rounds, trained, meanWeight } = entryOf(journal, '0')
  assert.deepEqual(
    [rounds.length, rounds.at(-1), trained, meanWeight],
    [maxRecordedRanges / 256, [1000, 1000], 500, 0.5],
  )
})

test('the digest covers names, shapes and values, but neither metadata nor the order of tensors', async () => {
  const [a, b] = [tensor('a', 1, 2), tensor('b', 3)]
  const data = bytesOf(Float32Array.of(1, 2, 3))
  const expected = createHash('sha256').update('[["a","F32",[2]],["b","F32",[1]]]').update(data).digest('hex')
  const file = await fileOf([b, a], { accuracy: '0.9' })
  assert.deepEqual([await file.digest(), await digestOfTensors([b, a])], [expected, expected])
  for (const offset of [0, 3, 8, 9, 12])
    assert.deepEqual(await buffer(file.data(offset)), Buffer.from(data.subarray(offset)))
  for (const other of [tensor('b', 3.000001), tensor('c', 3), { ...b, shape: [1, 1] }])
    assert.notEqual(await (await fileOf([a, other])).digest(), expected)
})

test('only honest members that differ cause a comparison', () => {
  assert.equal(needsComparison('a', [...'aaax'], 1), false)
  assert.equal(needsComparison('a', [...'aax'], 1), false)
  assert.equal(needsComparison('b', [...'aaabx'], 1), false)
  assert.equal(needsComparison('a', [...'abca'], 1), true)
  assert.equal(needsComparison('a', [...'abc'], 0), false)
  assert.equal(needsComparison('a', [...'abc'], 0, 1), true)
})

test("a member vouches for no attacker's model beyond the honest ones, nor for weights that it has not seen", async () => {
  const own = await fileOf([tensor('x', 8)])
  const dataOf = (x: number) => bytesOf(Float32Array.of(x))
  const digestOf = (x: number) => own.digest(dataOf(x))
  const near = async (claimed: number, served = claimed) => {
    const others = new Map([
      ['9', await digestOf(9)],
      ['10', await digestOf(10)],
      ['liar', await digestOf(claimed)],
    ])
    return findNearModels(own, others, 1, async (peer) => dataOf(peer === 'liar' ? served : Number(peer)))
  }
  const first = { weights: await digestOf(9), distance: 1 / 8 }
  assert.deepEqual(await near(10.001), [first, { weights: await digestOf(10), distance: 2 / 8 }])
  assert.deepEqual(await near(100, 8.5), [first])
  assert.deepEqual(await near(Number.NaN), [first])
})

test('f members that stall keep no other model from being fetched', async () => {
  const own = await fileOf([tensor('x', 8)])
  const others = new Map([...'abc'].map((peer) => [peer, peer]))
  const deadline = Promise.withResolvers<undefined>()
  const asked: string[] = []
  const near = findNearModels(own, others, 2, (peer) => {
    asked.push(peer)
    return deadline.promise
  })
  assert.deepEqual(asked, [...'abc'])
  deadline.resolve(undefined)
  assert.deepEqual(await near, [])
})

test('the digest of a script is that of its bytes, and a device has none', async () => {
  const [path, bytes] = [join(directory, 'script'), Buffer.alloc(2 ** 20 + 3, 'ab')]
  await writeFile(path, bytes)
  assert.equal(await digestOfFile(path), createHash('sha256').update(bytes).digest('hex'))
  await assert.rejects(digestOfFile('/dev/null'), /not a regular file/)
})

test('near models are listed by distance, whichever arrives first', async () => {
  const own = await fileOf([tensor('x', 8)])
  const dataOf = (peer: string) => bytesOf(Float32Array.of(Number(peer)))
  const others = new Map<string, string>()
  for (const peer of ['10', '9']) others.set(peer, await own.digest(dataOf(peer)))
  const near = await findNearModels(own, others, 0, async (peer) => dataOf(peer))
  assert.deepEqual(
    near.map(({ distance }) => distance),
    [1 / 8, 2 / 8],
  )
})

test('statistics are typical up to a shift of 0.25 deviations, as the root mean square over channels', async () => {
  const tensors = [tensor('norm.running_mean', 0, 0), tensor('norm.running_var', 1, 1)]
  const metadata = { ownStatistics: JSON.stringify(tensors.map(({ name }) => name)) }
  await writeFile(join(directory, 'model.safetensors'), encodeSafetensors({ tensors, metadata }))
  await writeFile(join(directory, 'model.onnx'), normalisedModel())
  const { isTypical } = await writeAgreedModel(directory, Float32Array.of(0, 0, 4, 4))
  // One of two channels moves, and its deviation is 2.
  const shiftedBy = (shift: number) => Float32Array.of(2 * Math.SQRT2 * shift, 0, 4, 4)
  assert.deepEqual([0.249, 0.251].map(shiftedBy).map(isTypical), [true, false])
})
