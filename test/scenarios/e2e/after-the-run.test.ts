/** The own model that `medoid up` makes after the swarm's last round. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { evaluate } from '../../../src/cli/models/evaluate.ts'
import type { Outcome } from '../../../src/daemon/baseline/outcome.ts'
import { measureBaseline } from '../../../src/daemon/baseline/train-alone.ts'
import { readTensorFile } from '../../../src/model/files/model-file.ts'
import type { DaemonReport } from '../../../src/results/status/status.ts'
import { startSwarm, temporaryDirectory } from './daemons.ts'

const { signal } = new AbortController()

const readOutcome = async (data: string): Promise<DaemonReport & Outcome> =>
  JSON.parse(await readFile(join(data, 'report.json'), 'utf8'))

/** Writes a table in which the patients are ill if x has the sign of `sign`. */
function writeTable(file: string, length: number, sign: number): Promise<void> {
  const xs = Array.from({ length }, (_, i) => (i % 2 === 0 ? 1 : -1) * (1 + i / length))
  return writeFile(file, ['x,y', ...xs.map((x) => `${x},${x * sign > 0 ? 'ill' : 'well'}`)].join('\n'))
}

test('a tiny site that the swarm gets wrong keeps a right model, whatever its test rows say', async () => {
  const root = await temporaryDirectory()
  const [large, tiny] = [join(root, 'large'), join(root, 'tiny')]
  for (const [site, rows, sign] of [
    [large, 60, 1],
    [tiny, 8, -1],
  ] as const) {
    await mkdir(site)
    await writeTable(join(site, 'train.csv'), rows, sign)
    await writeTable(join(site, 'test.csv'), 20, sign)
  }
  const settings = ['agreement.protocol=local-steps', 'f=0', 'training.steps=6', 'model=table:hidden=8']
  const { peers, data } = await startSwarm(
    2,
    [...settings, 'task.data=own', 'data.kind=table', 'data.target=y', 'training.weightPrior=0'],
    [[large, '--no-own'], [tiny]].map((flags) => ['--backend', 'cpu', '--dataset', ...flags]),
  )
  for (const peer of peers) await peer.succeeds()
  const [without = '', state = ''] = data
  const { peer, verdict, ownModel } = await readOutcome(state)
  assert.deepEqual([verdict?.together.accuracy, verdict?.alone?.accuracy, verdict?.own?.accuracy], [0, 1, 1])
  assert.match(
    peers[1]?.output ?? '',
    /^The personalised model of this member is .* held-out training samples: .*own\.safetensors$/m,
  )
  assert.equal((await readOutcome(without)).verdict?.own, null)
  assert.ok(!existsSync(join(without, 'own.safetensors')))

  const lossOf = async (model: string, own = false) => {
    const lines: string[] = []
    await evaluate(
      { model, own, data: tiny, set: [], batch: 64, json: true },
      (line) => lines.push(line),
      signal,
    )
    return Number(JSON.parse(lines.join('')).loss).toFixed(4)
  }
  const [together, own] = [verdict?.together, verdict?.own].map((score) => score?.loss?.toFixed(4))
  assert.deepEqual(
    [await lossOf(state), await lossOf(join(state, 'model.safetensors'))],
    [together, together],
  )
  assert.deepEqual([await lossOf(state, true), await lossOf(ownModel?.path ?? '')], [own, own])
  await assert.rejects(lossOf(without, true), /COMMAND_BAD_OPTION.*own\.onnx/)

  const names = ['own.safetensors', 'model.safetensors', 'model.onnx', 'calibration.json']
  const readFiles = () => Promise.all(names.map((name) => readFile(join(state, name))))
  const before = await readFiles()
  await writeTable(join(tiny, 'test.csv'), 20, 1)
  const again = await measureBaseline(
    { peer, data: state, dataset: tiny },
    { backend: 'cpu', own: true, signal },
  )
  assert.equal(again.own?.accuracy, 0)
  assert.deepEqual(await readFiles(), before)
})

test('a script keeps the model that its held-out records choose, and others get the verdict when they ask', async () => {
  const script = [process.execPath, fileURLToPath(new URL('member-script.ts', import.meta.url))]
  const trainer = (data: string, heldOut = '') => [
    ...['--dataset', data, '--trainer', `${script.map((path) => JSON.stringify(path)).join(' ')} ${heldOut}`],
  ]
  // The swarm moves from 0 to 30 in 4 rounds, as one script with the data 32 would.
  const { peers, data } = await startSwarm(
    4,
    [
      'f=0',
      'agreement.rule=average',
      'agreement.modelRule=average',
      'training.steps=4',
      'training.momentum=0',
    ],
    [trainer('16', '12'), trainer('48', '39'), trainer('44', '30'), [...trainer('20'), '--baseline']],
  )
  for (const peer of peers) await peer.succeeds()
  const outcomes = await Promise.all(data.map(readOutcome))
  // The second site fine-tunes to 43.5, and three quarters of the way there are nearest to its 39.
  assert.deepEqual(
    outcomes.map(({ verdict }) =>
      [verdict?.together, verdict?.alone, verdict?.own].map((score) => score?.metrics?.x),
    ),
    [
      [30, 15, 15],
      [30, 45, 40.125],
      [30, 41.25, 30],
      [30, 18.75, undefined],
    ],
  )
  assert.deepEqual(
    outcomes.map(({ ownModel }) => ownModel && `${ownModel.from} ${ownModel.rounds} ${ownModel.heldOut}`),
    ['first 4 3', 'swarm 2 3', 'swarm 0 3', undefined],
  )
  const saved = async (name: string) =>
    (await readTensorFile(join(data[0] ?? '', name))).tensors[0]?.values[0]
  assert.deepEqual([await saved('own.safetensors'), await saved('model.safetensors')], [15, 30])
})
