/** The scales that a sender chooses, and the bytes that they cost. */
import assert from 'node:assert/strict'
import { tmpdir } from 'node:os'
import { test } from 'node:test'
import { ScratchFiles } from '../../../../../src/daemon/state/scratch-files.ts'
import { blockMemory } from '../../../../../src/gar/kernels/block-memory.ts'
import {
  fewRounds,
  quantise,
  quantisedBytes,
  quantiseInto,
  sumGroupSquares,
} from '../../../../../src/gar/kernels/quantisation.ts'
import { packChunk } from '../../../../../src/gossip/packing.ts'
import { diskStore } from '../../../../../src/protocols/local-steps/block-store.ts'
import { distancePass } from '../../../../../src/protocols/local-steps/optimiser/gap-guard.ts'
import { memoryStore } from '../../../../../src/protocols/local-steps/round-store.ts'
import { errorFeedback } from '../../../../../src/protocols/local-steps/updates/error-feedback.ts'
import { trainedNormIn } from '../../../../../src/protocols/local-steps/updates/updates.ts'
import { distance, subtract } from '../../../../../src/protocols/vectors.ts'
import { quantisationRatio } from '../../../../../src/results/dashboard/update-norm.ts'
import { finishPass } from '../../../../../src/util/block-pass.ts'
import { sha256, toHex } from '../../../../../src/util/digest.ts'
import { seededRandom } from '../../../../../src/util/prng.ts'
import { loadVector } from '../../../../../src/util/stored-data.ts'
import { bytesOf } from '../../../../../src/util/typed-array.ts'

const dimension = 2 ** 17 + 100
const zero = new Float32Array(dimension)
const random = seededRandom(1, 'encode')
const noise = (deviation = 1) => zero.map(() => deviation * random.normal())

/** Returns a function that encodes a member's next update. `error` is the RMS of its position minus `trained`. */
async function sender(steps = 100, store = memoryStore(dimension, { bits: 4 })) {
  const feedbackFor = errorFeedback(store, { dimension, steps })
  let position = await store.adopt(zero)
  return async (step: number, trained: Float32Array, start: Float32Array = zero) => {
    const { payload, moved } =
      (await store.encode(position, trained, feedbackFor(step, start))) ?? assert.fail()
    position = moved
    const error = distance(loadVector(moved.vector), trained) / Math.sqrt(dimension)
    return { payload, error, bits: (8 * packChunk(payload).length) / dimension }
  }
}

test('an update takes under 2.45 bits a value, but more after a gap, in the last round, and in a short run', async () => {
  const send = await sender(7)
  const smallRounds = []
  for (const step of [1, 2, 3, 5, 6, 7]) if ((await send(step, noise())).bits < 2.45) smallRounds.push(step)
  assert.deepEqual(smallRounds, [1, 2, 3, 6])
  const sendInShortRun = await sender(fewRounds)
  assert.ok((await sendInShortRun(1, noise())).error < 0.13)
})

test('the noise of a member that does not train stays below what counts as training', async () => {
  const send = await sender()
  let model: Float32Array = zero
  for (let step = 1; step <= 5; step++) {
    model = subtract(model, noise())
    assert.ok((await send(step, model, model)).error < quantisationRatio)
  }
})

test('the error of one huge update at least halves in each round', async () => {
  const send = await sender()
  await send(1, noise(1000))
  for (let step = 2; step <= 8; step++)
    assert.ok((await send(step, noise())).error < 400 / 2 ** (step - 2), `round ${step}`)
})

test('values whose squares overflow or underflow are quantised like others', async () => {
  for (const deviation of [1e-30, 1e30]) {
    const send = await sender()
    for (const step of [1, 2]) assert.ok((await send(step, noise(deviation))).error < 0.3 * deviation)
  }
})

test('an error in a file, on the thread of the passes, gives the same updates as one in memory', async (t) => {
  const files = new ScratchFiles(tmpdir(), assert.ifError)
  t.after(() => files.close())
  const start = new Float32Array(files.allocate(4 * dimension))
  const trained = new Float32Array(files.allocate(4 * dimension))
  const [inMemory, onDisk] = [await sender(), await sender(100, diskStore(files, start, { bits: 4 }))]
  for (const step of [1, 2, 3]) {
    trained.set(noise())
    assert.deepEqual(await onDisk(step, trained, start), await inMemory(step, trained, start))
  }
})

test('SIMD and plain loops choose the same scales and levels, at every magnitude', () => {
  const memory = blockMemory()
  const groups = 81
  const [vector, sums] = [memory.row(1, 256 * groups), memory.row(2, groups)]
  const magnitude = (group: number) => 10 ** (group - 46)
  vector.set(vector.map((_, k) => random.normal() * magnitude(Math.floor(k / 256))))
  const expected = new Float32Array(groups)
  sumGroupSquares(vector, expected, undefined)
  sumGroupSquares(vector, sums, memory.simd ?? assert.fail())
  assert.deepEqual([...sums], [...expected])

  const minScales = memory.row(3, groups)
  minScales.set(minScales.map((_, group) => (group % 2) * magnitude(group)))
  const payload = bytesOf(memory.row(0, vector.length)).subarray(0, quantisedBytes(vector.length, 4))
  assert.ok(quantiseInto(vector, 4, payload, memory.simd, minScales))
  assert.deepEqual([...payload], [...quantise(vector, 4, minScales)])
})

test('they also round alike at every tie between two levels, and at its neighbours', () => {
  const memory = blockMemory()
  const [vector, minScales] = [memory.row(1, 256), memory.row(3, 1)]
  const patterns = new Int32Array(vector.buffer, vector.byteOffset, vector.length)
  const payload = bytesOf(memory.row(0, 256)).subarray(0, quantisedBytes(256, 4))
  for (const exponent of [-129, -126, -10, 0, 120])
    for (let mantissa = 8; mantissa < 16; mantissa++) {
      const scale = mantissa * 2 ** exponent
      vector.set(vector.map((_, k) => ((k % 14) - 6.5) * scale))
      patterns.set(patterns.map((pattern, k) => pattern + (k % 3) - 1))
      assert.ok(quantiseInto(vector, 4, payload, memory.simd, minScales.fill(scale)))
      assert.deepEqual([...payload], [...quantise(vector, 4, minScales)])
    }
})

test('the encoder states the norm of the training if it has measured it, and never an earlier one', async (t) => {
  const files = new ScratchFiles(tmpdir(), assert.ifError)
  t.after(() => files.close())
  const format = { bits: 4, buffers: 7, hasSize: true, hasTrainedNorm: true } as const
  const start = new Float32Array(files.allocate(4 * dimension)).fill(1)
  const trained = new Float32Array(files.allocate(4 * dimension))
  trained.set(noise())
  const send = await sender(100, diskStore(files, start, format))
  const normIn = async (step: number) => trainedNormIn((await send(step, trained, start)).payload, format)
  const norm = finishPass(distancePass, {
    one: bytesOf(start),
    other: bytesOf(trained),
    length: dimension - 7,
  })
  assert.deepEqual([await normIn(1), await normIn(3)], [Math.fround(norm), 0])
})

test('the encoder gives the same updates in one SIMD loop as without SIMD', async (t) => {
  assert.ok(blockMemory().simd?.measureGroups, 'the SIMD kernels are not built')
  const start = noise()
  // The training limits the scales in the second round, and the update itself in the third.
  const models = [noise(), subtract(start, noise(0.4)), noise()]
  const sendAll = async () => {
    const send = await sender(100, memoryStore(dimension, { bits: 4, hasTrainedNorm: true }))
    const digests = []
    for (const [i, trained] of models.entries())
      digests.push(toHex(sha256((await send(i + 1, trained, start)).payload)))
    return digests
  }
  const fused = await sendAll()
  const { simd } = blockMemory()
  t.after(() => Object.assign(blockMemory(), { simd }))
  Object.assign(blockMemory(), { simd: undefined })
  assert.deepEqual(await sendAll(), fused)
})
