/** `medoid model` answers every hostile or damaged file with one line that has a code. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { promisify } from 'node:util'
import { inspect, type ModelFlags } from '../../../src/cli/models/model.ts'
import type { Attributes, Tensor } from '../../../src/model/graph/graph.ts'
import { bytesField, textField, varintField } from '../../../src/model/graph/protobuf.ts'
import { writeGraph } from '../../../src/model/graph/write.ts'
import { CodedError } from '../../../src/util/coded-error.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { testedCli } from '../../harness/medoid-process.ts'

const directory = await mkdtemp(join(tmpdir(), 'medoid-hostile-'))
after(() => rm(directory, { recursive: true }))
const file = join(directory, 'model.onnx')
const flags: ModelFlags = { train: [], freeze: [], batch: 3, size: [], check: false, json: true }

/** Returns the code with which `medoid model` refuses the file, or `accepted`. */
async function answerTo(bytes: Uint8Array): Promise<string> {
  await writeFile(file, bytes)
  try {
    await inspect(file, flags, () => {})
    return 'accepted'
  } catch (error) {
    assert.ok(error instanceof CodedError, String(error instanceof Error ? error.stack : error))
    assert.doesNotMatch(error.message, /\p{C}/u, 'the message has one line and no control characters')
    return error.code
  }
}

const good = readFileSync(
  new URL('../../fixtures/vectors/gradients/file-dynamic-batch.onnx', import.meta.url),
)

/** The bytes of a model with these fields in its graph. */
const modelWith = (...graph: Uint8Array[]) =>
  Buffer.concat([bytesField(8, varintField(2, 18)), bytesField(7, ...graph)])

const weights = (shape: readonly number[], ...fields: Uint8Array[]) =>
  modelWith(
    bytesField(
      5,
      ...shape.map((size) => varintField(1, size)),
      varintField(2, 1),
      textField(8, 'w'),
      ...fields,
    ),
  )

/** A tensor of four numbers that lie in another file. */
const outside = (location: string, offset = '0') =>
  weights(
    [4],
    bytesField(13, textField(1, 'location'), textField(2, location)),
    bytesField(13, textField(1, 'offset'), textField(2, offset)),
  )

const integers = (...numbers: number[]): Tensor => ({
  type: 'int64',
  shape: [numbers.length],
  data: BigInt64Array.from(numbers, BigInt),
})

/** A model that multiplies its input by weights, and applies an operation to the product and `size`. */
const modelOf = (operation: string, size: Tensor, attributes: Attributes = {}) =>
  writeGraph({
    opset: 18,
    nodes: [
      { operation: 'MatMul', layer: '', inputs: ['x', 'w'], outputs: ['h'], attributes: {} },
      { operation, layer: 'bomb', inputs: ['h', 'size'], outputs: ['y'], attributes },
    ],
    initializers: new Map<string, Tensor>([
      ['w', { type: 'float32', shape: [2, 2], data: new Float32Array(4) }],
      ['size', size],
    ]),
    inputs: [{ name: 'x', type: 'float32', shape: ['batch', 2] }],
    outputs: [{ name: 'y' }],
  })

const nested = Array.from({ length: 5000 }).reduce<Uint8Array>(
  (inner) => bytesField(6, inner),
  new Uint8Array(),
)
const million = 2 ** 20

const refusals: Readonly<Record<string, readonly [code: string, bytes: Uint8Array]>> = {
  'no byte': ['MODEL_ONNX_DAMAGED', new Uint8Array()],
  'half of a model': ['MODEL_ONNX_DAMAGED', good.subarray(0, good.length / 2)],
  'a model without its last byte': ['MODEL_ONNX_DAMAGED', good.subarray(0, -1)],
  'random bytes': ['MODEL_ONNX_DAMAGED', seededRandom(1, 'hostile').bytes(5000)],
  'a shape whose size overflows': ['MODEL_ONNX_DAMAGED', weights([2 ** 32, 2 ** 32], bytesField(9))],
  'weights in a file of the system': ['MODEL_WEIGHTS_MISSING', outside('/etc/passwd')],
  'weights in a parent directory': ['MODEL_WEIGHTS_MISSING', outside('../weights.bin')],
  'weights after the end of a file': ['MODEL_WEIGHTS_MISSING', outside('model.onnx', `${2 ** 50}`)],
  'weights before a file': ['MODEL_ONNX_DAMAGED', outside('model.onnx', '-16')],
  'terabytes of Expand': ['MODEL_ONNX_TOO_LARGE', modelOf('Expand', integers(million, million, 1, 1))],
  'terabytes of Tile': ['MODEL_ONNX_TOO_LARGE', modelOf('Tile', integers(million, million))],
  'a loop': ['MODEL_OPERATION_UNKNOWN', modelOf('Loop', integers(1))],
  'a graph within an operation': [
    'MODEL_ONNX_UNSUPPORTED',
    modelWith(bytesField(1, textField(4, 'If'), bytesField(5, varintField(20, 5), nested))),
  ],
  'an operation of another domain': [
    'MODEL_FOREIGN_OPERATION',
    modelWith(bytesField(1, textField(4, 'Read\u001b[2J\nfile'), textField(7, 'evil'))),
  ],
}

for (const [name, [code, bytes]] of Object.entries(refusals))
  test(`${name}: refused with ${code}`, async () => {
    assert.equal(await answerTo(bytes), code)
  })

test('the command line prints one line with the code, and nothing else', async () => {
  await writeFile(file, modelOf('Expand', integers(million, million, 1, 1)))
  const failure = await promisify(execFile)(process.execPath, [testedCli, 'model', file]).then(
    () => assert.fail('the model was accepted'),
    (error: { readonly stdout: string; readonly stderr: string }) => error,
  )
  assert.equal(failure.stdout, '')
  assert.match(failure.stderr, /^MODEL_ONNX_TOO_LARGE: [^\n]+\n$/)
})
