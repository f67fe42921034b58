/** What a script has read, from its process to the table at every site. */
import assert from 'node:assert/strict'
import { readFile, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { scriptFacts } from '../../../../src/daemon/learner/script-facts.ts'
import { startTrainer } from '../../../../src/model/trainer/trainer.ts'
import { formatStudyCsv } from '../../../../src/results/dashboard/study/study-csv.ts'
import { newSwarm } from '../../../../src/settings/init/new-swarm.ts'
import { flagEqualModels } from '../../../../src/study/fidelity/script-flags.ts'
import { changedForEvaluation, readSiteRemarks } from '../../../../src/study/fidelity/site-remarks.ts'
import { addRuns } from '../../../../src/study/queue.ts'
import { readStudyResults } from '../../../../src/study/results/read-results.ts'
import { runPaths } from '../../../../src/study/study-directory.ts'
import { silentLog } from '../../../../src/util/log.ts'
import { temporaryFolder } from '../../cli/swarm/dry-up.ts'
import { withPython } from '../../model/trainer/line-trainer.ts'
import { acceptedStudy } from '../accepted-study.ts'
import { everybody, mockSites } from '../mock-sites.ts'
import { bonn, entryOf, rowOf } from '../results/sample-study.ts'

async function train(t: TestContext, statement: string) {
  const state = await temporaryFolder(t)
  const script = `
import medoid
from medoid import *
model = {"w": [0.0]}
with medoid.join(model) as swarm:
    while swarm.receive():
        ${statement}
        swarm.send()
`
  await writeFile(join(state, 'train.py'), script)
  const swarm = newSwarm(['seed=7', 'config={lr: 1, widths: [2, 3]}'])
  const run = { ...scriptFacts(swarm, { member: 1, name: 'a', dataset: undefined }, 'swarm'), state }
  const trainer = await startTrainer({ command: `python3 ${state}/train.py`, run, log: silentLog })
  t.after(() => trainer.abort())
  for (const step of [1, 2]) await trainer.descend({ step }, () => false)
  const [weight] = await trainer.parameters()
  await trainer.finish()
  return { weight, unread: trainer.usage.unread, warnings: `${trainer.warnings.all}` }
}

test('a script gets the seed and lists, and reports what it never reads', withPython, async (t) => {
  const reading = await train(t, 'if swarm.round == 2: model["w"][0] = medoid.seed * sum(config["widths"])')
  assert.deepEqual([reading.weight, reading.unread], [35, ['config.lr']])
  assert.doesNotMatch(reading.warnings, /seed/)
  const ignoring = await train(t, 'model["w"][0] += config["lr"]')
  assert.deepEqual(ignoring.unread, ['config.widths', 'seed'])
  assert.match(ignoring.warnings, /never read medoid\.seed/)
})

test('every site sees unread settings, other code and unfrozen code, but no text of a script', async (t) => {
  const sites = await mockSites(t, 'study.vary.seed=[1, 2]')
  await sites.start(['Bern', 'Geneva'])
  await sites.start(['Lugano'])
  await writeFile(join(sites.root, 'code', 'train.py'), 'older')
  await sites.start(['Zurich'])
  await addRuns(sites.data('Bern'), { grid: { seed: [2] } })
  await sites.admit(1)
  const scriptUsage = {
    unread: ['Meier', 'config.epochs', 'config.lr', 'seed'],
    hasTrained: true,
    isUnfrozen: true,
  }
  await writeFile(runPaths(sites.data('Zurich'), 1).report, JSON.stringify({ scriptUsage }))
  await writeFile(runPaths(sites.data('Geneva'), 1).report, '{"cut short')
  await sites.exit(everybody)

  for (const name of everybody) {
    const results = await sites.until(async () => {
      const found = await readStudyResults(sites.data(name))
      return found.runs[0]?.sites.every(({ state }) => state === 'finished') ? found : undefined
    })
    const texts = results.runs[0]?.flags.map(({ kind, text }) => `${kind}: ${text}`).join('\n')
    assert.match(`${texts}`, /^unread setting: the script at Zurich never read config\.lr, seed\.$/m)
    assert.match(`${texts}`, /^other code: the code at Zurich differs from that at Bern\.$/m)
    assert.match(`${texts}`, /^unfrozen code: the script at Zurich /m)
    assert.match(formatStudyCsv(results), /,Zurich,.*,config\.lr seed,true\r?$/m)
  }
  assert.doesNotMatch(await readFile(runPaths(sites.data('Bern'), 1).record, 'utf8'), /Meier|epochs/)
})

test('a site names only varied settings, whatever another one reports', () => {
  const row = rowOf(entryOf(1))
  const told = rowOf(entryOf(1, { sites: { [bonn]: { state: 'finished', unread: ['Meier'] } } }))
  assert.deepEqual(told.flags, row.flags)
})

test('equal weights under other values are flagged, unless a run only repeats or evaluates another', () => {
  const run = (number: number, lr: number, from?: number) =>
    rowOf(
      entryOf(number, {
        state: 'running',
        request: { set: { 'config.lr': lr }, ...(from && { from, evaluates: true }) },
      }),
    )
  const runs = [run(1, 0.1), run(2, 0.1), run(3, 0.5), run(4, 0.7), run(5, 0.9, 1)]
  const signed = runs.map((row) => ({ ...row, weights: row.number === 4 ? 'b' : 'a' }))
  assert.deepEqual(
    flagEqualModels(signed).flatMap(({ number, flags }) => flags.map(({ text }) => `${number}: ${text}`)),
    ['3: the weights equal those of run 1 bit for bit, so changing config.lr did not change the training.'],
  )
})

test('a script that has not trained must read only what an evaluation changes', async (t) => {
  const report = join(await temporaryFolder(t), 'report.json')
  await writeFile(
    report,
    JSON.stringify({ scriptUsage: { unread: ['config.lr', 'config.net'], hasTrained: false } }),
  )
  const set = { 'config.lr': 0.1 }
  const trained = entryOf(1, { request: { set } })
  const evaluated = entryOf(2, {
    request: { set: { ...set, 'config.net': 'large' }, from: 1, evaluates: true },
  })
  const remarksOn = (run: typeof trained) =>
    readSiteRemarks(acceptedStudy(), report, changedForEvaluation(run, [trained, evaluated]))
  assert.deepEqual([await remarksOn(trained), await remarksOn(evaluated)], [{}, { unread: ['config.net'] }])
})

test('only a missing report counts as one without remarks', async (t) => {
  const report = join(await temporaryFolder(t), 'report.json')
  assert.deepEqual(await readSiteRemarks(acceptedStudy(), report, []), {})
  await symlink(report, report)
  await assert.rejects(readSiteRemarks(acceptedStudy(), report, []), { code: 'STUDY_DAMAGED' })
})
