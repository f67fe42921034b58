import assert from 'node:assert/strict'
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import type { RehearsalReport } from '../../../src/lab/rehearsal/report.ts'
import { readTensorFile } from '../../../src/model/files/model-file.ts'
import { writeGraph } from '../../../src/model/graph/write.ts'
import { openModel } from '../../../src/model/training/open-model.ts'
import { MedoidProcess, temporaryDirectory } from './daemons.ts'

const script = fileURLToPath(new URL('member-script.ts', import.meta.url))
const trainer = ['--trainer', [process.execPath, script].map((path) => JSON.stringify(path)).join(' ')]

/** Runs `medoid init` with `settings`, and starts a rehearsal with a report. */
async function start(directory: string, settings: string[], datasets: string[], ...flags: string[]) {
  await mkdir(join(directory, 'swarm'), { recursive: true })
  await new MedoidProcess(
    directory,
    'init',
    'swarm/s.yaml',
    ...settings.flatMap((text) => ['--set', text]),
  ).succeeds()
  const data = datasets.flatMap((path) => ['--dataset', path])
  return new MedoidProcess(
    directory,
    'rehearse',
    '--swarm',
    'swarm/s.yaml',
    '--report',
    'r.json',
    ...data,
    ...flags,
  )
}

const readReport = async (directory: string): Promise<RehearsalReport> =>
  JSON.parse(await readFile(join(directory, 'r.json'), 'utf8'))

test('each script gets its number and its data, and the rehearsal ends with its metrics and a model', async (t) => {
  // Unlike numbers, the names of MIG instances are not compared with this machine's GPUs.
  t.mock.property(process, 'env', { ...process.env, CUDA_VISIBLE_DEVICES: 'MIG-1,MIG-2,MIG-3' })
  const directory = await temporaryDirectory()
  const flags = [...trainer, '--attack', 'sign-flip:scale=10', '--no-page', '--baseline']
  const rehearsal = await start(directory, ['training.steps=8'], ['10', '11', '12', '11'], ...flags)
  await rehearsal.succeeds()

  const { peers } = await readReport(directory)
  assert.deepEqual(
    peers.map(({ honest, loss, metrics }) => [honest, loss, metrics.member, metrics.data]),
    [
      [true, null, 1, 10],
      [true, null, 2, 11],
      [true, null, 3, 12],
      [false, null, undefined, undefined],
    ],
  )
  assert.deepEqual(
    peers,
    peers.toSorted((a, b) => (a.peer < b.peer ? -1 : 1)),
  )
  for (const { modelPath, metrics, verdict } of peers.slice(0, 3)) {
    const x = (await readTensorFile(join(directory, modelPath ?? ''))).tensors[0]?.values[0] ?? 0
    assert.equal(x, metrics.x)
    assert.ok(x > 9 && x < 12, `${x}`)
    assert.ok(Number(metrics.threads) >= 1)
    assert.deepEqual([metrics.gpu, verdict?.alone?.metrics?.gpu], [metrics.member, metrics.member])
  }
  assert.deepEqual(
    peers.map(({ verdict }) => verdict?.alone?.metrics?.x),
    [...[10, 11, 12].map((data) => data * (1 - 2 ** -8)), undefined],
  )
  assert.match(rehearsal.output, /^For a personalised model, pass validate to medoid\.join\.$/m)
  const kept = await readdir(join(directory, '.medoid/rehearsal/run-1/peer-2'))
  assert.deepEqual(kept.sort(), ['format.json', 'model.safetensors', 'notes.txt', 'record.json'])
  assert.deepEqual((await readdir(join(directory, '.medoid/founder'))).sort(), [
    '.gitignore',
    '.in-use',
    'medoid-key.txt',
  ])
})

test('a script that fails for ever ends the rehearsal, and its error is shown', async () => {
  const directory = await temporaryDirectory()
  const rehearsal = await start(directory, ['n=2', 'f=0'], ['1', 'broken'], ...trainer)
  assert.equal(await rehearsal.ended(), 1)
  assert.match(rehearsal.output, /^dashboard: http:\/\/127\.0\.0\.1:/m)
  assert.match(rehearsal.output, /^member 2 \| RangeError: no such column$/m)
  assert.match(
    rehearsal.errors,
    /^COMMAND_PEER_FAILED: .* member 2 failed\. Its script failed 3 times in a row/,
  )
})

/** Writes a site with 40 training and 20 test rows. Every third patient is ill, and has a positive x. */
async function writeSite(path: string): Promise<void> {
  const row = (i: number) => (i % 3 === 0 ? `${1 + i / 100},ill` : `${-1 - i / 100},well`)
  const table = (first: number, length: number) =>
    ['x,y', ...Array.from({ length }, (_, i) => row(first + i))].join('\n')
  await mkdir(path)
  await writeFile(join(path, 'train.csv'), table(0, 40))
  await writeFile(join(path, 'test.csv'), table(42, 20))
}

test('a model file beside the swarm file is trained, and a swarm of one does exactly as well as its member alone', async () => {
  const directory = await temporaryDirectory()
  const task = { inputs: [{ name: 'numbers', type: 'float32', shape: [1] }], outputs: 2 } as const
  await mkdir(join(directory, 'swarm'))
  await writeFile(
    join(directory, 'swarm/m.onnx'),
    writeGraph(await openModel('table:hidden=8', { seed: 1, task })),
  )
  const settings = [
    'n=1',
    'f=0',
    'model=m.onnx',
    'task.data=own',
    'data.kind=table',
    'data.target=y',
    'training.batch=16',
    'training.steps=6',
  ]
  await writeSite(join(directory, 'a'))
  const rehearsal = await start(directory, settings, ['a'], '--no-page', '--out', 'models')
  await rehearsal.succeeds()

  const [{ verdict, loss, modelPath, ownModel } = assert.fail()] = (await readReport(directory)).peers
  assert.equal(modelPath, 'models/peer-1/model.safetensors')
  assert.equal(ownModel?.path, 'models/peer-1/own.safetensors')
  assert.equal((await readTensorFile(join(directory, ownModel.path))).metadata.privacy, undefined)
  assert.deepEqual([verdict?.samples, verdict?.together.accuracy, verdict?.together.loss], [20, 1, loss])
  assert.deepEqual(verdict?.alone, verdict?.together)
  assert.deepEqual([verdict?.mostFrequent?.class, verdict?.mostFrequent?.accuracy], ['well', 13 / 20])
  assert.match(
    rehearsal.output,
    /^The swarm may not have helped member 1: training alone has the same accuracy,/m,
  )
})

test('a founder that a signal ends while it starts is reported, and nobody waits for it', async () => {
  const directory = await temporaryDirectory()
  // The parent of the script's shell is the founder's daemon.
  const rehearsal = await start(directory, [], [], '--trainer', 'kill -KILL $PPID', '--no-page')
  assert.equal(await rehearsal.ended(), 1)
  assert.match(
    rehearsal.errors,
    /^COMMAND_PEER_FAILED: .* member 1 failed\. Its process ended with SIGKILL\./,
  )
})
