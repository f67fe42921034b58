/** ONNX files, from their bytes to the graph of their gradient, and safetensors files. */

import { decodeSafetensors } from '../../../../src/model/files/safetensors.ts'
import { parametersOf, separateMerged } from '../../../../src/model/graph/parameters.ts'
import { readGraph } from '../../../../src/model/graph/read.ts'
import { restoreModule } from '../../../../src/model/graph/restore-module.ts'
import { trainingGraph } from '../../../../src/model/graph/training.ts'
import { oneOf, refusing } from '../target.ts'

function differentiate(bytes: Buffer): void {
  const model = separateMerged(restoreModule(readGraph(bytes)))
  const sizeOf = (size: number | string) => (typeof size === 'number' && size > 0 && size < 100 ? size : 2)
  const inputs = new Map(model.inputs.map(({ name, shape = [] }) => [name, shape.map(sizeOf)]))
  const trained = new Set(parametersOf(model).map(({ name }) => name))
  trainingGraph(model, { inputs, loss: { kind: 'mse' }, trained })
}

export const fuzz = oneOf(refusing(differentiate), refusing(decodeSafetensors))
