/** `runDaemon` makes the baseline and the personalised model, as `medoid up` does. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { type DaemonOptions, type ResolvedSwarm, runDaemon } from '../../../src/index.ts'
import { quadraticLearner } from '../../../src/model/quadratic-learner.ts'
import { newSwarm } from '../../../src/settings/init/new-swarm.ts'
import { seededRandom } from '../../../src/util/prng.ts'
import { MedoidProcess, temporaryDirectory } from './daemons.ts'

type Site = Omit<DaemonOptions, 'origin'>

const listen = ['/ip4/127.0.0.1/tcp/0']

function runPair(swarm: ResolvedSwarm, founder: Site, joiner: Site) {
  const invitation = Promise.withResolvers<string>()
  return Promise.all([
    runDaemon({
      ...founder,
      origin: { kind: 'found', swarm },
      onRunning: (status) => invitation.resolve(status().addresses[0] ?? ''),
    }),
    invitation.promise.then((address) => runDaemon({ ...joiner, origin: { kind: 'join', address } })),
  ])
}

test('an embedded peer gets a verdict and a personalised model, and keeps both at a restart', async (t) => {
  const directory = await temporaryDirectory()
  const siteOf = async (name: string): Promise<Site> => {
    const random = seededRandom(1, name)
    const rows = Array.from({ length: 300 }, () => random.normal()).map(
      (x) => `${x},${x > 0 ? 'ill' : 'well'}`,
    )
    const dataset = join(directory, `${name}.csv`)
    await writeFile(dataset, ['x,outcome', ...rows].join('\n'))
    return { data: join(directory, name), dataset, listen, signal: t.signal }
  }
  const [first, second] = [await siteOf('first'), await siteOf('second')]
  const settings = ['n=2', 'f=0', 'model=table', 'task.data=own', 'data.target=outcome', 'training.steps=4']

  const [founder, joiner] = await runPair(newSwarm(settings), { ...first, baseline: false }, second)
  assert.deepEqual([founder.verdict, founder.ownModel], [undefined, undefined])
  assert.equal(existsSync(join(first.data, 'own.safetensors')), false)
  assert.equal(joiner.verdict?.together.accuracy, joiner.evaluation?.accuracy)
  assert.equal(joiner.ownModel?.path, join(second.data, 'own.safetensors'))

  const savedMs = async () => (await stat(join(second.data, 'own.safetensors'))).mtimeMs
  const before = await savedMs()
  const again = await runDaemon({ ...second, origin: { kind: 'resume' } })
  assert.equal(JSON.stringify(again.verdict), JSON.stringify(joiner.verdict))
  assert.equal(await savedMs(), before)

  const status = new MedoidProcess(directory, 'status', '--data', second.data)
  await status.succeeds()
  assert.match(status.output, /^verdict +The swarm/m)
})

/** Each site pulls the weight to its argument. */
const script = `import * as medoid from '${new URL('../../../src/client.ts', import.meta.url)}'
const model = { w: new Float32Array(1) }
const goal = Number(process.argv[2])
const measure = () => ({ samples: 100, loss: (model.w[0] - goal) ** 2 })
const swarm = await medoid.join(model, { evaluate: measure, validate: () => measure() })
while (await swarm.receive()) {
  model.w[0] += (goal - model.w[0]) / 2
  await swarm.send({ samples: 100 })
}`

test('an embedded script that validates gets a personalised model', async (t) => {
  const directory = await temporaryDirectory()
  const path = join(directory, 'train.mjs')
  await writeFile(path, script)
  const siteOf = (goal: number): Site => ({
    ...{ data: join(directory, `${goal}`), listen, signal: t.signal },
    trainer: `'${process.execPath}' '${path}' ${goal}`,
  })
  const swarm = newSwarm([
    'n=2',
    'f=0',
    'training.steps=4',
    'agreement.protocol=learn',
    'agreement.rule=average',
  ])

  const [founder, joiner] = await runPair(swarm, siteOf(0), { ...siteOf(10), personalise: true })
  assert.ok(Number(founder.verdict?.own?.loss) < Number(founder.verdict?.together.loss) / 10)
  assert.equal(joiner.verdict, undefined)
  assert.equal(joiner.fineTuning?.hasWon, true)
  for (const { ownModel } of [founder, joiner]) assert.ok(existsSync(ownModel?.path ?? ''))
})

test("a baseline is refused for a program's own learner", async () => {
  const learner = quadraticLearner({ center: Float32Array.of(1), schedule: { kind: 'constant', rate: 0.1 } })
  const options = { data: await temporaryDirectory(), origin: { kind: 'resume' }, learner } as const
  await assert.rejects(runDaemon({ ...options, baseline: true }), /learner and baseline/)
})
