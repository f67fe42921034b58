import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { readTensorFile } from '../../../../src/model/files/model-file.ts'
import { folderOf, halvingTrainer, restoreDirectory } from '../../../releases/releases.ts'
import { assertNoFaults, MedoidProcess, readReport, temporaryDirectory } from '../daemons.ts'

const pathOf = (name: string) => fileURLToPath(new URL(name, import.meta.url))
const local = ['--listen', '/ip4/127.0.0.1/tcp/0', '--no-page']

test('a run that 0.1.0 stopped after round 4 goes on, with its swarm file and a trainer of version 1', async () => {
  const directory = await temporaryDirectory()
  const data = ['founder', 'peer-1', 'peer-2', 'peer-3'].map((name) => join(directory, '.medoid', name))
  for (const [i, path] of data.entries()) await restoreDirectory('f7370257', `stopped/${i + 1}`, path)
  const trainer = `"${process.execPath}" "${halvingTrainer}"`
  const up = (path = '', ...words: string[]) =>
    new MedoidProcess(
      directory,
      'up',
      ...words,
      ...local,
      '--trainer',
      trainer,
      '--report',
      `${path}/report.json`,
    )
  // Without --data, the founder must recognise its directory.
  const founder = up(data[0], '--swarm', folderOf('f7370257', 'stored/swarm.yaml'))
  const joining = await founder.invitation()
  assert.equal(joining[3], '64d787da661f7456924dfa1dd011bcb00966aab256c8904ea01d62fc9375ec42')
  const others = data.slice(1).map((path) => up(path, ...joining, '--data', path))
  for (const peer of [founder, ...others]) await peer.succeeds()

  for (const path of data) {
    const report = await readReport(path)
    assertNoFaults(report)
    assert.ok(report.step >= 16 && report.stepMs.length <= 12, `${report.stepMs.length} rounds were taken`)
    const { tensors } = await readTensorFile(join(path, 'model.safetensors'))
    const values = tensors.map(({ name, values }) => [name, Array.from(values, (x) => x.toFixed(2))])
    assert.deepEqual(Object.fromEntries(values), { 'norm.running_var': ['0.25'], weight: ['3.00', '-1.00'] })
  }
})

test('a run that 0.1.0 finished gives the same error on the same table, and is not trained again', async () => {
  const directory = await temporaryDirectory()
  const data = join(directory, 'finished')
  await restoreDirectory('f7370257', 'finished', data)
  const table = pathOf('../../../../examples/own-data/wages.csv')
  const evaluate = new MedoidProcess(directory, 'evaluate', data, table, '--json')
  await evaluate.succeeds()
  // Both figures are those that f7370257 printed.
  assert.equal(JSON.parse(evaluate.output).meanAbsoluteError.toFixed(4), '3.5790')
  const up = new MedoidProcess(directory, 'up', '--data', data, '--dataset', table, ...local)
  await up.succeeds()
  assert.match(up.output, /^done .* mean absolute error 3\.512 on 53 test samples/m)
})
