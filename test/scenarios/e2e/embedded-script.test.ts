/** `runDaemon` with the command of a training script. */
import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { loadWeights } from '../../../src/client/load-weights.ts'
import { runDaemon } from '../../../src/index.ts'
import { newSwarm } from '../../../src/settings/init/new-swarm.ts'
import { temporaryDirectory } from './daemons.ts'

const script = `import * as medoid from '${new URL('../../../src/client.ts', import.meta.url)}'
const model = { kernel: new Float32Array(2), bias: new Float32Array(1) }
const swarm = await medoid.join(model)
while (await swarm.receive()) {
  model.kernel[0] += Number(process.argv[2])
  model.bias[0] -= 1
  await swarm.send({ samples: 100 })
}
if (process.argv[2] === '2') throw new Error('the export has failed')`

test('embedded peers train by a script, save named tensors, and report a failure after the loop', async (t) => {
  const directory = await temporaryDirectory()
  const path = join(directory, 'train.mjs')
  await writeFile(path, script)
  const command = `'${process.execPath}' '${path}'`
  const common = { listen: ['/ip4/127.0.0.1/tcp/0'], signal: t.signal }
  const swarm = newSwarm([
    'n=2',
    'f=0',
    'training.steps=2',
    'agreement.protocol=learn',
    'agreement.rule=average',
  ])

  const invitation = Promise.withResolvers<string>()
  const [founder, joiner] = await Promise.all([
    runDaemon({
      ...common,
      data: join(directory, 'founder'),
      trainer: `${command} 1`,
      origin: { kind: 'found', swarm },
      onRunning: (status) => invitation.resolve(status().addresses[0] ?? ''),
    }),
    invitation.promise.then((address) =>
      runDaemon({
        ...common,
        data: join(directory, 'joiner'),
        trainer: `${command} 2`,
        origin: { kind: 'join', address },
      }),
    ),
  ])

  const model = { kernel: new Float32Array(2), bias: new Float32Array(1) }
  await loadWeights(model, founder.modelPath ?? '')
  // Each of the two rounds adds the mean of the arguments 1 and 2.
  assert.deepEqual(model, { kernel: Float32Array.of(3, 0), bias: Float32Array.of(-2) })
  assert.equal(founder.failure, undefined)
  assert.match(joiner.failure?.message ?? '', /the export has failed/)
})

test('options that contradict a script are refused', async () => {
  const common = { data: await temporaryDirectory(), origin: { kind: 'resume' } } as const
  await assert.rejects(runDaemon({ ...common, trainer: 'true', backend: 'cpu' }), /trainer and backend/)
  await assert.rejects(runDaemon({ ...common, trainer: ' ' }), /must be a shell command/)
  await assert.rejects(runDaemon({ ...common, trainerTimeoutMs: 5 }), /only with trainer/)
})
