/** Trains small models on arrays, and runs `medoid evaluate` and `medoid predict` on them. */
import { rmSync } from 'node:fs'
import { mkdir, mkdtemp, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { evaluate } from '../../../src/cli/models/evaluate.ts'
import { type PredictFlags, predict } from '../../../src/cli/models/predict.ts'
import { encodeNpyHeader } from '../../../src/data/formats/npy.ts'
import { ModelWriter } from '../../../src/model/built-in/model-writer.ts'
import { createLearner } from '../../../src/model/create/create-learner.ts'
import { writeGraph } from '../../../src/model/graph/write.ts'
import type { LearnerData, LearnerOptions } from '../../../src/model/learner-options.ts'

const root = await mkdtemp(join(tmpdir(), 'medoid-outputs-'))
process.once('exit', () => rmSync(root, { recursive: true }))
let folders = 0

export async function newFolder() {
  const folder = join(root, `${folders++}`)
  await mkdir(folder)
  return folder
}

/** Writes a folder with one `.npy` file for each array. */
export async function arrayFolder(arrays: Record<string, readonly [number[], Float32Array | Int32Array]>) {
  const folder = await newFolder()
  for (const [name, [shape, values]] of Object.entries(arrays))
    await writeFile(join(folder, `${name}.npy`), [
      encodeNpyHeader(values instanceof Int32Array ? '<i4' : '<f4', shape),
      new Uint8Array(values.buffer),
    ])
  return folder
}

/** Writes an ONNX file with one layer, linear or a convolution of 1 x 1, followed by the operations `ending`. */
export async function layerFile(input: number[], outputs: number, ...ending: string[]) {
  const writer = new ModelWriter(1)
  const [inputs = 1, ...pixels] = input
  const x = writer.input({ name: 'x', type: 'float32', shape: input })
  const layer =
    pixels.length === 0
      ? writer.linear('layer', x, inputs, outputs)
      : writer.conv('layer', x, { inputs, outputs, size: 1 })
  const output = ending.reduce(
    (y, operation) => writer.node(operation, [y], operation === 'Softmax' ? { axis: { int: 1 } } : {}),
    layer,
  )
  const file = join(await newFolder(), 'layer.onnx')
  await writeFile(file, writeGraph(writer.toGraph(output, [outputs, ...pixels])))
  return file
}

export type Training = Partial<Omit<LearnerOptions, 'data'>> & {
  readonly samples?: LearnerData['samples']
  readonly data?: Partial<LearnerData>
  readonly steps?: number
}

/** Trains a model, and returns its state directory, its own evaluation and its last gradient. */
export async function trained(model: string, source: string, training: Training = {}) {
  const { samples, data, steps = 60, ...options } = training
  const learner = await createLearner({
    ...{ model, seed: 1, batch: 16, backend: 'cpu' },
    data: { source, samples: { kind: 'arrays', holdout: 0.25, ...samples }, ...data },
    optimiser: { kind: 'adamw', beta1: 0.9, beta2: 0.999, epsilon: 1e-8, weightDecay: 0 },
    schedule: { kind: 'constant', rate: 0.2 },
    ...options,
  })
  try {
    for (let step = 1; step <= steps; step++) await learner.apply(await learner.gradient({ step }), step)
    const directory = await newFolder()
    await learner.save(directory, {})
    return { directory, evaluation: await learner.evaluate(), gradient: await learner.gradient({ step: 0 }) }
  } finally {
    await learner.close()
  }
}

const { signal } = new AbortController()
const defaults = { set: [], batch: 7, json: true, length: 10, seed: 1 }

export async function predictions(model: string, data: string, flags: Partial<PredictFlags> = {}) {
  const lines: string[] = []
  const warnings: string[] = []
  const context = {
    print: (text: string) => lines.push(...text.split('\n')),
    warn: (line: string) => warnings.push(line),
  }
  await predict({ ...defaults, model, data, ...flags }, { ...context, signal })
  return { lines, warnings, rows: flags.json === false ? [] : lines.map((line) => JSON.parse(line)) }
}

export async function evaluated(model: string, data: string, flags: Partial<PredictFlags> = {}) {
  const lines: string[] = []
  await evaluate(
    { ...defaults, model, data, ...flags },
    (line) => lines.push(line),
    signal,
    () => {},
  )
  return flags.json === false ? lines.join('\n') : JSON.parse(lines.join(''))
}
