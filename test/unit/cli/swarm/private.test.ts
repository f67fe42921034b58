/** From a draft of the facts to a checked private swarm: medoid data --draft, init --private, check and doctor. */
import assert from 'node:assert/strict'
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { checkPrivacy } from '../../../../src/cli/doctor/privacy.ts'
import { data } from '../../../../src/cli/models/data.ts'
import { check } from '../../../../src/cli/swarm/check.ts'
import { type InitFlags, init } from '../../../../src/cli/swarm/init.ts'
import { countParameters } from '../../../../src/cli/swarm/privacy-forecast.ts'
import { makeFirstModel } from '../../../../src/daemon/learner/first-model.ts'
import { readSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'
import { nodeTrainer } from '../../model/trainer/line-trainer.ts'

const root = await mkdtemp(join(tmpdir(), 'medoid-private-'))
after(() => rm(root, { recursive: true }))
process.env.MEDOID_LEDGERS = join(root, 'ledgers')
const at = (name: string) => join(root, name)

const dataset = at('a.csv')
const rowOf = (i: number) =>
  `p${i >> 1},${41.3 + (i % 40)},${i === 0 ? 'kuru' : i % 3 ? 'no' : '1: a'},${i % 2}`
await writeFile(
  dataset,
  ['patient,age.years,illness,ill', ...Array.from({ length: 120 }, (_, i) => rowOf(i))].join('\n'),
)

async function printed(run: (print: (line: string) => void) => Promise<unknown>): Promise<string> {
  const lines: string[] = []
  await run((line) => lines.push(line))
  return lines.join('\n')
}

const initPrivate = (name: string, flags: Partial<InitFlags> = {}) =>
  printed((print) => init({ file: at(name), data: at('founder'), set: [], private: true, ...flags }, print))
const checked = (name: string, more = {}) =>
  printed((print) => check({ file: at(name), outsideProof: false, json: false, ...more }, print))

const set = ['target=ill', 'group=patient', 'holdout=0']
const draft = await printed((print) => data({ path: dataset, set, draft: true, json: false }, print))
await writeFile(at('facts.yaml'), draft)
await initPrivate('table.yaml', { facts: at('facts.yaml'), records: 200 })

test('the draft says that it is not private, rounds its numbers, and has no rare category and no id', async () => {
  assert.match(draft, /^# THIS DRAFT IS NOT PRIVATE/)
  const { classes, scales, levels, group } = (await readSwarmFile(at('table.yaml'))).settings.data
  assert.deepEqual(
    { classes, scales, levels, group },
    {
      classes: ['0', '1'],
      scales: { 'age.years': [60, 10] },
      levels: { illness: ['1: a', 'no'] },
      group: 'patient',
    },
  )
})

test('init --private writes the rule, the momentum, the rounds, and a rate that suits the records', async () => {
  const { privacy, agreement, training } = (await readSwarmFile(at('table.yaml'))).settings
  assert.deepEqual(privacy, { epsilon: 3, delta: 1e-5, sampling: 0.1, clip: 1 })
  assert.match(agreement.rule, /^history/)
  const { momentum, steps, learningRate } = training
  // 0.05 q N / sigma, with sigma = 2.739.
  assert.deepEqual([momentum, steps, learningRate.kind, learningRate.rate], [0.6, 28, 'cosine', 0.365])
  await assert.rejects(initPrivate('b.yaml', { private: false, records: 5 }), { code: 'COMMAND_BAD_OPTION' })
  await assert.rejects(initPrivate('b.yaml', { set: ['agreement.protocol=learn'] }), {
    code: 'PRIVACY_UNSUPPORTED',
  })
  for (const facts of [dataset, at('absent.yaml'), at('table.yaml')])
    await assert.rejects(initPrivate('b.yaml', { facts }), { code: 'COMMAND_BAD_OPTION' })
})

test("the founder's records change neither the signed settings nor the first model", async () => {
  await writeFile(
    at('b.csv'),
    'patient,extra,age.years,illness,ill\nq,1,3,other,0\nr,2,4,kuru,1\ns,2,4,kuru,7',
  )
  const swarm = await readSwarmFile(at('table.yaml'))
  const options = { data: root, backend: 'cpu', signal: new AbortController().signal } as const
  const { settings } = await makeFirstModel(swarm, { ...options, dataset })
  assert.deepEqual((await makeFirstModel(swarm, { ...options, dataset: at('b.csv') })).settings, settings)
  assert.equal(await countParameters(swarm), settings.modelFile.parameters)
})

test('a file without facts is written with a note, and check refuses it', async () => {
  assert.match(
    await initPrivate('bare.yaml', { set: ['task.data=own', 'data.kind=table'] }),
    /must still state the columns/,
  )
  await assert.rejects(checked('bare.yaml'), { code: 'PRIVACY_NO_FACTS' })
})

test('check prints the noise ratio, and warns of a large one, of delta and of a rule that noise defeats', async () => {
  await initPrivate('mnist.yaml', { set: ['n=7', 'f=2', 'model=mlp:hidden=8'] })
  // 2.739 sqrt(6370 / 10) / (0.1 x 8571)
  assert.match(await checked('mnist.yaml'), /noise ratio 0\.08 for 6,370 parameters and 8,571 records/)
  assert.doesNotMatch(await checked('mnist.yaml'), /warning/)
  assert.match(await checked('mnist.yaml', { records: 2000 }), /warning +The noise ratio 0\.35 is above 0\.2/)
  assert.match(await checked('mnist.yaml', { records: 200_000 }), /warning +privacy\.delta is above/)
  assert.equal(JSON.parse(await checked('mnist.yaml', { json: true })).privacy.enoughRecords, 3458)
  await initPrivate('caf.yaml', { set: ['agreement.rule=arc>caf'] })
  assert.match(await checked('caf.yaml'), /warning +Under noise.*history/)
})

test("check names the model that it counts, and takes a script's sizes from the script", async () => {
  assert.match(await initPrivate('own.yaml', { script: true }), /^then .* --dataset PATH --trainer/m)
  const next = await initPrivate('script.yaml')
  assert.match(next, /next .*medoid.* rehearse --swarm .*\nthen .* up --swarm .*\n.*--budget.*\n.*--trainer/)
  assert.match(await checked('script.yaml'), /the model table:layers=0 on MNIST trains 7,850 .*--trainer/s)
  const script = fileURLToPath(new URL('../../model/trainer/private.ts', import.meta.url))
  const trainer = `"${process.execPath}" "${script}"`
  const { privacy } = JSON.parse(await checked('script.yaml', { trainer, json: true }))
  assert.deepEqual([privacy.model, privacy.parameters, privacy.records], ["the script's model", 2, 1000])
  // 2.739 sqrt(2 / 10) / (0.1 x 1000)
  assert.equal(privacy.noiseRatio.toFixed(3), '0.012')
  await assert.rejects(checked('script.yaml', { trainer: nodeTrainer(0) }), { code: 'PRIVACY_UNSUPPORTED' })
})

test("doctor counts patients, uses the member's epsilon and budget, and writes no ledger", async () => {
  const swarm = await readSwarmFile(at('table.yaml'))
  const examine = (flags: object) =>
    printed((print) =>
      checkPrivacy(
        swarm,
        { data: at('peer'), dataset, ...flags },
        { hasData: true, parameters: undefined, say: (verdict, text) => print(`${verdict} ${text}`) },
      ),
    )
  const text = await examine({ epsilon: 1 })
  assert.match(text, /ok epsilon 1, .* for each value of patient: 280 steps with noise 7\.05/)
  assert.match(text, /and 60 records.*\nwarning The noise ratio.*\nok 0\.00 of the budget of 1 /)
  await assert.rejects(examine({ budget: 2 }), /PRIVACY_OVER_BUDGET.*--epsilon 2\./)
  assert.ok(!(await readdir(root)).includes('ledgers'))
})

test("a founder that makes a patient's id a class cannot see from the start whether the member has that patient", async () => {
  for (const id of ['p7', 'absent']) {
    await initPrivate(`${id}.yaml`, {
      set: [
        'task.data=own',
        'data.kind=table',
        'data.target=patient',
        `data.classes=[${id}, x]`,
        'data.scales={ill: [0, 1]}',
      ],
    })
    const flags = { path: dataset, swarm: at(`${id}.yaml`), set: [], json: false }
    await assert.rejects(
      data(flags, () => {}),
      { code: 'DAEMON_UNFIT_DATA' },
    )
  }
})
