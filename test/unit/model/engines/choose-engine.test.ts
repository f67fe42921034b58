/** The fastest engine with the right gradient is chosen, and a model that ends its process harms nothing else. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type ComparisonOptions,
  chooseEngine,
  compareEngines,
  requireEngine,
} from '../../../../src/model/engines/choose-engine.ts'
import type { GradientTask } from '../../../../src/model/engines/engine.ts'
import type { GraphicsCard } from '../../../../src/model/engines/graphics-cards.ts'
import { runTrials } from '../../../../src/model/engines/run-trials.ts'
import type { Tensor } from '../../../../src/model/graph/graph.ts'
import { isCodedError } from '../../../../src/util/coded-error.ts'

const module = new URL('fake-engines.ts', import.meta.url)
const card: GraphicsCard = { name: 'Test card', engines: ['cuda', 'tensorflow', 'webgpu'] }

/** A task for the fake engines, which look only at the input `x`. */
const taskFor = (x: number): GradientTask => ({
  graph: { opset: 18, nodes: [], initializers: new Map(), inputs: [], outputs: [] },
  feeds: new Map([['x', { type: 'float32', shape: [1], data: Float32Array.of(x) }]]),
})

const compare = (options: ComparisonOptions, x = 2) =>
  compareEngines(taskFor(x), { module, cards: [card], ...options })

test('an engine that is fatal, wrong or slow is not used, and each has its reason', async () => {
  const { chosen, engines, lengths } = await compare({})
  assert.equal(chosen, 'webgpu')
  assert.deepEqual(
    engines.map(({ engine, card: used, reason }) => [engine, used, reason]),
    [
      ['onnxruntime on cpu', undefined, 'onnxruntime on webgpu is faster'],
      ['onnxruntime on cuda', 'Test card', 'it ended its process with SIGABRT'],
      [
        'tfjs on tensorflow',
        'Test card',
        'its gradient differs from that of the CPU by 1.0e+2 % of its norm',
      ],
      ['onnxruntime on webgpu', 'Test card', undefined],
    ],
  )
  assert.deepEqual(lengths, new Map([['w', 1]]))
})

test('an engine that computes on the CPU claims no card, and trains only if the user names it', async (t) => {
  process.env.TENSORFLOW_ON_CPU = '1'
  t.after(() => delete process.env.TENSORFLOW_ON_CPU)
  const cards: GraphicsCard[] = [
    { name: 'Test card', engines: ['tensorflow', 'webgpu'], files: ['/dev/nvidiactl'] },
  ]
  const resultsOf = async (choice: 'auto' | 'tensorflow') =>
    (await compare({ cards, choice })).engines.map(({ engine, card: name, reason }) => [engine, name, reason])
  const unused = [
    'tfjs on tensorflow',
    'Test card',
    'it computes on the CPU; install CUDA 11.2 and cuDNN 8.1',
  ]
  assert.deepEqual(await resultsOf('auto'), [
    ['onnxruntime on cpu', undefined, undefined],
    unused,
    ['onnxruntime on webgpu', 'Test card', "it computes on the CPU; install the GPU's Vulkan driver"],
  ])
  assert.deepEqual((await resultsOf('tensorflow')).slice(1), [
    ['tfjs on tensorflow', undefined, undefined],
    unused,
  ])
})

test('WebGPU claims the card whose device file it has opened', {
  skip: process.platform !== 'linux',
}, async () => {
  const cards: GraphicsCard[] = [
    { name: 'Unused card', engines: ['webgpu'], files: ['/dev/null'] },
    { name: 'Used card', engines: ['webgpu'], files: ['/dev/zero'] },
  ]
  assert.equal((await compare({ cards })).engines[1]?.card, 'Used card')
})

test('a card that no program can use is explained', async () => {
  const { chosen, engines } = await compare({
    cards: [{ ...card, engines: ['cuda'], obstacle: 'no driver' }],
  })
  assert.equal(chosen, 'cpu')
  assert.deepEqual(engines[1], { engine: 'onnxruntime on cuda', card: 'Test card', reason: 'no driver' })
})

test('an engine that the user names is used although another is faster, and refused if it is wrong', async () => {
  assert.equal((await compare({ choice: 'cpu' })).chosen, 'cpu')
  const isRefused = (error: unknown) =>
    isCodedError(error, 'MODEL_ENGINE_FAILED') && error.message.endsWith('works here: --backend cpu.')
  await assert.rejects(compare({ choice: 'tensorflow' }), isRefused)
  await assert.rejects(compare({ choice: 'cuda', cards: [] }), isRefused)
})

test('a model that ends its process on the CPU is refused', async () => {
  await assert.rejects(
    compare({}, 1),
    (error) =>
      isCodedError(error, 'MODEL_TRIAL_DIED') && /ended its process with SIGABRT/.test(error.message),
  )
})

test('a trial ends when it uses too much memory or time', async () => {
  const limited = await runTrials(taskFor(0), ['cpu', 'check'], { module, maxBytes: 5e8 })
  assert.deepEqual(limited[1], { engine: 'check', reason: 'it used more than 500 MB of memory' })
  await assert.rejects(
    runTrials(taskFor(2), ['cpu'], { module, seconds: 0.001 }),
    (error) => isCodedError(error, 'MODEL_TRIAL_DIED') && /longer than 0\.001 s/.test(error.message),
  )
})

test('a division at which ONNX Runtime ends its process does not end this one', async () => {
  const integer = (value: number): Tensor => ({ type: 'int32', shape: [1], data: Int32Array.of(value) })
  const task: GradientTask = {
    graph: {
      opset: 18,
      nodes: [{ operation: 'Div', layer: '', inputs: ['a', 'b'], outputs: ['gradient/w'], attributes: {} }],
      initializers: new Map(),
      inputs: ['a', 'b'].map((name) => ({ name, type: 'int32', shape: [1] })),
      outputs: [{ name: 'gradient/w' }],
    },
    feeds: new Map([
      ['a', integer(-(2 ** 31))],
      ['b', integer(-1)],
    ]),
  }
  // x64 processors trap this division, others return a number.
  const result = await chooseEngine(task, { cards: [] }).catch((error: unknown) => error)
  assert.ok(process.arch !== 'x64' || isCodedError(result, 'MODEL_TRIAL_DIED'), String(result))
})

test('an engine is checked without a model: one that works passes, and a broken one is refused', async () => {
  await requireEngine('tfjs')
  await assert.rejects(requireEngine('cuda', { module }), { code: 'MODEL_ENGINE_FAILED', message: /SIGABRT/ })
})
