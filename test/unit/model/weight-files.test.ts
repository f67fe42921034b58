import assert from 'node:assert/strict'
import { cp, mkdtemp, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { ModelWriter } from '../../../src/model/built-in/model-writer.ts'
import { decodeSafetensors, encodeSafetensors } from '../../../src/model/files/safetensors.ts'
import { withWeights } from '../../../src/model/files/state-dict.ts'

const folder = await mkdtemp(join(tmpdir(), 'medoid-weights-'))
after(() => rm(folder, { recursive: true }))
await cp(fileURLToPath(new URL('../../fixtures/vectors/weights', import.meta.url)), folder, {
  recursive: true,
})

const writer = new ModelWriter(1)
const model = writer.toGraph(
  writer.linear('layer', writer.input({ name: 'x', type: 'float32', shape: [3] }), 3, 2),
  [2],
)

async function valuesFrom(name: string, content?: string | Uint8Array) {
  if (content !== undefined) await writeFile(join(folder, name), content)
  const { initializers } = await withWeights(model, join(folder, name))
  return [...initializers.values()].map(({ data }) => [...data])
}

function headerOf(header: object): Buffer {
  const text = Buffer.from(JSON.stringify(header))
  return Buffer.concat([new Uint8Array(BigUint64Array.of(BigInt(text.length)).buffer), text])
}

test("every float of 8 bits and the unsigned types have PyTorch's values", async () => {
  const { tensors } = decodeSafetensors(await readFile(join(folder, 'types.safetensors')))
  const values = new Map(tensors.map(({ name, values }) => [name, [...values]]))
  const names = [...values.keys()].filter((name) => !name.endsWith('.float'))
  assert.equal(names.length, 8)
  for (const name of names) assert.deepEqual(values.get(name), values.get(`${name}.float`), name)
})

test("a checkpoint that Hugging Face's library has sharded gives its weights", async () => {
  assert.deepEqual(await valuesFrom('model.safetensors.index.json'), [
    [0, 1, 2, 3, 4, 5],
    [0, 1],
  ])
})

test('an index that does not match its shards is refused with the cause', async () => {
  const first = 'model-00001-of-00003.safetensors'
  const indexOf = (bias: string) =>
    JSON.stringify({ weight_map: { 'layer.weight': first, 'layer.bias': bias } })
  for (const [index, code, message] of [
    ['{"architectures": []}', 'MODEL_BAD_SHARDS', /weight_map/],
    ['{"weight_map": {"layer.bias": 1}}', 'MODEL_BAD_SHARDS', /weight_map/],
    ['{', 'MODEL_BAD_SHARDS', /weight_map/],
    [indexOf(first), 'MODEL_BAD_SHARDS', /lacks the tensor layer\.bias/],
    [indexOf(`../${first}`), 'MODEL_BAD_SHARDS', /must lie beside it/],
    [indexOf('absent.safetensors'), 'MODEL_FILE_FAILED', /absent\.safetensors: ENOENT/],
    [
      JSON.stringify({ weight_map: { 'layer.weight': first, b: first } }),
      'MODEL_OTHER_WEIGHTS',
      /layer\.bias.*instead b/,
    ],
  ] as const)
    await assert.rejects(valuesFrom('other.json', index), { code, message })
})

test('a file of 3 GiB gives the tensors that the model needs', async () => {
  const start = headerOf({
    __metadata__: null,
    other: { dtype: 'U8', shape: [3 * 2 ** 30], data_offsets: [8, 8 + 3 * 2 ** 30] },
    'layer.weight': { dtype: 'U8', shape: [2, 3], data_offsets: [0, 6] },
    'layer.bias': { dtype: 'U8', shape: [2], data_offsets: [6, 8] },
  })
  await writeFile(join(folder, 'large.safetensors'), [start, Uint8Array.of(1, 2, 3, 4, 5, 6, 7, 8)])
  // The rest is a hole, which takes no space.
  await truncate(join(folder, 'large.safetensors'), start.length + 8 + 3 * 2 ** 30)
  assert.deepEqual(await valuesFrom('large.safetensors'), [
    [1, 2, 3, 4, 5, 6],
    [7, 8],
  ])
})

test('quantised weights are refused, and not called damaged', async () => {
  const tensors = Object.entries({
    'layer.weight': [2, 3],
    'layer.bias': [2],
    'layer.weight_scale': [1],
  }).map(([name, shape]) => ({ name, shape, values: new Float32Array(shape.reduce((a, b) => a * b)) }))
  for (const [content, message] of [
    [encodeSafetensors({ tensors, metadata: {} }), /needs the factor layer\.weight_scale/],
    [headerOf({ a: { dtype: 'F4', shape: [0], data_offsets: [0, 0] } }), /has the type F4/],
  ] as const)
    await assert.rejects(valuesFrom('small.safetensors', content), {
      code: 'MODEL_QUANTISED_WEIGHTS',
      message,
    })
})
