import { ModelWriter } from '../../../../src/model/built-in/model-writer.ts'
import type { Tensor } from '../../../../src/model/graph/graph.ts'
import { writeGraph } from '../../../../src/model/graph/write.ts'

/** An ONNX file with batch normalisation, for a table of two numbers and two classes. */
export function normalisedModel(): Uint8Array {
  const writer = new ModelWriter(1)
  const numbers = writer.input({ name: 'numbers', type: 'float32', shape: [2] })
  const names = ['weight', 'bias', 'running_mean', 'running_var'].map((name) => `norm.${name}`)
  const normalised = writer.node('BatchNormalization', [numbers, ...names], { training_mode: { int: 1 } })
  const graph = writer.toGraph(writer.linear('out', normalised, 2, 2), [2])
  const ones: Tensor = { type: 'float32', shape: [2], data: Float32Array.of(1, 1) }
  const initializers = new Map([...graph.initializers, ...names.map((name) => [name, ones] as const)])
  return writeGraph({ ...graph, initializers })
}
