/** Trained models as files: ONNX Runtime runs the one, and PyTorch's names are in the other. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import ort from 'onnxruntime-node'
import { onnxruntimeEngine } from '../../../src/model/engines/onnxruntime.ts'
import { decodeSafetensors, encodeSafetensors } from '../../../src/model/files/safetensors.ts'
import { withWeights } from '../../../src/model/files/state-dict.ts'
import { writeTrainedModel } from '../../../src/model/files/trained-model.ts'
import type { Graph } from '../../../src/model/graph/graph.ts'
import { readGraph } from '../../../src/model/graph/read.ts'
import { GraphNetwork } from '../../../src/model/training/graph-network.ts'
import { openModel } from '../../../src/model/training/open-model.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { normals } from './helpers.ts'
import { withPython } from './trainer/line-trainer.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-trained-'))
after(() => rm(directory, { recursive: true }))

const exported = async (name: string) =>
  readGraph(await readFile(new URL(`../../fixtures/vectors/gradients/${name}.onnx`, import.meta.url)))

/** Returns the model with other weights, as after training. */
function trained(model: Graph): Graph {
  const loss = { kind: 'cross-entropy' } as const
  const network = new GraphNetwork({ model, engine: onnxruntimeEngine(), loss, seed: 1 })
  const notes = new Map([['step', '7']])
  return { ...network.modelWith(normals(network.dimension, 'weights', 1), network.storedStatistics), notes }
}

const stateOf = async () => {
  const { tensors, metadata } = decodeSafetensors(await readFile(join(directory, 'model.safetensors')))
  return { metadata, shapes: Object.fromEntries(tensors.map(({ name, shape }) => [name, shape.join('x')])) }
}

test('weights that the exporter renamed and transposed get their names and shapes from PyTorch', async () => {
  await writeTrainedModel(directory, trained(await exported('file-as-most-people-export')))
  const { shapes, metadata } = await stateOf()
  assert.deepEqual(shapes, {
    ...{ '0.weight': '8x6', '0.bias': '8', '2.weight': '8', '2.bias': '8', '3.weight': '8x8', '3.bias': '8' },
    ...{ '5.weight': '8', '5.bias': '8', '6.weight': '3x8', '6.bias': '3' },
  })
  assert.deepEqual({ ...metadata }, { format: 'pt', step: '7' })
})

for (const name of ['file-as-most-people-export', 'batchnorm2d-train', 'model-resnet18', 'model-gpt'])
  test(`ONNX Runtime runs the trained ${name}, and another export of it with its weights`, async () => {
    const original = await exported(name)
    const model = trained(original)
    await writeTrainedModel(directory, model)
    const again = await withWeights(original, join(directory, 'model.safetensors'))
    assert.deepEqual(again.initializers, model.initializers)
    const session = await ort.InferenceSession.create(join(directory, 'model.onnx'))
    assert.deepEqual(
      session.inputNames,
      original.inputs.map((input) => input.name),
    )
    assert.deepEqual(
      session.outputNames,
      original.outputs.map((output) => output.name),
    )
    await session.release()
  })

test('a built-in model is a file like any other', async () => {
  await writeTrainedModel(directory, trained(await openModel('mlp:hidden=5', { seed: 1 })))
  const { shapes } = await stateOf()
  assert.deepEqual(shapes, {
    'dense1.weight': '5x784',
    'dense1.bias': '5',
    'dense2.weight': '10x5',
    'dense2.bias': '10',
  })
  const session = await ort.InferenceSession.create(join(directory, 'model.onnx'))
  const image = new ort.Tensor('float32', new Float32Array(3 * 784), [3, 1, 28, 28])
  const [output] = Object.values(await session.run({ image }))
  assert.deepEqual(output?.dims, [3, 10])
  await session.release()
})

/** Reads a safetensors file as a user without medoid does, and prints the shape and the last number of each tensor. */
const python = `
import json, struct, sys
data = open(sys.argv[1], 'rb').read()
length = struct.unpack('<Q', data[:8])[0]
header = json.loads(data[8:8 + length])
assert header.pop('__metadata__')['format'] == 'pt'
ends = {name: 8 + length + tensor['data_offsets'][1] for name, tensor in header.items()}
print(json.dumps({name: [tensor['shape'], struct.unpack('<f', data[ends[name] - 4:ends[name]])[0]] for name, tensor in header.items()}))
`

test('a program without medoid reads the weights', withPython, async () => {
  const file = join(directory, 'model.safetensors')
  const model = trained(await openModel('mlp:hidden=5', { seed: 1 }))
  await writeTrainedModel(directory, model)
  const found = JSON.parse(execFileSync('python3', ['-c', python, file], { encoding: 'utf8' }))
  const expected = Array.from(model.initializers, ([name, { shape, data }]) => [name, [shape, data.at(-1)]])
  assert.deepEqual(found, Object.fromEntries(expected))
})

test('weights of another model are refused with the names that do not match', async () => {
  await writeTrainedModel(directory, trained(await openModel('mlp:hidden=5', { seed: 1 })))
  const other = await openModel('mlp:hidden=6', { seed: 1 })
  await assert.rejects(
    withWeights(other, join(directory, 'model.safetensors')),
    (error) =>
      isCodedError(error, 'MODEL_OTHER_WEIGHTS') &&
      error.message.includes('dense1.weight with the shape 6 x 784, not 5 x 784'),
  )
  await assert.rejects(
    withWeights(await openModel('cnn', { seed: 1 }), join(directory, 'model.safetensors')),
    (error) => isCodedError(error, 'MODEL_OTHER_WEIGHTS') && error.message.includes('conv1.weight'),
  )
})

test('a cnn that medoid 0.1 saved, with inputs first and channels last, is still a start', async () => {
  const shapes: Readonly<Record<string, readonly number[]>> = {
    ...{
      'conv1.weight': [5, 5, 1, 20],
      'conv1.bias': [20],
      'conv2.weight': [5, 5, 20, 50],
      'conv2.bias': [50],
    },
    ...{ 'dense1.weight': [800, 80], 'dense1.bias': [80], 'dense2.weight': [80, 10], 'dense2.bias': [10] },
  }
  const tensors = Object.entries(shapes).map(([name, shape]) => {
    const length = shape.reduce((product, size) => product * size, 1)
    return { name, shape, values: Float32Array.from({ length }, (_, i) => i) }
  })
  const file = join(directory, 'old.safetensors')
  await writeFile(file, encodeSafetensors({ tensors, metadata: { producer: 'medoid', model: 'cnn' } }))
  const { initializers } = await withWeights(await openModel('cnn', { seed: 1 }), file)
  const [output, input, y, x] = [7, 13, 2, 3]
  assert.equal(
    initializers.get('conv2.weight')?.data[((output * 20 + input) * 5 + y) * 5 + x],
    ((y * 5 + x) * 20 + input) * 50 + output,
  )
  assert.equal(
    initializers.get('dense1.weight')?.data[output * 800 + (input * 4 + y) * 4 + x],
    ((y * 4 + x) * 50 + input) * 80 + output,
  )
})
