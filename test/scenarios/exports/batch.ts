/** Runs a batch that a Python script of this folder stored as JSON. */
import type { BatchTensor, Samples } from '../../../src/data/samples.ts'
import { onnxruntimeEngine } from '../../../src/model/engines/onnxruntime.ts'
import type { Graph } from '../../../src/model/graph/graph.ts'
import { GraphNetwork } from '../../../src/model/training/graph-network.ts'

export interface StoredTensor {
  readonly shape: number[]
  readonly data: number[]
}

export interface StoredBatch {
  /** In the order of the model's inputs. */
  readonly inputs: StoredTensor[]
  readonly target: StoredTensor
}

const tensorOf = (name: string, { shape, data }: StoredTensor): BatchTensor => ({
  name,
  shape,
  type: 'float32',
  data: Float32Array.from(data),
})

export const samplesOf = ({ inputs, target }: StoredBatch, model: Graph): Samples => ({
  size: target.shape[0] ?? 0,
  inputs: inputs.map((input, index) => tensorOf(model.inputs[index]?.name ?? '', input)),
  target: tensorOf('target', target),
})

export const networkOf = (model: Graph, { dropout }: { readonly dropout: boolean }): GraphNetwork =>
  new GraphNetwork({ model, engine: onnxruntimeEngine(), loss: { kind: 'mse' }, dropout, seed: 1 })
