/** A start that trains nothing changes no stored model, whichever release saved it. */
import assert from 'node:assert/strict'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { runDaemon } from '../../../../src/daemon/daemon.ts'
import type { DaemonOptions } from '../../../../src/daemon/start/options.ts'
import { quadraticLearner } from '../../../../src/model/quadratic-learner.ts'
import { parseSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { sha256, toHex } from '../../../../src/util/digest.ts'
import { folderOf, restoreDirectory, storedSince, versionOf } from '../../../releases/releases.ts'
import { temporaryDirectory } from '../daemons.ts'

const table = folderOf('c2db4067', 'stored/table.csv')
const wages = join(import.meta.dirname, '../../../../examples/own-data/wages.csv')

const modelsIn = (data: string) =>
  readdirSync(data)
    .filter((name) => /\.(?:onnx|safetensors)$|^(?:calibration|data-facts)\.json$/.test(name))
    .map((name) => `${name} ${toHex(sha256(readFileSync(join(data, name))))}`)

const start = (data: string, options: Partial<DaemonOptions>) =>
  runDaemon({
    ...{ data, origin: { kind: 'resume' }, listen: ['/ip4/127.0.0.1/tcp/0'] },
    ...{ backend: 'cpu', rules: { threads: 1 }, ...options },
  })

async function restored(release: string, name: string): Promise<string> {
  const data = join(await temporaryDirectory(), 'state')
  await restoreDirectory(release, name, data)
  return data
}

for (const release of storedSince('f7370257'))
  test(`a finished run of ${versionOf(release)} keeps its bytes: with other flags, another swarm file, or no checkpoint`, async () => {
    const dataset = release === 'f7370257' ? wages : table
    const data = await restored(release, 'finished')
    const before = modelsIn(data)
    const report = await start(data, { dataset, calibration: false })
    assert.equal(report.modelPath, join(data, 'model.safetensors'))
    assert.deepEqual(modelsIn(data), before)

    const swarm = parseSwarmFile(
      '{n: 1, f: 0, model: table, task: {data: own}, data: {kind: table, target: outcome}}',
    )
    const other = start(data, { dataset: table, origin: { kind: 'found', swarm } })
    await assert.rejects(other, { code: 'DAEMON_ANOTHER_SWARM' })
    assert.deepEqual(modelsIn(data), before)

    await rm(join(data, 'checkpoint.safetensors'))
    assert.equal((await start(data, { dataset })).step, report.step)
    assert.deepEqual(
      modelsIn(data),
      before.filter((file) => !file.startsWith('checkpoint')),
    )
  })

test('a model without a calibration gets none, and is measured without one', async () => {
  const data = await restored('c2db4067', 'finished')
  const plain = await start(data, { dataset: table, calibration: false })
  assert.notEqual((await start(data, { dataset: table })).evaluation?.loss, plain.evaluation?.loss)
  await rm(join(data, 'calibration.json'))
  assert.equal((await start(data, { dataset: table })).evaluation?.loss, plain.evaluation?.loss)
  assert.ok(!existsSync(join(data, 'calibration.json')))
})

test('a stopped run that ends again before its next step keeps its bytes', async () => {
  const data = await restored('c2db4067', 'stopped/1')
  const before = modelsIn(data)
  const stop = new AbortController()
  const onEvaluation = () => stop.abort(new Error('stopped'))
  await assert.rejects(
    start(data, { dataset: table, calibration: false, onEvaluation, signal: stop.signal }),
    /stopped/,
  )
  assert.deepEqual(modelsIn(data), before)
})

test("a caller's learner gets the finished model although the checkpoint is damaged; a new run replaces the model", async () => {
  const data = await temporaryDirectory()
  const origin = {
    kind: 'found',
    swarm: parseSwarmFile('{n: 1, f: 0, model: 2, training: {steps: 3}}'),
  } as const
  const learnerAt = (x: number) =>
    quadraticLearner({ center: Float32Array.of(x, x), schedule: { kind: 'constant', rate: 0.5 } })
  const [first, second] = [learnerAt(1), learnerAt(5)]
  await start(data, { origin, learner: first })
  await writeFile(join(data, 'checkpoint.safetensors'), 'damaged')
  const before = modelsIn(data)
  await start(data, { origin, learner: second })
  assert.deepEqual(await second.parameters(), await first.parameters())
  const unprefixed = modelsIn(data).map((line) => line.replace(/^medoid-damaged-\d+-/, ''))
  assert.deepEqual(unprefixed, before)

  await rm(join(data, 'swarm.json'))
  await start(data, { origin, learner: learnerAt(5) })
  assert.notEqual(modelsIn(data).at(-1), before.at(-1))
})
