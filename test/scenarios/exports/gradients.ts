/**
 * The half of table.py that runs medoid: node gradients.ts FOLDER...
 *
 * Each folder has `model.onnx` and `batch.json`. The model takes the path of a swarm's model: from the founder's file
 * through a member's network to the files of the trained model. The folder receives `result.json`, and a
 * `gradient/model.safetensors` that holds the gradient in place of each trained parameter.
 */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { onnxName, writeTrainedModel } from '../../../src/model/files/trained-model.ts'
import { parametersOf, separateMerged } from '../../../src/model/graph/parameters.ts'
import { readGraph } from '../../../src/model/graph/read.ts'
import { firstGraphParts } from '../../../src/model/training/first-graph.ts'
import { openModel } from '../../../src/model/training/open-model.ts'
import { warningsOfFile } from '../../../src/model/use/export-warnings.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { networkOf, type StoredBatch, samplesOf } from './batch.ts'

async function measure(folder: string) {
  const path = join(folder, 'model.onnx')
  const batch: StoredBatch = JSON.parse(await readFile(join(folder, 'batch.json'), 'utf8'))
  const exported = await openModel(path, { seed: 1, asExported: true })
  const model = readGraph(Buffer.concat(await firstGraphParts(exported, 'none')))
  const samples = samplesOf(batch, model)
  const [plain, random] = [networkOf(model, { dropout: false }), networkOf(model, { dropout: true })]
  const start = plain.initialParameters()
  const [gradient, withDropout] = [
    await plain.gradient(start, samples),
    await random.gradient(start, samples),
  ]
  await writeTrainedModel(
    await made(join(folder, 'gradient')),
    plain.modelWith(gradient, plain.storedStatistics),
  )
  await writeTrainedModel(await made(join(folder, 'saved')), plain.modelWith(start, plain.storedStatistics))
  const savedModel = await openModel(join(folder, 'saved', onnxName), { seed: 1 })
  const saved = networkOf(savedModel, { dropout: true })
  const output = await saved.predict(saved.initialParameters(), samples)
  for (const network of [plain, random, saved]) await network.close()
  const inspected = separateMerged(await openModel(path, { seed: 1 }))
  const parameters = parametersOf(inspected)
  return {
    trained: parameters.filter(({ trained }) => trained).map(({ originalName }) => originalName),
    isRecorded: Boolean(exported.record?.tensors.size),
    warnings: warningsOfFile(inspected),
    output: [...output.outputs],
    hasDropout: withDropout.some(
      (slope, i) => Math.abs(slope - Number(gradient[i])) > 1e-2 * Math.abs(slope) + 1e-6,
    ),
    isFinite: withDropout.every(Number.isFinite),
    savesRandomNumbers: savedModel.nodes.some(({ operation }) => operation.startsWith('Random')),
  }
}

async function made(directory: string): Promise<string> {
  await mkdir(directory, { recursive: true })
  return directory
}

for (const folder of process.argv.slice(2)) {
  const result = await measure(folder).catch((error: unknown) => {
    if (isCodedError(error)) return { refusal: error.message }
    throw error
  })
  await writeFile(join(folder, 'result.json'), JSON.stringify(result))
}
