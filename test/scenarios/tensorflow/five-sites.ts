/**
 * Five daemons join by multiaddr and train examples/tensorflow on non-IID data. One attacks, and one is killed midway.
 * `npm run test:gpu` runs this on a GPU, and `npm run test:tensorflow -- test/scenarios/tensorflow/five-sites.ts` on the CPU.
 */
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { decodeSafetensors } from '../../../src/model/files/safetensors.ts'
import { startScript } from '../../unit/client/scripts.ts'
import { readReport, startSwarm, waitForStatus } from '../e2e/daemons.ts'
import { makeProject, nodeCommand } from './project.ts'

const rounds = 12
const [restarted, attacker] = [2, 4]
const protocols = {
  'the default protocol': [],
  'LEARN with MDA': ['agreement.protocol=learn', 'agreement.rule=mda'],
}

// Otherwise the first script takes almost all memory of the GPU.
process.env.TF_FORCE_GPU_ALLOW_GROWTH = 'true'
const project = await makeProject()
const trainer = nodeCommand(join(project, 'train.mjs'))

test('the example trains on the expected device', async (t) => {
  const { script, train } = await startScript(t, trainer, { run: { phase: 'doctor', state: project } })
  const { report } = await train(await script.readFirstModel())
  assert.equal(report.device, process.env.EXPECTED_DEVICE ?? 'cpu')
})

for (const [name, settings] of Object.entries(protocols))
  test(`five sites learn under ${name}, and save the swarm's model for plain TensorFlow.js`, async (t) => {
    const flags = Array.from({ length: 5 }, () => ['--trainer', trainer])
    flags[attacker]?.push('--attack', 'sign-flip:scale=10')
    const swarm = await startSwarm(5, [`training.steps=${rounds}`, ...settings], flags)
    const peers = [...swarm.peers]
    const { step: killedAt } = await waitForStatus(swarm.data[restarted] as string, ({ step }) => step >= 3)
    peers[restarted]?.kill('SIGKILL')
    await peers[restarted]?.ended()
    peers[restarted] = swarm.restart(restarted)
    assert.ok(killedAt < rounds)

    for (const [i, data] of swarm.data.entries()) {
      if (i === attacker) continue
      await peers[i]?.succeeds()
      const { step, evaluation } = await readReport(data)
      const { stdout } = await promisify(execFile)(process.execPath, ['plain.mjs', data], { cwd: project })
      const { tensors } = await readFile(join(data, 'model.safetensors')).then(decodeSafetensors)
      assert.deepEqual(
        Float32Array.from(JSON.parse(stdout)),
        Float32Array.from(tensors.flatMap(({ values }) => [...values])),
      )
      t.diagnostic(`member ${i + 1}: accuracy ${evaluation?.accuracy?.toFixed(3)} after ${step} rounds`)
      assert.equal(step, rounds)
      assert.ok((evaluation?.accuracy ?? 0) > 0.8, `${evaluation?.accuracy}`)
    }
  })
