/** A script's labels and scores give its own user more figures, and reach nobody else. */
import assert from 'node:assert/strict'
import { readdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { readSiteCurve } from '../../../src/study/results/run-evidence.ts'
import { onLoopback } from '../../harness/medoid-process.ts'
import { initScriptFile, MedoidProcess, readReport, temporaryDirectory } from './daemons.ts'

/**
 * Of the 20 ill cases, 15 score 0.9 and 5 score 0.3. Of the 30 well ones, 20 score 0.1 and 10 score 0.6. So the ill case
 * ranks higher in 15 * 30 + 5 * 20 of 600 pairs, and 35 of 50 are right. Each score and loss has digits to search for.
 */
const script = `
import * as medoid from '${new URL('../../../src/client.ts', import.meta.url)}'
const groups = [[1, 15, 0.9], [1, 5, 0.3], [0, 20, 0.1], [0, 10, 0.6]]
const labels = groups.flatMap(([label, count]) => Array(count).fill(label))
const scores = groups.flatMap(([, count, score]) => Array(count).fill(score + 0.0123454321))
const losses = labels.map((_, i) => (i === 0 ? 0.7654345678 : 0))
const model = { weight: new Float32Array(1) }
const evaluate = () => ({ samples: 50, loss: 2, f1: 0.25, labels, scores, losses, classes: ['well', 'ill'] })
const swarm = await medoid.join(model, { evaluate })
while (await swarm.receive()) {
  model.weight[0] += 1
  await swarm.send({ samples: 50, labels, scores, losses })
}
`
const singleCase = /1234543|7654345/
const auc = 550 / 600

async function trainerFlags(text = script): Promise<string[]> {
  const file = join(await temporaryDirectory(), 'train.mjs')
  await writeFile(file, text)
  return ['--trainer', `'${process.execPath}' '${file}'`]
}

test('in a swarm that publishes its metrics', async (t) => {
  const directory = await temporaryDirectory()
  await initScriptFile(join(directory, 'swarm.yaml'), 'n=2', 'f=0', 'training.steps=3')
  const flags = [...(await trainerFlags()), '--publish-metrics', '--best', 'auc', '--baseline', '--no-page']
  const up = (data: string, ...origin: readonly string[]) => {
    const files = ['--data', data, '--report', join(data, 'report.json'), '--log-level', 'debug']
    return new MedoidProcess(directory, 'up', ...origin, ...files, ...flags, ...onLoopback)
  }
  const [own, other] = [join(directory, 'own'), join(directory, 'other')]
  const founder = up(own, '--swarm', 'swarm.yaml')
  const peers = [founder, up(other, ...(await founder.invitation()))]
  await Promise.all(peers.map((peer) => peer.succeeds()))
  const { peer, evaluation } = await readReport(own)

  await t.test("the site sees the computed figures, and the script's own metrics win", async () => {
    assert.deepEqual([evaluation?.accuracy, evaluation?.loss, evaluation?.metrics], [null, 2, { f1: 0.25 }])
    assert.deepEqual(evaluation?.computed, { accuracy: 0.7, auc, balancedAccuracy: (20 / 30 + 15 / 20) / 2 })
    assert.deepEqual(evaluation.byClass?.[1], {
      name: 'ill',
      samples: 20,
      recall: 0.75,
      precision: 0.6,
      f1: 2 / 3,
      auc,
    })
    assert.match(founder.output, /f1 0\.2500, loss 2\.000, accuracy 0\.7000, auc 0\.9167 on 50 test samples/)
    assert.equal(readSiteCurve(own, peer).at(-1)?.figures.auc, auc)
    assert.ok((await readdir(join(own, 'best-auc'))).includes('model.safetensors'))
  })

  await t.test("the other site gets only the script's own metrics", async () => {
    const { members } = await readReport(other)
    assert.deepEqual(members.find(({ self }) => !self)?.published, {
      step: 3,
      accuracy: null,
      loss: 2,
      samples: 50,
      fromScript: 'evaluation',
      metrics: { f1: 0.25 },
    })
    const { published } = JSON.parse(await readFile(join(other, 'journal.json'), 'utf8'))
    assert.deepEqual(published[peer].metrics, { f1: 0.25 })
  })

  await t.test("the site's own journal has the computed figures, for its model card", async () => {
    const { result } = JSON.parse(await readFile(join(own, 'journal.json'), 'utf8'))
    assert.deepEqual(result.metrics, { ...evaluation?.computed, loss: 2, f1: 0.25 })
  })

  await t.test('no file and no debug log holds a case', async () => {
    for (const { output, errors } of peers) assert.doesNotMatch(output + errors, singleCase)

    const entries = await readdir(own, { recursive: true, withFileTypes: true })
    const files = entries.filter((entry) => entry.isFile()).map((one) => join(one.parentPath, one.name))
    assert.ok(files.includes(join(own, 'medoid.log')))
    for (const file of files) {
      const text = await readFile(file, 'latin1')
      assert.ok(!singleCase.test(text) && !text.includes('logOdds'), file)
    }
  })
})

test("a rehearsal's table has the computed figures", async () => {
  const directory = await temporaryDirectory()
  await initScriptFile(join(directory, 'swarm.yaml'), 'n=1', 'f=0', 'training.steps=2')
  const rehearsal = new MedoidProcess(
    directory,
    'rehearse',
    '--swarm',
    'swarm.yaml',
    ...(await trainerFlags()),
  )
  const printed = await rehearsal.succeeds()
  assert.match(printed, /accuracy +loss +f1 +auc +balancedAccuracy/)
  assert.match(printed, /0\.7000 +2\.000 +0\.2500 +0\.9167 +0\.7083/)
})

test('a simulation has them too', async () => {
  const directory = await temporaryDirectory()
  await initScriptFile(join(directory, 'swarm.yaml'), 'n=2', 'f=0', 'training.steps=2')
  const [, trainer] = await trainerFlags(script.replace('loss: 2, f1: 0.25, ', ''))
  await writeFile(
    join(directory, 's.yaml'),
    JSON.stringify({ name: 's', swarm: 'swarm.yaml', trainer, attack: 'none' }),
  )
  await new MedoidProcess(directory, 'simulate', 's.yaml', '--no-page', '--out', 'out').succeeds()
  const { final } = JSON.parse(await readFile(join(directory, 'out/runs.jsonl'), 'utf8'))
  assert.deepEqual([final.accuracy, final.metrics.auc, final.bySite[0].accuracy], [0.7, auc, 0.7])
  assert.deepEqual(Object.keys(final.metrics).sort(), ['auc', 'balancedAccuracy', 'macroF1'])
})

for (const [fault, validate, warning] of [
  ['has no loss', '() => ({ val_loss: 1 })', /validate of the script returned no finite loss/],
  [
    'crashes',
    "() => { throw new Error('no such split') }",
    /There is no personalised model\. Correct.*no such split/s,
  ],
] as const)
  test(`a validate that ${fault} costs the personalised model, but not the verdict`, async () => {
    const directory = await temporaryDirectory()
    await initScriptFile(join(directory, 'swarm.yaml'), 'n=2', 'f=0', 'training.steps=2')
    const flags = await trainerFlags(script.replace('{ evaluate }', `{ evaluate, validate: ${validate} }`))
    const rehearsal = new MedoidProcess(
      directory,
      'rehearse',
      '--swarm',
      'swarm.yaml',
      '--report',
      'r.json',
      ...flags,
    )
    assert.match(await rehearsal.succeeds(), warning)
    const [{ verdict, ownModel }] = JSON.parse(await readFile(join(directory, 'r.json'), 'utf8')).peers
    assert.deepEqual([verdict.judgement.hasScores, ownModel], [true, null])
  })
