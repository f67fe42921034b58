/** A script's tensors under `local=` stay with the shared ones that they were trained with. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { readTensorFile } from '../../../src/model/files/model-file.ts'
import { onLoopback, setFlags } from '../../harness/medoid-process.ts'
import { withPython } from '../../unit/model/trainer/line-trainer.ts'
import { MedoidProcess, temporaryDirectory } from './daemons.ts'

/** The head counts its rounds, and round 2 is the best. */
const script = `
import medoid
model = {"body": [0.0], "head": [0.0]}
with medoid.join(model, lambda: {"loss": abs(model["head"][0] - 2), "samples": 9}, local=["head"]) as swarm:
    while swarm.receive():
        model["body"][0] += 1
        model["head"][0] += 1
        swarm.send(samples=9)
`

test('the best round has its local tensors, and --from goes on with the last', withPython, async () => {
  const directory = await temporaryDirectory()
  await writeFile(join(directory, 'train.py'), script)
  const medoid = (...words: string[]) => new MedoidProcess(directory, ...words).succeeds()
  const up = async (name: string, ...words: string[]) => {
    const run = ['--swarm', `${name}.yaml`, '--data', name, '--trainer', 'python3 train.py']
    await medoid('up', ...run, ...onLoopback, '--no-page', ...words)
  }
  const headIn = async (folder: string) =>
    (await readTensorFile(join(directory, folder, 'local.safetensors'))).tensors[0]?.values[0]

  await medoid('init', 'a.yaml', '--data', 'a', '--script', ...setFlags(['n=1', 'f=0', 'training.steps=4']))
  await up('a', '--best', 'loss', '--baseline')
  assert.deepEqual([await headIn('a/best-loss'), await headIn('a')], [2, 4])

  await medoid('init', 'b.yaml', '--data', 'b', '--from', 'a')
  await up('b')
  assert.equal(await headIn('b'), 8)
})
