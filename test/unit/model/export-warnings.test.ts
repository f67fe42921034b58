import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Graph } from '../../../src/model/graph/graph.ts'
import { parametersOf } from '../../../src/model/graph/parameters.ts'
import { openModel } from '../../../src/model/training/open-model.ts'
import { exportWarnings } from '../../../src/model/use/export-warnings.ts'

const cnn = await openModel('cnn', { seed: 1 })
const parameters = parametersOf(cnn)

function withConvolution(layer: string, weight: string): Graph {
  const node = cnn.nodes.find(({ operation }) => operation === 'Conv')
  assert.ok(node)
  return { ...cnn, nodes: [{ ...node, layer, inputs: ['x', weight] }] }
}

// Layers and weights are named as both exporters of PyTorch 2.13 name them.
test('batch normalisation that an exporter merged into a convolution is reported', () => {
  assert.match(`${exportWarnings(withConvolution('stem.0', 'onnx::Conv_62'), [])}`, /merged.*stem\.0/)
  assert.match(
    `${exportWarnings(withConvolution('stem.1', 'stem.0.weight'), [])}`,
    /merged.*docs\/guides\/data\.md/,
  )
  assert.deepEqual(exportWarnings(withConvolution('stem.0', 'stem.0.weight'), []), [])
})

test('a tensor that may be a buffer is reported until it is frozen', () => {
  const mean = { name: 'mean', originalName: 'mean', transposed: false, shape: [1], trained: true }
  assert.match(`${exportWarnings(cnn, [...parameters, mean])}`, /will be trained: mean\./)
  assert.deepEqual(exportWarnings(cnn, [...parameters, { ...mean, trained: false }]), [])
})

test('a fixed batch size is reported', () => {
  const inputs = cnn.inputs.map((input) => ({ ...input, shape: [2, 1, 28, 28] }))
  assert.match(`${exportWarnings({ ...cnn, inputs }, parameters)}`, /fixed at 2/)
})
