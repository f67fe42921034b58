import assert from 'node:assert/strict'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { RehearsalReport } from '../../../src/lab/rehearsal/report.ts'
import { initScriptFile, MedoidProcess, readReport, startSwarm, temporaryDirectory } from './daemons.ts'

const steps = 4
const settings = [
  'agreement.protocol=learn',
  `training.steps=${steps}`,
  'training.learningRate.rate=1',
  'synchrony.policy=reliable',
  'agreement.rule=trmean',
  'agreement.profile=proven',
]

test('four daemons learn over reliable broadcast, without a deadline, although one tells each half something else', async () => {
  const { peers, data } = await startSwarm(4, settings, [[], [], [], ['--attack', 'equivocate']])
  const honest = [0, 1, 2]
  for (const i of honest) await peers[i]?.succeeds()
  for (const {
    step,
    evaluation,
    gradient,
    model,
    unprovenRounds,
    outsideProof,
    faults,
    standing,
  } of await Promise.all(honest.map((i) => readReport(data[i] as string)))) {
    assert.equal(step, steps)
    assert.equal(outsideProof, false)
    assert.match(standing, /n = 4, f = 1, u = 0: proven/)
    assert.equal(unprovenRounds, 0)
    // ceil(log2 4) = 2 halvings by a factor of 1/2, and sqrt(h - 1) = sqrt(2) for the diameter: 3 exchanges, and 2.
    assert.deepEqual([gradient?.rounds, model?.rounds], [3, 2])
    for (const { late, factor } of [...(gradient?.exchanges ?? []), ...(model?.exchanges ?? [])])
      assert.deepEqual([late, factor], [0, 0.5])
    // Guessing gets 0.1 right.
    assert.ok((evaluation?.accuracy ?? 0) > 0.2, `accuracy ${evaluation?.accuracy}`)
    const codes = faults.map(({ code }) => code)
    assert.ok(codes.includes('MESH_EQUIVOCATION'))
    // A member that serves a copy of what the liar told it breaks no protocol.
    assert.ok(!codes.includes('PULL_BAD_FRAME'))
  }
})

const script = `import * as medoid from '${new URL('../../../src/client.ts', import.meta.url)}'
const weights = new Float32Array(1)
const swarm = await medoid.join({ weights })
while (await swarm.receive()) {
  weights[0] += medoid.member
  await swarm.send({ samples: 100 })
}`

test('in a rehearsal, an attacker that waits for the honest vectors still reaches the rule', async () => {
  const directory = await temporaryDirectory()
  await writeFile(join(directory, 'train.mjs'), script)
  await initScriptFile(join(directory, 'swarm.yaml'), 'synchrony.policy=reliable', 'training.steps=2')

  const trainer = ['--trainer', `'${process.execPath}' train.mjs`]
  const flags = ['--swarm', 'swarm.yaml', '--attack', 'ipm', '--report', 'report.json', '--no-page']
  await new MedoidProcess(directory, 'rehearse', ...trainer, ...flags).succeeds()

  const { peers }: RehearsalReport = JSON.parse(await readFile(join(directory, 'report.json'), 'utf8'))
  assert.partialDeepStrictEqual(peers.at(-1)?.attackCounts, { forged: 2, reachedRule: 2 })
})
