import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import * as medoid from '../../../../src/index.ts'
import { checkStateFormat, stateFormat } from '../../../../src/state/format.ts'
import { idxFile, writeDigits } from '../../../releases/8ddb182/digits.ts'
import { restoreDirectory } from '../../../releases/releases.ts'
import { MedoidProcess, temporaryDirectory } from '../daemons.ts'

const listen = '/ip4/127.0.0.1/tcp/0'

test('a run goes on from the key and the model of the preview, and no daemon loads src/compat', async (t) => {
  const { NODE_OPTIONS = '' } = process.env
  process.env.NODE_OPTIONS = `${NODE_OPTIONS} --import ${new URL('../../../releases/refuse-compat.ts', import.meta.url)}`
  t.after(() => Object.assign(process.env, { NODE_OPTIONS }))
  const library = spawnSync(process.execPath, [join(import.meta.dirname, '../../../../src/index.ts')])
  assert.match(`${library.stderr}`, /compat\/\S+ was loaded/)

  const directory = await temporaryDirectory()
  const old = join('.medoid', 'founder')
  await restoreDirectory('8ddb182', 'finished', join(directory, old))
  const shown = new MedoidProcess(directory, 'open')
  const [peer, accuracy] = [await shown.says(/peer +(\S+)\n/), await shown.says(/accuracy (\S+)\n/)]
  // One step at a tiny rate leaves the model as it was.
  const still = ['--set', 'training.steps=1', '--set', 'training.learningRate.rate=0.000000001']
  await new MedoidProcess(directory, 'init', 'next.yaml', '--from', old, ...still).succeeds()
  const up = new MedoidProcess(
    directory,
    'up',
    '--swarm',
    'next.yaml',
    '--listen',
    listen,
    '--backend',
    'cpu',
    '--json',
  )
  await up.succeeds()
  const report: medoid.DaemonReport = JSON.parse(up.output.trim().split('\n').at(-1) ?? '')
  assert.equal(report.peer, peer)
  assert.equal(report.evaluation?.accuracy, Number(accuracy))
  assert.equal(await checkStateFormat(join(directory, '.medoid', 'founder-2')), stateFormat)
})

test('a program of the preview trains on the directory of its swarm file, and reads the model', async () => {
  const directory = await temporaryDirectory()
  const train = async (name: string, labels?: Buffer) => {
    const digits = await writeDigits(join(directory, `${name}-digits`), labels && { labels })
    const settings = medoid.parseSwarmFile(`task: { data: ${digits} }\ntraining: { steps: 2, batch: 4 }`)
    const origin: medoid.Origin = { kind: 'found', settings: { ...settings, n: 1, f: 0 } }
    return medoid.runDaemon({ data: join(directory, name), origin, listen: [listen], backend: 'cpu' })
  }
  const { swarm, evaluation, modelPath = '' } = await train('good')
  assert.deepEqual([swarm.n, evaluation?.samples], [1, 40])
  assert.equal((await medoid.readModel(modelPath, medoid.modelOf('mlp'))).parameters.length, 79_510)
  await assert.rejects(train('short', idxFile([39])), { code: 'DATA_COUNT_MISMATCH' })
})
