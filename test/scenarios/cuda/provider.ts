/**
 * The checks of `npm run test:cuda`. The provider is real, and NVIDIA's libraries are empty: every result of the card
 * is 0.
 *
 * They show that no node of the tested graphs falls back to the CPU, and that medoid notices a missing cuDNN. No kernel
 * runs, so they show no result, speed or memory use, nor whether NVIDIA's libraries accept each convolution and obey
 * `NVIDIA_TF32_OVERRIDE`. The provider comes from PyPI, whereas `medoid install cuda` takes the same version from
 * NuGet.
 */
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { builtInModels } from '../../../src/model/built-in/built-in-models.ts'
import { ModelWriter } from '../../../src/model/built-in/model-writer.ts'
import { requireEngine } from '../../../src/model/engines/choose-engine.ts'
import { openLogFile } from '../../../src/model/engines/placement.ts'
import { writeGraph } from '../../../src/model/graph/write.ts'
import { testedCli } from '../../harness/medoid-process.ts'

const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url))
const directory = mkdtempSync(join(tmpdir(), 'medoid-cuda-'))
after(() => rmSync(directory, { recursive: true }))

const [cuda = '', cudnn = ''] = `${process.env.LD_LIBRARY_PATH}`.split(':')
const withoutCudnn = { LD_LIBRARY_PATH: cuda }
const namesCudnn = /libcudnn\.so\.9 cannot be found; install cuDNN 9 for CUDA 13/
const skip = spawnSync('/sbin/ldconfig', ['-p']).stdout.includes('libcudnn') && 'this machine has cuDNN'

function run(program: string, words: readonly string[], env: NodeJS.ProcessEnv = {}) {
  const { status, stdout, stderr } = spawnSync(program, words, {
    cwd: directory,
    timeout: 120_000,
    env: { ...process.env, ...env },
  })
  return { status, text: `${stdout}${stderr}` }
}
const medoid = (line: string, env?: NodeJS.ProcessEnv) =>
  run(process.execPath, [testedCli, ...line.split(' ')], env)

test('no node is left to the CPU, and every graph runs to its end', async (t) => {
  const { status, stdout } = spawnSync(process.execPath, [pathOf('place.ts')], {
    stdio: ['ignore', 'pipe', openLogFile()],
  })
  assert.equal(status, 0)
  const placed: { group: string; name: string; failure?: string; cpuOperations?: object }[] = `${stdout}`
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
  const cases = readdirSync(pathOf('../../fixtures/vectors/gradients')).filter((file) =>
    file.endsWith('.onnx'),
  ).length
  const fewest = {
    cases,
    'private cases': cases / 2,
    windows: 200,
    'built-in': 6 * Object.keys(builtInModels).length,
  }
  for (const [group, count] of Object.entries(fewest)) {
    const own = placed.filter((one) => one.group === group)
    await t.test(`${group}: ${own.length} graphs`, () => {
      assert.ok(own.length >= count)
      const wrong = own.filter(
        ({ failure, cpuOperations }) => failure || JSON.stringify(cpuOperations) !== '{}',
      )
      assert.equal(wrong.length, 0, `${wrong.length} graphs, such as ${JSON.stringify(wrong.slice(0, 3))}`)
    })
  }
})

/** Writes a model whose gradient is 0, so that the empty card agrees with the CPU. */
function writeModel(file: string, operations: readonly string[]): void {
  const w = new ModelWriter(1)
  const hidden = w.linear('dense', w.input({ name: 'x', type: 'float32', shape: [4] }), 4, 3)
  const last = operations.reduce((x, operation) => w.node(operation, [x]), hidden)
  const zero = w.node('Cast', [w.integers(0)], { to: { int: 1 } })
  writeFileSync(join(directory, file), writeGraph(w.toGraph(w.node('Mul', [last, zero]), [3])))
}

test('medoid model names the operators that the provider leaves to the CPU, and no others', () => {
  writeModel('celu.onnx', ['Celu', 'Tanh', 'Celu'])
  const celu = medoid('model celu.onnx --engine cuda --no-check')
  assert.equal(celu.status, 0, celu.text)
  assert.match(
    celu.text,
    /^warning +CUDA's provider leaves these nodes of the gradient to the CPU: 2 Celu\. /m,
  )
  writeModel('tanh.onnx', ['Tanh'])
  const tanh = medoid('model tanh.onnx --engine cuda --no-check')
  assert.equal(tanh.status, 0, tanh.text)
  assert.doesNotMatch(tanh.text, /^warning/m)
})

test('install and doctor name a missing cuDNN', { skip }, () => {
  assert.doesNotMatch(medoid('install cuda').text, /warning/)
  assert.match(medoid('install cuda', withoutCudnn).text, namesCudnn)
  const { status, text } = medoid('doctor --backend cuda --listen /ip4/127.0.0.1/tcp/0', withoutCudnn)
  assert.equal(status, 1)
  assert.match(text, namesCudnn)
})

test('up names a missing cuDNN before it waits for members', { skip }, () => {
  assert.equal(medoid('init plain.yaml --data plain').status, 0)
  const line = 'up --swarm plain.yaml --data plain --backend cuda --listen /ip4/127.0.0.1/tcp/0 --no-page'
  const { status, text } = medoid(line, withoutCudnn)
  assert.notEqual(status, 0)
  assert.match(text, namesCudnn)
})

test('with auto, the check before joining says why the CPU trains', { skip }, async (t) => {
  process.env.LD_LIBRARY_PATH = cuda
  t.after(() => Object.assign(process.env, { LD_LIBRARY_PATH: `${cuda}:${cudnn}` }))
  const warning = await requireEngine('auto', { cards: [{ name: 'Test card', engines: ['cuda', 'webgpu'] }] })
  assert.match(`${warning}`, namesCudnn)
  assert.match(`${warning}`, /^onnxruntime on cuda cannot use Test card: .* trains on the CPU/)
})

test("the Dockerfile's check needs cuDNN and CUDA, but no driver", { skip }, () => {
  const [, check] =
    /&& node \S+ (install cuda [^\\]+\\\n.+)/.exec(
      readFileSync(pathOf('../../../deploy/Dockerfile'), 'utf8'),
    ) ?? []
  const command = `"$0" "$1" ${check?.replaceAll('/tmp/', '')}`
  const statusWith = (...folders: string[]) =>
    run('sh', ['-c', command, process.execPath, testedCli], {
      LD_LIBRARY_PATH: folders.join(':'),
    }).status
  const toolkit = join(dirname(cuda), 'without-driver')
  assert.equal(run('sh', ['-c', 'cp -r "$0" "$1" && rm "$1/libcuda.so.1"', cuda, toolkit]).status, 0)
  assert.deepEqual([statusWith(toolkit, cudnn), statusWith(toolkit), statusWith(cudnn)], [0, 1, 1])
})

test('TF32 is off when CUDA loads for a private learner, also in a thread of another program', () => {
  writeModel('tanh.onnx', ['Tanh'])
  const rows = Array.from({ length: 60 }, (_, i) => `${i % 2},${i % 5},${i % 7},${i % 11},${'abc'[i % 3]}`)
  writeFileSync(join(directory, 'rows.csv'), ['p,q,r,s,y', ...rows].join('\n'))
  const options = {
    ...{ model: 'tanh.onnx', backend: 'cuda', seed: 1, batch: 4, schedule: { kind: 'constant', rate: 0.1 } },
    data: { source: 'rows.csv', samples: { kind: 'table', target: 'y' } },
  }
  const privacy = { sampling: 0.1, clip: 1, noise: 1, countNoise: 1, heldOutKey: 'test' }
  const notesOf = (given: object) => {
    const program = `import(${JSON.stringify(pathOf('../../../src/index.ts'))}).then(async ({ startLearner }) => {
      const learner = await startLearner(${JSON.stringify(given)})
      await learner.gradient({ step: 1 })
      await learner.close()
    })`
    const notes = join(mkdtempSync(join(directory, 'notes-')), 'notes')
    const inThread = `new worker_threads.Worker(${JSON.stringify(program)}, { eval: true, execArgv: [] })`
    const { status, text } = run(process.execPath, ['-e', inThread], {
      TF32_NOTES: notes,
      NVIDIA_TF32_OVERRIDE: '1',
    })
    assert.equal(status, 0, text)
    return readFileSync(notes, 'utf8')
  }
  // One line is from the trial process, and one from the learner's own.
  assert.equal(notesOf({ ...options, privacy }), '0\n0\n')
  assert.equal(notesOf(options), '1\n1\n')
})
