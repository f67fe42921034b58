/** Settings without an effect, and lists, from `init` to the table of a study. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { parseGrid } from '../../../../src/cli/study/queue.ts'
import { check } from '../../../../src/cli/swarm/check.ts'
import { init } from '../../../../src/cli/swarm/init.ts'
import { initStudy } from '../../../../src/cli/swarm/init-study.ts'
import { formatStudyCsv } from '../../../../src/results/dashboard/study/study-csv.ts'
import { checkFeasible, idleStudyWarnings } from '../../../../src/study/feasibility.ts'
import { planBatch } from '../../../../src/study/queue.ts'
import { compareRun } from '../../../../src/study/results/compare-run.ts'
import { settingsOfRun } from '../../../../src/study/run-settings.ts'
import type { Study } from '../../../../src/study/study-file.ts'
import { temporaryFolder } from '../../cli/swarm/dry-up.ts'
import { acceptedStudy } from '../accepted-study.ts'
import { resultsOf } from '../results/sample-study.ts'

async function commands(t: TestContext) {
  const data = await temporaryFolder(t)
  const file = join(data, 'file.yaml')
  const outputOf = async (command: (print: (line: string) => void) => Promise<void>) => {
    const lines: string[] = []
    await command((line) => lines.push(line))
    return lines.join('\n')
  }
  return {
    file,
    script: (...set: string[]) => outputOf((print) => init({ file, data, set, script: true }, print)),
    study: (vary: string, ...set: string[]) =>
      outputOf((print) => initStudy({ file, data, set, study: true, vary: [vary] }, print)),
    check: () => outputOf((print) => check({ file, outsideProof: true, json: false }, print)),
  }
}

const plan = (study: Study, ...set: string[]) =>
  planBatch({ study, runs: [] }, { grid: parseGrid(set) }, false)
const rowsOf = (study: Study, ...set: string[]) =>
  plan(study, ...set).map((run) => compareRun({ study, runs: [], isRunning: true }, run, undefined))

test('init and check name the settings that a script ignores, and the protocol that it runs', async (t) => {
  const { script, check } = await commands(t)
  const set = ['training.learningRate.rate=0.1', 'training.batch=64', 'agreement.rounds=3']
  assert.equal((await script(...set)).match(/^warning +SWARM_NO_EFFECT/gm)?.length, 3)
  const output = await check()
  assert.match(output, /^warning .*training\.learningRate\.rate has no effect.*config\.lr/m)
  assert.match(output, /^warning .*agreement\.rounds has no effect.*protocol learn/m)
  assert.match(output, /^protocol +local-steps:local=1,/m)
})

test('the warning about training.momentum names what to set instead', async (t) => {
  const { study } = await commands(t)
  assert.match(
    await study('training.momentum=[0, 0.5]'),
    /because training\.scriptMomentum replaces it\. Use that/,
  )
})

for (const set of [[], ['f=0'], ['n=71'], ['privacy.epsilon=3'], ['agreement.protocol=learn']])
  test(`what init writes for a script gets no warning: ${set}`, async (t) => {
    const { script, check } = await commands(t)
    assert.doesNotMatch(`${await script(...set)}${await check()}`, /NO_EFFECT/)
  })

test('init refuses to vary a setting among invalid values', async (t) => {
  const { study, file } = await commands(t)
  const mistakes = [
    ['training.learningRate=[0.1, 1]', /config\.lr/],
    ['seed=[1, -2]', /seed is -2/],
    ['agreement.rule=[avarage]', /GAR_/],
  ] as const
  for (const [vary, refusal] of mistakes) await assert.rejects(study(vary), refusal)
  assert.ok(!existsSync(file))
  assert.doesNotMatch(await study('seed=[1, 2]'), /^warning/m)
})

test('a varied setting without effect gets warnings and flags', async (t) => {
  const { study, check } = await commands(t)
  const warning = /^warning +SWARM_NO_EFFECT: Varying training\.learningRate\.rate.*config\.lr/m
  assert.match(await study('training.learningRate.rate={min: 0.1, max: 1}'), warning)
  assert.match(await check(), warning)
  const old = acceptedStudy('edition=2', 'study.vary={training.batch: [8, 16]}', 'evaluation.samples=5')
  assert.match(`${idleStudyWarnings(old)}`, /evaluation\.samples has no effect/)
  assert.deepEqual(
    rowsOf(old, 'training.batch=[8, 16]').map(({ flags }) => flags.map(({ kind }) => kind)),
    [['no effect'], ['no effect']],
  )
})

test('a setting that other varied settings give an effect is flagged only in the runs without it', () => {
  const learn = 'agreement.protocol: [learn], agreement.profile: [proven]'
  const withVaried = (vary: string) => acceptedStudy('lookupTables=none', `study.vary={${vary}}`)
  assert.deepEqual(checkFeasible(withVaried(`agreement.halvings: [1, 2], ${learn}`), false), [])
  assert.match(
    `${checkFeasible(withVaried('agreement.halvings: [1, 2], agreement.protocol: [learn]'), false)}`,
    /Varying agreement\.halvings/,
  )
  const study = withVaried('f: [0, 1], agreement.commitReveal: [true, false]')
  const both = 'agreement.commitReveal=[true, false]'
  assert.deepEqual(
    rowsOf(study, 'f=[0, 1]', both).map(({ flags }) => flags.length),
    [1, 1, 0, 0],
  )
})

test('a list is one value only within a list, and reaches the run and the CSV whole', () => {
  const withList = (vary: string) => acceptedStudy('config.widths=[64, 32]', `study.vary={${vary}}`)
  const study = withList('config.widths: [[16], [8, 8], []], config.lr: [0.1, 1]')
  const grid = 'config.widths=[[8, 8], [], [64, 32]]'
  assert.deepEqual(
    plan(study, grid).map((run) => settingsOfRun(study, run).config?.widths),
    [[8, 8], [], [64, 32]],
  )
  assert.match(formatStudyCsv(resultsOf(...rowsOf(study, grid))), /^1,queued,,,"\[8,8\]",0\.01,/m)
  assert.equal(plan(study, 'config.lr=[0.1, 1]').length, 2)

  assert.throws(() => plan(study, 'config.widths=[8, 8]'), /only lists.*\[\[1, 2\]\]/)
  assert.throws(() => plan(study, 'config.widths=[[8]]'), /allows \[16\] or \[8,8\] or \[\]/)
  assert.throws(() => plan(study, 'config.lr=[[0.1, 1]]'), /STUDY_OUTSIDE/)
  for (const text of ['config.widths=[[16], 8]', 'config.widths=[]', 'config.widths=[[[16]]]'])
    assert.throws(() => plan(study, text), /COMMAND_BAD_OPTION/)
  for (const vary of ['config.widths: [64, 32]', 'config.widths: {min: 1, max: 2}', 'config.lr: [[1]]'])
    assert.throws(() => withList(vary), /under study\.vary/)
})
