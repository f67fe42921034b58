/** A script's baseline and its personalised model get what the swarm's model gets: corrections, and local tensors. */
import assert from 'node:assert/strict'
import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { loadWeights } from '../../../src/client/load-weights.ts'
import type { Outcome } from '../../../src/daemon/baseline/outcome.ts'
import type { RehearsalReport } from '../../../src/lab/rehearsal/report.ts'
import { quoteWord } from '../../../src/util/shell-command.ts'
import { onLoopback } from '../../harness/medoid-process.ts'
import { MedoidProcess, temporaryDirectory } from './daemons.ts'

/**
 * Each round moves `x` and `head` halfway to the member's target. The right running variance is x², but training only
 * creeps towards it. The words after the file choose what else the script does.
 */
const script = `import * as medoid from '${new URL('../../../src/client.ts', import.meta.url)}'
const has = (word) => process.argv.includes(word)
const rows = Array.from({ length: 20 }, (_, i) => [10 * medoid.member + (i % 2) - 0.5])
const { mean } = await medoid.commonStatistics(rows)
const target = 10.1 * medoid.member
const start = medoid.phase === 'swarm' ? 0.3 : 77
const model = { x: Float32Array.of(start), head: Float32Array.of(0.3), running_var: Float32Array.of(1) }
let evaluations = 0
function measure() {
  const [x, head, variance] = Object.values(model).map(([value]) => value)
  const loss = Math.abs(x - target) + Math.abs(head - target)
  return { ...(has('rewards') && { reward: -loss }), samples: 1000, loss, x, head, variance, mean: mean[0], evaluations }
}
const evaluate = () => ((evaluations += Number(swarm.round > 0 && swarm.round < swarm.rounds)), measure())
const swarm = await medoid.join(model, { evaluate, validate: measure, local: has('local') ? ['head'] : [] })
while (await swarm.receive()) {
  if (has('leaves') && medoid.phase !== 'swarm' && swarm.round === 3 && !swarm.isMeasuring) break
  if (swarm.isMeasuring) model.running_var[0] = model.x[0] ** 2
  else if (has('explodes') && medoid.phase === 'own') model.x[0] *= 1e25
  else {
    for (const tensor of [model.x, model.head]) tensor[0] = (tensor[0] + target) / 2
    model.running_var[0] += 0.01 * (model.x[0] ** 2 - model.running_var[0])
  }
  await swarm.send({ samples: 20 })
}
await swarm.leave()
`

async function prepare(members: number, measuringRound?: boolean) {
  const directory = await temporaryDirectory()
  await writeFile(join(directory, 'train.mjs'), script)
  const medoid = (...words: string[]) => new MedoidProcess(directory, ...words)
  const settings = [
    `n=${members}`,
    'f=0',
    'training.steps=8',
    'agreement.serverOptimiser=none',
    'evaluation.everySteps=2',
    ...(measuringRound === undefined ? [] : [`agreement.measuringRound=${measuringRound}`]),
  ]
  await medoid('init', 'swarm.yaml', '--script', ...settings.map((one) => `--set=${one}`)).succeeds()
  const trainer = (words: string) => `--trainer=${quoteWord(process.execPath)} train.mjs ${words}`
  const rehearse = async (words: string) => {
    await medoid('rehearse', '--swarm=swarm.yaml', trainer(words), '--no-page', '--report=r.json').succeeds()
    const { peers }: RehearsalReport = JSON.parse(await readFile(join(directory, 'r.json'), 'utf8'))
    return peers
  }
  return { directory, medoid, trainer, rehearse }
}

const assertClose = (found: number | undefined, right: number) =>
  assert.ok(Math.abs(Number(found) - right) < 1e-4 * Math.abs(right), `${found} is not ${right}`)

/** A number after `rounds` rounds, each of which has halved its distance to `target`. */
const after = (rounds: number, start: number, target: number) => target + (start - target) / 2 ** rounds

test('alone, a member gets the first model, the statistics, the evaluations and the measuring round of the swarm', async () => {
  const [, { verdict } = assert.fail()] = await (await prepare(2, true)).rehearse('')
  const [together, alone, own] = [verdict?.together, verdict?.alone, verdict?.own].map(
    (one) => one?.metrics ?? {},
  )
  // Seven rounds train from the swarm's first model, and the eighth measures.
  assertClose(alone?.x, after(7, 0.3, 20.2))
  assertClose(alone?.variance, after(7, 0.3, 20.2) ** 2)
  assertClose(own?.variance, Number(own?.x) ** 2)
  assert.deepEqual([together?.mean, alone?.mean, own?.mean], [15, 15, 15])
  assert.deepEqual([together?.evaluations, alone?.evaluations], [3, 3])
})

test('a script that leaves its loop early is measured in a new process', async () => {
  const [{ verdict } = assert.fail()] = await (await prepare(1, true)).rehearse('leaves')
  assertClose(verdict?.alone?.metrics?.variance, after(2, 0.3, 10.1) ** 2)
  assertClose(verdict?.own?.metrics?.variance, Number(verdict?.own?.metrics?.x) ** 2)
})

test('a swarm without a measuring round still measures them, unless its settings decline', async () => {
  const [{ verdict } = assert.fail()] = await (await prepare(1)).rehearse('')
  assertClose(verdict?.alone?.metrics?.variance, after(8, 0.3, 10.1) ** 2)
  const [{ verdict: declined } = assert.fail()] = await (await prepare(1, false)).rehearse('')
  assertClose(declined?.alone?.metrics?.variance, Number(declined?.together.metrics?.variance))
})

test('a fine-tuning that diverges costs neither the verdict nor the personalised model', async () => {
  const [{ verdict, ownModel } = assert.fail()] = await (await prepare(1, true)).rehearse('explodes')
  assert.equal(ownModel?.rounds, 0)
  assertClose(verdict?.alone?.metrics?.x, after(7, 0.3, 10.1))
})

test('a restart trains again only for what has changed, and no verdict describes a replaced model', async () => {
  const { directory, medoid, trainer } = await prepare(1, true)
  const up = async (words: string, ...flags: string[]) => {
    const peer = medoid('up', '--data=state', trainer(words), '--report=r.json', ...onLoopback, ...flags)
    await peer.succeeds()
    const outcome: Outcome = JSON.parse(await readFile(join(directory, 'r.json'), 'utf8'))
    return { ...outcome, hasTrained: /training alone, for|fine-tuning the global/.test(peer.errors) }
  }
  const first = await up('', '--swarm=swarm.yaml', '--metric=max:reward')
  assert.deepEqual([first.verdict?.judgement?.absent, first.hasTrained], ['reward', true])
  assert.equal((await up('')).hasTrained, false)

  const mended = await up('rewards')
  assert.deepEqual([mended.verdict?.judgement?.metric, mended.ownModel?.chosenBy], ['reward', 'max:reward'])

  assert.equal((await up('rewards', '--metric=max:rewrd')).hasTrained, false, 'a typo replaces nothing')

  const replaced = await up('rewards', '--personalise', '--metric=loss')
  assert.deepEqual([replaced.ownModel?.chosenBy, replaced.verdict?.own], ['min:loss', null])
  assert.equal((await up('rewards')).hasTrained, false)
})

test('the fine-tuning goes on from the local tensors of the swarm, and the personalised model has its own', async () => {
  const { directory, medoid, trainer } = await prepare(1, true)
  const up = (...words: string[]) =>
    medoid('up', '--data=state', trainer('local'), '--personalise', ...onLoopback, ...words)
  await up('--swarm=swarm.yaml', '--report=r.json').succeeds()
  const { fineTuning } = JSON.parse(await readFile(join(directory, 'r.json'), 'utf8'))
  assertClose(fineTuning.heldOut.together.metrics.head, after(7, 0.3, 10.1))

  const headOf = async (...names: string[]) => {
    const model = { x: new Float32Array(1), head: new Float32Array(1), running_var: new Float32Array(1) }
    await loadWeights(model, ...names.map((name) => join(directory, 'state', `${name}.safetensors`)))
    return model.head[0]
  }
  assertClose(await headOf('model', 'local'), after(7, 0.3, 10.1))
  assertClose(await headOf('own'), after(9, 0.3, 10.1))
  assertClose(await headOf('own', 'local'), after(9, 0.3, 10.1))

  for (const name of ['own', 'local']) await rm(join(directory, 'state', `${name}.safetensors`))
  const incomplete = up()
  await incomplete.succeeds()
  assert.match(incomplete.output, /^warning COMMAND_NO_LOCAL_TENSORS/m)
})
