import assert from 'node:assert/strict'
import { test } from 'node:test'
import { blockMemory, rowLength } from '../../../src/gar/kernels/block-memory.ts'
import { signsVector } from '../../../src/gar/kernels/signs/read-signs.ts'
import { referenceSigns } from '../../../src/gar/kernels/signs/reference-signs.ts'
import { signsSampler } from '../../../src/gar/kernels/signs/sample-signs.ts'
import { openSigns, partsOf } from '../../../src/gar/kernels/signs/sign-payload.ts'
import { type SignOptions, writeSigns } from '../../../src/gar/kernels/signs/write-signs.ts'
import { layoutOf } from '../../../src/model/flatten.ts'
import { withoutPauses } from '../../../src/util/block-pass.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { loadVector } from '../../../src/util/stored-data.ts'

const random = seededRandom(1, 'signs')

function modelOf(shapes: readonly number[][], buffers = 0) {
  const layout = layoutOf(shapes.map((shape, i) => ({ name: `${i}`, shape })))
  const parameters = layout.at(-1)?.end ?? 0
  const options: SignOptions = {
    layout,
    parameters,
    dimension: parameters + buffers,
    maxBytes: Infinity,
    seed: 1,
  }
  return { layout, options, vector: Float32Array.from({ length: options.dimension }, () => random.normal()) }
}

function send(vector: Float32Array, options: SignOptions) {
  const payload = withoutPauses(writeSigns(vector, options)) ?? assert.fail('refused')
  const opened = openSigns(payload, options)
  assert.ok('form' in opened)
  const stored = signsVector(payload, opened.form)
  const { form } = opened
  const { pieces } = form
  return {
    payload,
    form,
    pieces,
    stored,
    decoded: loadVector(stored),
    codings: pieces.map(({ coding }) => coding),
  }
}

/** The squared error over the squared norm. */
function errorOf(decoded: Float32Array, exact: Float32Array, isCounted = (_: number) => true): number {
  let [error, norm] = [0, 0]
  for (const [k, value] of exact.entries()) {
    if (!isCounted(k)) continue
    error += ((decoded[k] as number) - value) ** 2
    norm += value ** 2
  }
  return error / norm
}

/** Every coding, exceptions, rows that straddle blocks or are longer than one, and lengths that are no multiple of 4. */
function mixedModel() {
  const shapes = [
    [37, 1001],
    [37],
    [5],
    [3, 3, 17, 19],
    [33, 35],
    [9001],
    [2, rowLength + 3],
    [3001, 3],
    [9, 130],
  ]
  const model = modelOf(shapes, 11)
  const { layout, vector } = model
  vector.fill(0, layout[3]?.start, (layout[3]?.start ?? 0) + 700)
  for (let k = layout[4]?.start ?? 0; k < (layout[4]?.end ?? 0); k++) vector[k] = (vector[k] as number) ** 9
  for (let k = 0; k < 20; k++) vector[4000 + k] = vector[5 + 1001 * (17 + k)] = 1e-3
  return model
}

test('a large matrix takes 1.1 bits, and has the error pi / 2 - 1 that theory gives for rotated signs', () => {
  const { vector, options } = modelOf([[256, 512]])
  const { payload, decoded } = send(vector, options)
  assert.ok(8 * payload.length < 1.12 * vector.length)
  assert.ok(Math.abs(errorOf(decoded, vector) - (Math.PI / 2 - 1)) < 0.01)
  assert.ok(errorOf(send(vector, { ...options, isPrecise: true }).decoded, vector) < 0.002)
})

test('signs and levels keep each expectation', () => {
  const { vector, options } = modelOf([[32, 32], [8200]])
  const draws = 400
  for (const isPrecise of [false, true]) {
    const sums = new Float32Array(vector.length)
    let error = 0
    for (let i = 0; i < draws; i++) {
      const { decoded } = send(vector, { ...options, isPrecise, seed: random.below(2 ** 32) })
      for (let k = 0; k < sums.length; k++) sums[k] = (sums[k] as number) + (decoded[k] as number) / draws
      error += errorOf(decoded, vector) / draws
    }
    // Without a bias, the error of the mean falls with the number of draws.
    assert.ok(errorOf(sums, vector) < (1.1 * error) / draws, `${errorOf(sums, vector)} of ${error}`)
  }
})

test('each tensor gets its coding, zeros stay zeros, and buffers keep their bits', () => {
  const { vector, options } = mixedModel()
  const { decoded, codings } = send(vector, options)
  const levels = '4-bit levels'
  assert.deepEqual(codings, [
    'signs',
    'bfloat16',
    'signs and zeros',
    levels,
    levels,
    levels,
    'signs',
    'signs',
  ])
  assert.ok(vector.every((value, k) => value !== 0 || decoded[k] === 0))
  assert.deepEqual(decoded.slice(-11), vector.slice(-11))
  for (const { start, end } of options.layout)
    assert.ok(errorOf(decoded, vector, (k) => k >= start && k < end) < (end - start < 100 ? 1e-5 : 0.8))
})

test('a table with few used rows keeps all other rows at zero, in levels', () => {
  const { vector, options } = modelOf([[1000, 16]])
  const sparse = vector.map((value, k) => ((k >> 4) % 50 === 0 ? value : 0))
  const { decoded, codings } = send(sparse, options)
  assert.deepEqual(codings, ['4-bit levels'])
  assert.ok(sparse.every((value, k) => value !== 0 || decoded[k] === 0))
  assert.ok(send(vector.fill(0), options).decoded.every((value) => value === 0))
})

const layouts: Record<string, { shape: number[]; targetOf: (k: number) => number; coding: string }> = {
  rows: { shape: [64, 576], targetOf: (k) => Math.floor(k / 576), coding: 'signs' },
  columns: { shape: [576, 64], targetOf: (k) => k % 64, coding: 'signs' },
  "PyTorch's convolution": { shape: [64, 64, 3, 3], targetOf: (k) => Math.floor(k / 576), coding: 'signs' },
  "TensorFlow.js's convolution": { shape: [3, 3, 64, 64], targetOf: (k) => k % 64, coding: 'signs' },
  'a flat vector': { shape: [576 * 64], targetOf: (k) => k % 64, coding: '4-bit levels' },
  'two heads in one matrix': {
    shape: [576, 64],
    targetOf: (k) => (k < 288 * 64 ? k % 64 : 63 - (k % 64)),
    coding: '4-bit levels',
  },
}

for (const [name, { shape, targetOf, coding }] of Object.entries(layouts))
  test(`a target keeps its precision beside one that is 500 times as large, in ${name}`, () => {
    const { vector, options } = modelOf([shape])
    const sized = vector.map((value, k) => value * 500 ** (targetOf(k) / 63))
    const { decoded, codings } = send(sized, options)
    assert.deepEqual(codings, [coding])
    assert.ok(errorOf(decoded, sized, (k) => targetOf(k) === 0) < 1.3)
  })

const runs: Record<string, { shape: number[]; first: number; stride: number }> = {
  'a column': { shape: [300, 250], first: 131 * 250 + 7, stride: 250 },
  'a row': { shape: [300, 250], first: 16 * 250 + 90, stride: 1 },
  'the first of three axes': { shape: [128, 2, 100], first: 200 * 112 + 107, stride: 200 },
  "the input channels of PyTorch's convolution": { shape: [64, 64, 3, 3], first: 5000, stride: 9 },
}

for (const [name, { shape, first, stride }] of Object.entries(runs))
  test(`sixteen small values along ${name} keep their precision, and the others keep one bit`, () => {
    const { vector, options } = modelOf([shape])
    const places = Array.from({ length: 16 }, (_, i) => first + i * stride)
    const sized = vector.map((value, k) => (places.includes(k) ? value / 1000 : value))
    const { decoded, payload } = send(sized, options)
    assert.ok(errorOf(decoded, sized, (k) => places.includes(k)) < 1e-6)
    assert.ok(8 * payload.length < 1.25 * vector.length)
  })

test('zeros neither make a run nor end one', () => {
  const { vector, options } = modelOf([[128, 100]])
  const exceptionsWith = (smallRows: number) => {
    const sizeAt = (row: number, column: number) =>
      column !== 7 || row >= 60 ? 1 : Number(row < smallRows) / 1000
    const sized = vector.map((value, k) => ((k / 100) & 1 ? 0 : value * sizeAt(Math.floor(k / 100), k % 100)))
    return send(sized, options).pieces[0]?.exceptions ?? assert.fail()
  }
  assert.equal(exceptionsWith(10), 0)
  assert.ok(exceptionsWith(60) >= 30)
})

test('any range reads as the whole does, also into the block memory', () => {
  const { vector, options } = mixedModel()
  const { stored, decoded, pieces } = send(vector, options)
  const starts = [
    7,
    4010,
    4096,
    rowLength - 1,
    options.parameters - 1,
    ...pieces.flatMap(({ end }) => [end - 300, end]),
  ]
  for (const from of starts)
    for (const most of [1, 256, 1001, rowLength]) {
      const length = Math.min(most, vector.length - from)
      for (const into of [new Float32Array(length), blockMemory().row(1, length)]) {
        stored.read(from, into)
        assert.deepEqual(into.slice(), decoded.slice(from, from + length))
      }
    }
})

test('each single coordinate is sampled as the whole reads, in every coding', () => {
  const { vector, options } = mixedModel()
  for (const isPrecise of [false, true]) {
    const { payload, form, decoded } = send(vector, { ...options, isPrecise })
    const at = signsSampler(payload, form)
    assert.deepEqual(
      decoded.map((_, k) => at(k)),
      decoded,
    )
  }
})

test('the plain loops give the same bytes and values as SIMD, at every magnitude', (context) => {
  const { vector, options } = mixedModel()
  const cases = [1e-42, 1e-22, 1, 1e21].map((size, i) => ({
    vector: vector.map((value) => value * size),
    options: { ...options, seed: 2 ** 32 - 5000, isPrecise: i === 1 },
  }))
  const sendAll = () =>
    cases.map((one) => send(one.vector, one.options)).map((one) => [one.payload, one.decoded])
  const bySimd = sendAll()

  const memory = blockMemory()
  assert.equal(memory.signs, memory.simd)
  context.mock.property(memory, 'signs', referenceSigns(memory.row(0, 1)))
  assert.deepEqual(sendAll(), bySimd)
})

test('a model of small tensors stays within the limit', () => {
  const { vector, options } = modelOf(Array.from({ length: 100 }, () => [200]))
  const maxBytes = (4.1 * vector.length) / 8 + 256
  const { payload, decoded } = send(vector, { ...options, maxBytes })
  assert.ok(payload.length <= maxBytes)
  assert.ok(errorOf(decoded, vector) < 0.6)
})

test('the writer refuses what receivers would', () => {
  const { vector, options } = mixedModel()
  for (const value of [Number.NaN, Infinity, 3e38])
    for (const k of [0, 38_500, 50_000])
      assert.equal(withoutPauses(writeSigns(vector.with(k, value), options)), undefined, `${value} at ${k}`)
})

test('a payload with a wrong head, scale, factor or value is refused', () => {
  const { vector, options } = mixedModel()
  const { payload, pieces } = send(vector, options)
  const [matrix = assert.fail(), small = assert.fail()] = pieces
  const faultWith = (offset: number, ...bytes: number[]) => {
    const changed = payload.slice()
    changed.set(bytes, offset)
    const opened = openSigns(changed, options)
    return 'fault' in opened && opened.fault
  }
  const { rowScales, columnScales, factors, codes, sectionEnds, exceptions } = partsOf(matrix)
  const outOfRange = {
    'billions of pieces': faultWith(4, 0, 0, 0, 255),
    'no pieces': faultWith(4, 0),
    'a longer piece': faultWith(11, 1),
    'no columns': faultWith(12, 0, 0),
    'an unknown coding': faultWith(16, 10),
    'a section with too many exceptions': faultWith(exceptions - 3, 1),
    'a section that ends before it begins': faultWith(sectionEnds + 4, 0),
    'a large row scale': faultWith(rowScales, 61),
    'a small row scale': faultWith(rowScales, -61),
    'a large column scale': faultWith(columnScales, 21),
    'a large factor': faultWith(factors, 0x81, 0x4e),
    'a negative factor': faultWith(factors, 0x80, 0xbf),
  }
  for (const [name, fault] of Object.entries(outOfRange)) assert.equal(fault, 'CODEC_OUT_OF_RANGE', name)
  assert.equal(faultWith(15, 255), 'CODEC_WRONG_LENGTH')
  assert.equal(faultWith(23, 255), 'CODEC_WRONG_LENGTH')
  assert.equal(faultWith(exceptions + 2, 0x80, 0x7f), 'CODEC_NOT_FINITE')
  assert.equal(faultWith(small.offset, 0x80, 0x7f), 'CODEC_NOT_FINITE')
  assert.equal(faultWith(payload.length - 2, 0xc0, 0x7f), 'CODEC_NOT_FINITE')
  for (const length of [0, 7, 20, payload.length - 1])
    assert.deepEqual(openSigns(payload.subarray(0, length), options), { fault: 'CODEC_WRONG_LENGTH' })

  // The largest value that an attacker's scales can give is finite.
  payload
    .fill(60, rowScales, columnScales)
    .fill(20, columnScales, factors)
    .fill(0, codes, codes + 32)
  payload.set([0x80, 0x4e], factors)
  const opened = openSigns(payload, options)
  assert.ok('form' in opened)
  assert.equal(Math.abs(loadVector(signsVector(payload, opened.form))[0] ?? 0), 2 ** 118)
})
