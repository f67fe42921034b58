/** What real daemons do with the buffers, frozen weights and metrics of a training script. */
import assert from 'node:assert/strict'
import { rename, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { readTensorFile } from '../../../src/model/files/model-file.ts'
import { restoreDirectory } from '../../releases/releases.ts'
import { normalisedTrainer } from '../../unit/model/trainer/line-trainer.ts'
import type { Behaviour } from '../../unit/model/trainer/normalised.ts'
import { assertNoFaults, MedoidProcess, readReport, startSwarm, temporaryDirectory } from './daemons.ts'

/** For swarms without waitForSlow, in which a missed round would change the exact values. */
const longDeadline = 'synchrony.deadlineMs=60000'
const trainer = (behaviour?: Behaviour) => ['--trainer', normalisedTrainer(behaviour)]

async function savedModel(data = '') {
  const { tensors, metadata } = await readTensorFile(join(data, 'model.safetensors'))
  return { step: metadata.step, ...Object.fromEntries(tensors.map(({ name, values }) => [name, values[0]])) }
}

for (const [protocol, more] of [
  ['local-steps', ['--stream']],
  ['learn', []],
] as const)
  test(`under ${protocol} and momentum, a forged variance reaches nobody, and each script has its own number`, async () => {
    const settings = [
      ...(protocol === 'learn' ? [longDeadline] : []),
      `agreement.protocol=${protocol}`,
      'agreement.rule=arc>caf',
      'training.steps=3',
    ]
    const flags = [trainer(), [...trainer(), ...more], trainer(), trainer({ variance: -0.2 })]
    const { peers, data } = await startSwarm(4, [...settings, 'training.momentum=0.9'], flags)
    for (const peer of peers) await peer.succeeds()
    for (const [i, peer] of peers.entries()) {
      assertNoFaults(await readReport(data[i] ?? ''))
      // The forger's own script may see its own variance.
      if (i === 3) continue
      const variances = Array.from(peer.errors.matchAll(/with variance (\S+)/g), ([, x]) =>
        Number(x).toPrecision(3),
      )
      assert.deepEqual(variances.map(Number), [1, 0.01, 1e-4, 1e-6])
    }
    const numbers = peers.map(({ errors }) => /"member":(\d).* as \1 /.exec(errors)?.[1])
    assert.deepEqual([numbers[0], numbers.toSorted()], ['1', ['1', '2', '3', '4']])
  })

test("a swarm of one takes exactly its script's steps, reports its metrics, and another model gets another directory", async () => {
  const directory = await temporaryDirectory()
  const set = ['n=1', 'f=0', 'training.steps=3'].flatMap((text) => ['--set', text])
  await new MedoidProcess(directory, 'init', 'swarm.yaml', ...set).succeeds()
  const run = async (behaviour: Behaviour) => {
    const words = [
      '--swarm',
      'swarm.yaml',
      '--listen',
      '/ip4/127.0.0.1/tcp/0',
      '--no-page',
      '--dataset',
      'scans',
    ]
    const up = new MedoidProcess(directory, 'up', ...words, ...trainer(behaviour))
    await up.succeeds()
    return up
  }
  const first = await run({ trained: { metrics: { dice: 0.8 } } })
  assert.match(first.output, /^done .*, dice 0\.8000 in training$/m)
  assert.doesNotMatch(first.errors, / warn /)
  assert.match(first.errors, /"MEDOID_STATE":"\/.*founder","MEDOID_DATASET":"\/.*\/scans"/)
  const thrice = (start: number, next: (x: number) => number) =>
    [1, 2, 3].reduce((x) => Math.fround(next(x)), start)
  assert.deepEqual(await savedModel(join(directory, '.medoid/founder')), {
    step: '3',
    a: thrice(0, (x) => x + 0.1),
    b: thrice(0, (x) => x - 0.1 / 30),
    'norm.running_var': thrice(1, (x) => x / 100),
  })

  const second = await run({ first: 7, change: 0 })
  assert.match(
    second.output,
    /^model .*founder-2.*\nrecord .*\nwarning DAEMON_MISSED_STEPS.* did not train.*\nwarning MODEL_TRAINER_UNCHANGED.* 3 of 3 rounds/m,
  )
  assert.doesNotMatch(second.errors, /MEDOID_STATE":"[^"]*founder"/)
  // Beside a run of f7370257 and the first one, the second is found again.
  await rename(join(directory, '.medoid/founder-2'), join(directory, '.medoid/founder-3'))
  await restoreDirectory('f7370257', 'stopped/1', join(directory, '.medoid/founder-2'))
  assert.match((await run({ first: 7, change: 0 })).output, /^model .*founder-3/m)
})

test('a swarm file that counts the tensors of the whole state_dict gets them', async () => {
  const directory = await temporaryDirectory()
  await writeFile(join(directory, 's.yaml'), '{n: 1, f: 0, model: 3, training: {steps: 1}}')
  const tied = normalisedTrainer({ hello: { tensors: [{ name: 'a', shape: [2] }] } })
  const command = `if [ -n "$MEDOID_TENSORS" ]; then ${normalisedTrainer()}; else ${tied}; fi`
  const local = ['--listen', '/ip4/127.0.0.1/tcp/0', '--no-page']
  await new MedoidProcess(directory, 'up', '--swarm', 's.yaml', ...local, '--trainer', command).succeeds()
})

test('a member with other frozen weights is refused before training, and its script is told why', async () => {
  const frozen = (digit: string) => trainer({ hello: { frozen: digit.repeat(64) } })
  const { peers } = await startSwarm(2, ['f=0'], [frozen('a'), frozen('b')])
  assert.notEqual(await peers[1]?.ended(), 0)
  assert.match(peers[1]?.errors ?? '', /trainer: \{"kind":"abort","reason":"DAEMON_OTHER_FROZEN_WEIGHTS/)
  assert.doesNotMatch(peers[1]?.errors ?? '', /"kind":"(?:end|train)"/)
})

test(`Ctrl-C within a round saves the swarm's last model, and says that it is not final`, async () => {
  const settings = [longDeadline, 'f=0', 'training.steps=5', 'saveEverySteps=0']
  const { peers, data } = await startSwarm(2, settings, [trainer(), trainer({ hangsAt: 2 })])
  const [founder] = peers
  await founder?.says(/trained step=2/)
  await peers[1]?.says(/"step":2/)
  founder?.kill('SIGINT')
  await founder?.ended()
  // The scripts add 0.1 and 0.2 in round 1. The founder's own model has another 0.1.
  const saved: Record<string, unknown> = await savedModel(data[0])
  assert.deepEqual([saved.step, Number(saved.a).toFixed(3)], ['1', '0.150'])
  assert.doesNotMatch(`${founder?.errors}`, /"kind":"end"/)
  assert.match(`${founder?.errors}`, /DAEMON_INTERRUPTED.* after round 1 of 5/)
})
