/** Runs graphs on CUDA's provider, and prints one line of JSON with the placement of each. See `watchPlacement` for stderr. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import fc from 'fast-check'
import { builtInModels, parseBuiltInModel } from '../../../src/model/built-in/built-in-models.ts'
import type { Engine } from '../../../src/model/engines/engine.ts'
import { openEngine } from '../../../src/model/engines/open-engine.ts'
import { watchPlacement } from '../../../src/model/engines/placement.ts'
import { elementTypes, type Graph, sizeOf, type Tensor } from '../../../src/model/graph/graph.ts'
import { parametersOf } from '../../../src/model/graph/parameters.ts'
import { readGraph } from '../../../src/model/graph/read.ts'
import { clippingGraph } from '../../../src/model/graph/records/clipping-graph.ts'
import { evaluationGraph, trainingGraph } from '../../../src/model/graph/training.ts'
import { plainSgd } from '../../../src/model/optimisers.ts'
import { stepGraph } from '../../../src/model/training/step-graph.ts'
import { runGradientCases } from '../../../src/model/use/gradient-cases.ts'
import { isCodedError } from '../../../src/util/coded-error.ts'
import { gradientTaskOf, windowLayers } from '../../unit/model/graph/single-layers.ts'

const cuda = await openEngine('cuda', 1, { logsPlacement: true })

/** Runs the graph on zeros, once alone and once in a loop. */
async function place(group: string, name: string, graph: Graph): Promise<void> {
  const feeds = new Map(
    graph.inputs.map(({ name, type = 'float32', shape = [] }) => {
      const data = new elementTypes[type].array(sizeOf(shape.map(Number)))
      return [name, { type, shape, data } as Tensor]
    }),
  )
  const read = watchPlacement()
  const program = await cuda.compile(graph)
  const shared = new Map([...feeds].filter(([input]) => /^(?:parameter|mean|momentum|squares)\//.test(input)))
  const failure = await program
    .run(feeds)
    .then(() => program.runSeries?.({ shared, batches: [feeds], onOutputs: () => {} }))
    .catch(String)
  await program.close()
  console.log(JSON.stringify({ group, name, failure, cpuOperations: read() }))
}

let last: Graph | undefined
const recorder: Engine = {
  name: 'recorder',
  async compile(graph) {
    last = graph
    return { run: async () => new Map(), close: async () => {} }
  },
}
const vectors = fileURLToPath(new URL('../../fixtures/vectors/gradients', import.meta.url))
for await (const { name } of runGradientCases(vectors, recorder)) {
  if (last !== undefined) await place('cases', name, last)
  last = undefined
  const chunk = privateGraphOf(join(vectors, name))
  if (chunk !== undefined) await place('private cases', name, chunk)
}

/** Returns undefined for a model that cannot take single records, or whose records go one by one. */
function privateGraphOf(path: string): Graph | undefined {
  const { inputs, gradients } = JSON.parse(readFileSync(`${path}.json`, 'utf8'))
  const shapes = Object.entries<Tensor>(inputs).map(([name, { shape }]) => [name, shape.with(0, 1)] as const)
  const task = { inputs: new Map(shapes), trained: new Set(Object.keys(gradients)), dropout: false }
  try {
    return clippingGraph(
      trainingGraph(readGraph(readFileSync(`${path}.onnx`)), { ...task, loss: { kind: 'mse' } }),
      3,
    )
  } catch (error) {
    if (!isCodedError(error)) throw error
    return undefined
  }
}

for (const model of fc.sample(windowLayers, { seed: 1, numRuns: 200 }))
  await place('windows', JSON.stringify(model.nodes[1]), gradientTaskOf(model).graph)

const adam = { beta1: 0.9, beta2: 0.999, epsilon: 1e-8, weightDecay: 0.1 }
const optimisers = [
  { ...plainSgd, momentum: 0.9, weightDecay: 0.1 },
  { kind: 'adam', ...adam },
  { kind: 'adamw', ...adam },
] as const
for (const name of Object.keys(builtInModels)) {
  const { example, toGraph } = parseBuiltInModel(name)
  const model = toGraph(example, 1)
  const taskFor = (batch: number) => ({
    inputs: new Map(example.inputs.map((input) => [input.name, [batch, ...input.shape]])),
    loss: { kind: 'cross-entropy' } as const,
    trained: new Set(parametersOf(model).flatMap((one) => (one.trained ? one.name : []))),
    dropout: true,
  })
  await place('built-in', `${name}: gradient`, trainingGraph(model, taskFor(4)))
  await place('built-in', `${name}: evaluation`, evaluationGraph(model, taskFor(4)))
  for (const optimiser of optimisers)
    await place(
      'built-in',
      `${name}: ${optimiser.kind}`,
      stepGraph(model, taskFor(4), { optimiser, hasMean: true }),
    )
  const chunk = clippingGraph(trainingGraph(model, { ...taskFor(1), dropout: false, hasOffsets: true }), 4)
  if (chunk !== undefined) await place('built-in', `${name}: private`, chunk)
}
