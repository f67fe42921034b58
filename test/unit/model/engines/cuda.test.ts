/** The graphs and the reports of the engine `cuda`, without CUDA. */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import fc from 'fast-check'
import {
  binariesOf,
  cudaProviderOf,
  ownPackage,
  versionOf,
} from '../../../../src/model/engines/added-engines.ts'
import { requireEngine } from '../../../../src/model/engines/choose-engine.ts'
import { cudaEngine } from '../../../../src/model/engines/cuda.ts'
import { canHaveCuda } from '../../../../src/model/engines/missing-software.ts'
import { onnxruntimeEngine } from '../../../../src/model/engines/onnxruntime.ts'
import { cpuOperationsIn, describePlacement } from '../../../../src/model/engines/placement.ts'
import type { Graph } from '../../../../src/model/graph/graph.ts'
import { windowOf } from '../../../../src/model/graph/window.ts'
import { testedCli } from '../../../harness/medoid-process.ts'
import { gradientTaskOf, windowLayers } from '../graph/single-layers.ts'
import { relativeDistance } from '../helpers.ts'

const isAsymmetric = ({ nodes }: Graph) =>
  nodes.some(
    (node) => node.operation === 'ConvTranspose' && `${windowOf(node).before}` !== `${windowOf(node).after}`,
  )

test('no ConvTranspose for the card has asymmetric pads, and the gradients stay the same', async () => {
  const cpu = onnxruntimeEngine()
  const cuda = cudaEngine({
    name: 'card',
    compile(graph, options) {
      assert.ok(!isAsymmetric(graph))
      return cpu.compile(graph, options)
    },
  })
  const tasks = fc.sample(windowLayers, { seed: 2, numRuns: 80 }).map(gradientTaskOf)
  const changed = tasks.filter(({ graph }) => isAsymmetric(graph))
  assert.ok(changed.length >= 30)
  for (const { graph, feeds } of changed) {
    const [one, other] = [await cpu.compile(graph, { once: true }), await cuda.compile(graph, { once: true })]
    const found = await other.run(feeds)
    for (const [name, { shape, data }] of await one.run(feeds)) {
      assert.deepEqual(found.get(name)?.shape, shape)
      assert.ok(relativeDistance(found.get(name)?.data as Float32Array, data as Float32Array) < 1e-5)
    }
    await Promise.all([one.close(), other.close()])
  }
})

/** Lines as ONNX Runtime 1.31.1 writes them. */
const logOf = (...lines: string[]) =>
  lines
    .map(
      (line) => `12:00:00 [V:onnxruntime:, session_state.cc:1586 VerifyEachNodeIsAssignedToAnEp] ${line}\n`,
    )
    .join('')
const mixed = logOf(
  'Node placements',
  ' Node(s) placed on [CPUExecutionProvider]. Number of nodes: 3',
  ...['  Celu (/a/Celu_1)', '  ArgMax (/ArgMax_2)', '  Celu (/b/Celu_3)'],
  ' Node(s) placed on [CUDAExecutionProvider]. Number of nodes: 1',
  '  Conv (/Conv_0)',
)

test('the log tells the operators on the CPU, and a missing log is no good news', () => {
  assert.deepEqual(cpuOperationsIn(mixed + mixed), { Celu: 2, ArgMax: 1 })
  const onCard = cpuOperationsIn(logOf(' All nodes placed on [CUDAExecutionProvider]. Number of nodes: 9'))
  assert.equal(describePlacement(onCard), undefined)
  assert.match(`${describePlacement(cpuOperationsIn('other lines'))}`, /did not tell/)
})

const directory = mkdtempSync(join(tmpdir(), 'medoid-cuda-'))
after(() => rmSync(directory, { recursive: true }))
const runtime = join(directory, `cuda-${versionOf('cuda')}/node_modules/onnxruntime-node`)
mkdirSync(binariesOf(runtime), { recursive: true })
writeFileSync(cudaProviderOf(runtime), '')
copyFileSync(new URL('fake-cuda.cjs', import.meta.url), join(runtime, 'index.js'))
const variables = {
  REAL_RUNTIME: ownPackage('onnxruntime-node'),
  PLACEMENT_LOG: mixed,
  MEDOID_LEDGERS: directory,
}

function medoid(line: string, expected = 0, more = {}): string {
  const env = { ...process.env, ...variables, ...more, MEDOID_ENGINES: directory }
  const { status, stdout, stderr } = spawnSync(process.execPath, [testedCli, ...line.split(' ')], {
    cwd: directory,
    env,
  })
  assert.equal(status, expected, `${stdout}${stderr}`)
  return `${stdout}${stderr}`
}

const swarm = {
  n: 1,
  f: 0,
  model: 'mlp:hidden=4',
  agreement: { protocol: 'local-steps' },
  training: { steps: 1 },
  privacy: { epsilon: 3, delta: 1e-5, sampling: 0.001, clip: 1 },
}
writeFileSync(join(directory, 'swarm.yaml'), JSON.stringify(swarm))

const skip = !canHaveCuda
const onCuda = '--backend cuda --listen /ip4/127.0.0.1/tcp/0'

test('doctor warns of nodes on the CPU', { skip }, () => {
  assert.match(medoid(`doctor ${onCuda}`), /^warning +engine .* to the CPU: 2 Celu, 1 ArgMax\./m)
})

test('a private peer has no TF32, and logs nodes on the CPU and records that go one by one', { skip }, () => {
  const log = medoid(`up --swarm swarm.yaml --data peer --no-page ${onCuda}`, 0, { FORBIDS_TF32: '1' })
  assert.match(log, /warn.* to the CPU: 2 Celu, 1 ArgMax\./)
  assert.match(log, /warn.* takes its records one by one.* the sum of a chunk is off by/)
})

test('the script of a private swarm starts without TF32', { skip }, () => {
  writeFileSync(join(directory, 'script.sh'), 'echo "TF32 $NVIDIA_TF32_OVERRIDE." >&2; exit 1', {
    mode: 0o755,
  })
  const log = medoid(
    'up --swarm swarm.yaml --data script --trainer ./script.sh --no-page --listen /ip4/127.0.0.1/tcp/0',
    1,
  )
  assert.match(log, /TF32 0\./)
})

test('the check before joining names a missing cuDNN, also with auto', { skip }, async () => {
  Object.assign(process.env, variables, { MEDOID_ENGINES: directory })
  const options = { cards: [{ name: 'Test card', engines: ['cuda'] }] } as const
  assert.equal(await requireEngine('auto', options), undefined)
  process.env.WITHOUT_CUDNN = '1'
  assert.match(
    `${await requireEngine('auto', options)}`,
    /cannot use Test card: .*install cuDNN 9.* on the CPU/,
  )
  await assert.rejects(requireEngine('cuda', options), {
    code: 'MODEL_ENGINE_FAILED',
    message: /install cuDNN 9/,
  })
})
