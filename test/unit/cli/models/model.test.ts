/** What `medoid model` says of a file that PyTorch exported, of built-in models, and of files that cannot be trained. */
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { inspect, type ModelFlags } from '../../../../src/cli/models/model.ts'
import type { Graph } from '../../../../src/model/graph/graph.ts'
import { writeGraph } from '../../../../src/model/graph/write.ts'
import type { Inspection } from '../../../../src/model/use/inspect-model.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'

const exported = fileURLToPath(
  new URL('../../../fixtures/vectors/gradients/file-dynamic-batch.onnx', import.meta.url),
)
const flags: ModelFlags = { train: [], freeze: [], batch: 4, size: [], check: false, json: true }

async function linesOf(model: string | undefined, changes: Partial<ModelFlags> = {}): Promise<string[]> {
  const lines: string[] = []
  await inspect(model, { ...flags, ...changes }, (line) => lines.push(line))
  return lines
}

const reportOf = async (model: string, changes?: Partial<ModelFlags>): Promise<Inspection> =>
  JSON.parse((await linesOf(model, changes)).join())

const refusal = (model: string, code: string, text: RegExp, changes?: Partial<ModelFlags>) =>
  assert.rejects(linesOf(model, changes), (error) => isCodedError(error, code) && text.test(error.message))

test('a report names parameters, inputs, operations and times, and TensorFlow.js finds the same gradient', async () => {
  const { parameters, inputs, loss, operations, engines, check, bytes } = await reportOf(exported, {
    check: true,
  })
  assert.deepEqual(
    parameters.map(({ originalName, trained }) => [originalName, trained]),
    ['a.weight', 'a.bias', 'b.weight', 'b.bias'].map((name) => [name, true]),
  )
  assert.ok(parameters.every(({ gradient = 0 }) => gradient > 0))
  assert.deepEqual(inputs, [{ name: 'x', shape: [4, 3, 4] }])
  assert.equal(loss, 'cross-entropy')
  assert.equal(operations.Gemm, 1)
  assert.ok(engines[0] && 'milliseconds' in engines[0])
  assert.ok(check && 'difference' in check && check.difference < 1e-5, JSON.stringify(check))
  assert.ok(bytes > 4 * 60)
})

test('frozen parameters have no gradient, and the text says so', async () => {
  const { parameters } = await reportOf(exported, { freeze: ['a.*'] })
  assert.deepEqual(
    parameters.map(({ gradient }) => gradient !== undefined),
    [false, false, true, true],
  )
  const text = (await linesOf(exported, { train: ['b.bias'], json: false })).join('\n')
  assert.match(text, /^a\.weight +6 x 4 +24 +frozen$/m)
  assert.match(text, /^trained +3 of 60 numbers$/m)
})

test('without a model, the built-in ones are listed', async () => {
  assert.match((await linesOf(undefined)).join('\n'), /^resnet .*width=16,blocks=1,stages=3$/m)
})

test('what cannot be trained is refused in one line with a code', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-model-'))
  const file = join(directory, 'own.onnx')
  const node = { layer: 'head.select', inputs: ['x', 'w'], outputs: ['y'], attributes: {} }
  const graph: Graph = {
    opset: 18,
    nodes: [{ ...node, operation: 'NonMaxSuppression' }],
    initializers: new Map([['w', { type: 'float32', shape: [2], data: new Float32Array(2) }]]),
    inputs: [{ name: 'x', type: 'float32', shape: ['batch', 'length'] }],
    outputs: [{ name: 'y', type: 'float32', shape: ['batch', 'length'] }],
  }
  await writeFile(file, writeGraph(graph))
  await refusal(file, 'MODEL_OPEN_SIZE', /--size length=64/)
  await refusal(file, 'MODEL_OPERATION_UNKNOWN', /NonMaxSuppression in layer head\.select\. Write/, {
    size: ['length=2'],
  })
  await refusal(file, 'COMMAND_BAD_OPTION', /--size/, { size: ['length'] })
  await writeFile(file, 'no model')
  await refusal(file, 'MODEL_ONNX_DAMAGED', /export it again/)
  await rm(directory, { recursive: true })
  await refusal(file, 'MODEL_FILE_FAILED', /ENOENT/)
})
