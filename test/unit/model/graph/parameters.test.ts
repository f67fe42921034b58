/** Finds the trainable tensors in models exported by PyTorch. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import {
  type ParameterSelection,
  parametersOf,
  separateMerged,
} from '../../../../src/model/graph/parameters.ts'
import { readGraph } from '../../../../src/model/graph/read.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'

const modelOf = (name: string) =>
  readGraph(readFileSync(new URL(`../../../fixtures/vectors/gradients/${name}.onnx`, import.meta.url)))

const weights = ['0.weight', '2.weight', '3.weight', '5.weight', '6.weight']
const biases = ['0.bias', '2.bias', '3.bias', '5.bias', '6.bias']

test('weights that the exporter renamed and transposed get their names from the state_dict', () => {
  const parameters = parametersOf(separateMerged(modelOf('file-as-most-people-export')))
  assert.deepEqual(parameters.map(({ originalName }) => originalName).sort(), [...weights, ...biases].sort())
  assert.deepEqual(
    parameters.filter(({ transposed }) => transposed).map(({ name, originalName }) => [name, originalName]),
    [
      ['onnx::MatMul_38', '0.weight'],
      ['onnx::MatMul_39', '3.weight'],
      ['onnx::MatMul_40', '6.weight'],
    ],
  )
})

test('layers that share one tensor, because the exporter merged equal parameters, get separate ones again', () => {
  const model = modelOf('file-like-torch2')
  assert.equal(parametersOf(model).length, 8)
  const separate = separateMerged(model)
  const norms = separate.nodes.filter(({ operation }) => operation === 'LayerNormalization')
  assert.equal(new Set(norms.flatMap(({ inputs }) => inputs.slice(1))).size, 4)
  assert.equal(parametersOf(separate).length, 10)
})

test('running statistics are not parameters', () => {
  const names = parametersOf(modelOf('file-like-torch2-batchnorm')).map(({ name }) => name)
  assert.deepEqual(names, ['0.weight', '1.weight', '1.bias', '4.weight', '4.bias'])
})

test('patterns select trained and frozen parameters', () => {
  const model = separateMerged(modelOf('file-as-most-people-export'))
  const trained = (selection: ParameterSelection) =>
    parametersOf(model, selection)
      .filter((parameter) => parameter.trained)
      .map(({ originalName }) => originalName)
      .sort()
  assert.deepEqual(trained({ train: ['*.bias'] }), biases)
  assert.deepEqual(trained({ freeze: ['*.bias', '0.*'] }), weights.slice(1))
  assert.throws(
    () => trained({ train: ['.*'] }),
    (error) => isCodedError(error, 'MODEL_NO_PARAMETERS'),
  )
})
