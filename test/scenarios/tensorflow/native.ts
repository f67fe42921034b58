/** The checks of `npm run test:tensorflow`, which builds TensorFlow's native binding for them. */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { onnxruntimeEngine } from '../../../src/model/engines/onnxruntime.ts'
import { openEngine } from '../../../src/model/engines/open-engine.ts'
import { openModel } from '../../../src/model/training/open-model.ts'
import { inspectModel } from '../../../src/model/use/inspect-model.ts'
import { testedCli } from '../../harness/medoid-process.ts'
import { batchesOf, learnerOn, moveOf, stepOnHost } from '../../unit/model/engines/steps.ts'
import { relativeDistance } from '../../unit/model/helpers.ts'

const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url))

const medoid = (words: readonly string[], cwd?: string) =>
  promisify(execFile)(process.execPath, [testedCli, ...words], { cwd })

test("all gradient cases agree with PyTorch's", async () => {
  const { stdout } = await medoid([
    'conformance',
    pathOf('../../fixtures/vectors/gradients'),
    '--engine',
    'tensorflow',
  ])
  assert.match(stdout, /^on tfjs on tensorflow\n\d{2,} passed, 0 failed, 0 skipped\n$/)
})

test('local steps give the results of the optimiser in JavaScript', async () => {
  const optimiser = { kind: 'adamw', beta1: 0.9, beta2: 0.999, epsilon: 1e-4, weightDecay: 0.1 } as const
  const setup = { model: 'cnn', shape: [1, 28, 28], momentum: 0.9, optimiser }
  const [host, device] = [
    learnerOn(onnxruntimeEngine(), setup),
    learnerOn(await openEngine('tensorflow'), setup),
  ]
  const start = await host.parameters()
  await stepOnHost(host, batchesOf(1, 4), 1)
  await device.takeSteps?.({ batches: batchesOf(1, 4), step: 1 })
  assert.ok(relativeDistance(await moveOf(device, start), await moveOf(host, start)) < 1e-3)
})

test('a card is not claimed while TensorFlow computes on the CPU', async () => {
  const { engines } = await inspectModel(
    await openModel('mlp', { seed: 1 }),
    { selection: {}, batch: 4, sizes: new Map() },
    { choice: 'tensorflow', cards: [{ name: 'Test card', engines: ['tensorflow'] }] },
  )
  assert.deepEqual(
    engines.slice(1).map(({ card, reason }) => [card, reason]),
    [
      [undefined, undefined],
      ['Test card', 'it computes on the CPU; install CUDA 11.2 and cuDNN 8.1'],
    ],
  )
})

test('a swarm of four peers learns, although one attacks', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'medoid-tensorflow-'))
  t.after(() => rm(directory, { recursive: true }))
  const flags = '--peers 4 --byzantine 1 --steps 4 --backend tensorflow --no-page --report report.json'
  await medoid(['demo', ...flags.split(' ')], directory)
  const report = JSON.parse(await readFile(join(directory, 'report.json'), 'utf8'))
  const peers: readonly { readonly honest: boolean; readonly accuracy: number }[] = report.peers
  assert.equal(report.failure, null)
  assert.deepEqual(
    peers.filter(({ honest }) => honest).map(({ accuracy }) => accuracy > 0.85),
    [true, true, true],
  )
})
