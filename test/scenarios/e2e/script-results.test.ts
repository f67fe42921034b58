/** What a member with a script keeps after its run: its model, its best round, its baseline and its interfaces. */
import assert from 'node:assert/strict'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { readOptions } from '../../../src/daemon/state/stored-options.ts'
import { readTensorFile } from '../../../src/model/files/model-file.ts'
import { onLoopback, setFlags } from '../../harness/medoid-process.ts'
import { MedoidProcess, temporaryDirectory } from './daemons.ts'

const script = `
import medoid, sys
model, seen = {"body": [0.0], "head": [0.0]}, set()
def evaluate():
    seen.add(round(model["body"][0]))
    return {"loss": 1, "seen": len(seen - {0}), "samples": 9}
with medoid.join(model, evaluate, local=["head"]) as swarm:
    while swarm.receive():
        model["body"][0] += 1
        swarm.send(samples=9)
if "overwrites" in sys.argv:
    (medoid.state_directory / "model.safetensors").write_text("mine")
`

test('after a run of four rounds', async (t) => {
  const directory = await temporaryDirectory()
  await writeFile(join(directory, 'train.py'), script)
  const medoid = async (...words: string[]) => {
    const process = new MedoidProcess(directory, ...words)
    await process.succeeds()
    return process.output + process.errors
  }
  const up = (habit: string, ...words: string[]) =>
    medoid('up', '--data', 'a', '--no-page', '--trainer', `python3 train.py ${habit}`, ...words)
  await medoid('init', 'a.yaml', '--data', 'a', '--script', ...setFlags(['n=1', 'f=0', 'training.steps=4']))
  const first = await up(
    '',
    '--swarm',
    'a.yaml',
    ...onLoopback,
    '--best',
    'loss',
    '--baseline',
    '--report',
    'r.json',
  )
  assert.doesNotMatch(first, /OVERWRITTEN|lacks the local/)

  await t.test('the baseline was evaluated as often as the swarm', async () => {
    const { verdict } = JSON.parse(await readFile(join(directory, 'r.json'), 'utf8'))
    assert.deepEqual([verdict.together.metrics.seen, verdict.alone.metrics.seen], [4, 4])
  })

  await t.test('the founder of the next swarm keeps its interfaces', async () => {
    const printed = await medoid('init', 'b.yaml', '--data', 'b', '--from', 'a')
    assert.match(printed, /up .* --listen \/ip4\/127\.0\.0\.1\/tcp\/0 --best loss/)
    assert.deepEqual((await readOptions(join(directory, 'b')))?.network.listen, onLoopback.slice(1))
  })

  await t.test('a best round without its local tensors gets a warning', async () => {
    await rm(join(directory, 'a/best-loss/local.safetensors'))
    assert.match(await up('', '--no-baseline'), /lacks the local tensors of round 1/)
  })

  await t.test(
    'a model that the script has overwritten gets a warning, and the next start restores it',
    async () => {
      assert.match(await up('overwrites'), /DAEMON_MODEL_OVERWRITTEN/)
      assert.doesNotMatch(await up(''), /DAEMON_MODEL_OVERWRITTEN/)
      const { tensors } = await readTensorFile(join(directory, 'a/model.safetensors'))
      assert.equal(tensors[0]?.values[0], 4)
    },
  )
})
