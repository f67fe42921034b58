import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { readGraph } from '../../../src/model/graph/read.ts'
import { firstGraphParts } from '../../../src/model/training/first-graph.ts'
import { openModel } from '../../../src/model/training/open-model.ts'
import { type StoredBatch, samplesOf } from './batch.ts'

export const pathOf = (file: string) => fileURLToPath(new URL(`files/${file}`, import.meta.url))

/** Returns the model as a member receives it, with a batch and PyTorch's results for it. */
export async function open(name: string) {
  const exported = await openModel(pathOf(`${name}.onnx`), { seed: 1, asExported: true })
  const model = readGraph(Buffer.concat(await firstGraphParts(exported, 'none')))
  const stored: StoredBatch & { gradients: Record<string, number[]>; output: number[] } = JSON.parse(
    readFileSync(pathOf(`${name}.json`), 'utf8'),
  )
  return { ...stored, model, samples: samplesOf(stored, model) }
}
