/** `--personalise` makes a personalised model without a baseline. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import type { Outcome } from '../../../src/daemon/baseline/outcome.ts'
import type { RehearsalReport } from '../../../src/lab/rehearsal/report.ts'
import { readTensorFile } from '../../../src/model/files/model-file.ts'
import type { DaemonReport } from '../../../src/results/status/status.ts'
import { quoteWord } from '../../../src/util/shell-command.ts'
import { onLoopback } from '../../harness/medoid-process.ts'
import { MedoidProcess, startSwarm, temporaryDirectory } from './daemons.ts'

const script = [process.execPath, join(import.meta.dirname, 'member-script.ts')].map(quoteWord).join(' ')
const averaging = ['f=0', 'agreement.rule=average', 'agreement.modelRule=average', 'training.momentum=0']

const readOutcome = async (data: string): Promise<DaemonReport & Outcome> =>
  JSON.parse(await readFile(join(data, 'report.json'), 'utf8'))
const savedIn = async (data: string, name: string) =>
  (await readTensorFile(join(data, name))).tensors[0]?.values[0]
const phasesIn = (log: string) =>
  Array.from(log.matchAll(/trained in the phase (\w+)/g), ([, phase]) => phase)

test('a script fine-tunes for a quarter of the rounds, and keeps the best blend', async () => {
  const trainer = (data: string, validation: string) => [
    ...['--dataset', data, '--trainer', `${script} ${validation}`, '--personalise'],
  ]
  // Each round halves the distance to the data. So the swarm ends at 255, on its way from 0 to the mean of 256.
  const { directory, peers, data } = await startSwarm(
    4,
    [...averaging, 'training.steps=8'],
    [trainer('55', '55 100'), trainer('260', '300 10'), trainer('354', ''), trainer('355', '355 0')],
  )
  for (const peer of peers) await peer.succeeds()
  const [far = '', near = '', unvalidated = '', uncounted = ''] = data
  const logs = await Promise.all(data.map((path) => readFile(join(path, 'medoid.log'), 'utf8')))
  assert.deepEqual(logs.map(phasesIn), [['own', 'own'], ['own', 'own'], [], ['own', 'own']])

  const { verdict, ownModel, fineTuning } = await readOutcome(far)
  assert.deepEqual([verdict, ownModel?.rounds, fineTuning?.hasWon], [undefined, 2, true])
  assert.deepEqual(
    [await savedIn(far, 'own.safetensors'), await savedIn(far, 'model.safetensors')],
    [105, 255],
  )
  assert.match(peers[0]?.output ?? '', /^On the held-out samples of this member, fine-tuning beat/m)

  // Among ten samples, 41.25 at the fine-tuned 258.75 is too small a gain over 45. A quarter of the way there is not.
  const kept = (await readOutcome(near)).fineTuning
  assert.deepEqual([kept?.heldOut.together.loss, kept?.heldOut.best.loss], [45, 44.0625])
  assert.equal(await savedIn(near, 'own.safetensors'), 255.9375)
  assert.equal(await savedIn(uncounted, 'own.safetensors'), 330)

  assert.match(peers[2]?.output ?? '', /^warning COMMAND_NO_VALIDATION: --personalise has no effect/m)
  assert.match(logs[2] ?? '', /COMMAND_NO_VALIDATION: --personalise has no effect/)
  assert.ok(!existsSync(join(unvalidated, 'own.safetensors')))

  const again = async (state: string, validation: string, ...flags: string[]) => {
    const words = [
      '--data',
      state,
      '--trainer',
      `${script} ${validation}`,
      '--report',
      join(state, 'report.json'),
    ]
    const peer = new MedoidProcess(directory, 'up', ...words, ...onLoopback, ...flags)
    await peer.succeeds()
    return { phases: phasesIn(peer.errors), ...(await readOutcome(state)) }
  }
  const mended = await again(unvalidated, '355 100')
  assert.deepEqual(mended.phases, ['own', 'own'], 'the option is remembered')
  assert.equal(await savedIn(unvalidated, 'own.safetensors'), 329.25)

  const repeated = await again(far, '55 100')
  assert.deepEqual([repeated.phases, repeated.ownModel, repeated.fineTuning], [[], ownModel, fineTuning])

  const compared = await again(far, '55 100', '--baseline')
  assert.deepEqual([compared.ownModel?.from, compared.fineTuning], ['first', undefined])
  assert.equal(compared.verdict?.alone?.metrics?.x, 55 * (1 - 2 ** -8))

  const named = await again(far, '55 100', '--metric', 'min:x')
  assert.deepEqual(
    [named.verdict?.judgement?.metric, named.verdict?.judgement?.together?.gain],
    ['x', 55 * (1 - 2 ** -8) - 255],
  )
  assert.match(named.warnings?.at(-1)?.message ?? '', /--metric has no effect, because validate returns no x/)
  assert.deepEqual(
    (await again(far, '55 100')).phases,
    [],
    'the metric is remembered, and nothing is repeated',
  )
})

/** Writes a site whose patients are ill if x has the sign of `sign`. */
async function writeSite(path: string, rows: number, sign: number): Promise<void> {
  const table = (length: number) => {
    const xs = Array.from({ length }, (_, i) => (i % 2 === 0 ? 1 : -1) * (1 + i / length))
    return ['x,y', ...xs.map((x) => `${x},${x * sign > 0 ? 'ill' : 'well'}`)].join('\n')
  }
  await mkdir(path)
  await writeFile(join(path, 'train.csv'), table(rows))
  await writeFile(join(path, 'test.csv'), table(20))
}

test('a rehearsal fine-tunes a built-in model for the site that the swarm gets wrong', async () => {
  const directory = await temporaryDirectory()
  await writeSite(join(directory, 'large'), 400, 1)
  await writeSite(join(directory, 'small'), 100, -1)
  const settings = ['n=2', 'f=0', 'task.data=own', 'data.kind=table', 'data.target=y', 'model=table:hidden=8']
  const medoid = (...words: string[]) => new MedoidProcess(directory, ...words)
  const set = [...settings, 'training.steps=16', 'training.weightPrior=0'].map(
    (setting) => `--set=${setting}`,
  )
  await medoid('init', 'swarm.yaml', ...set).succeeds()
  const rehearse = [
    'rehearse',
    '--swarm=swarm.yaml',
    '--dataset=large',
    '--dataset=small',
    '--no-page',
    '--personalise',
  ]

  for (const other of ['--no-own', '--baseline']) {
    const refused = medoid(...rehearse, other)
    assert.equal(await refused.ended(), 2)
    assert.match(refused.errors, new RegExp(`^COMMAND_CONFLICT.*--personalise and ${other}`))
  }

  await medoid(...rehearse, '--report=r.json', '--out=models', '--backend=cpu').succeeds()
  const { peers }: RehearsalReport = JSON.parse(await readFile(join(directory, 'r.json'), 'utf8'))
  assert.deepEqual(
    peers.map(({ verdict, fineTuning }) => [
      verdict,
      fineTuning?.test?.together.accuracy,
      fineTuning?.test?.own.accuracy,
    ]),
    [
      [null, 1, 1],
      [null, 0, 1],
    ],
  )
  const evaluated = await medoid('evaluate', 'models/peer-2', 'small', '--own', '--json').succeeds()
  assert.equal(JSON.parse(evaluated).accuracy, 1)
})
