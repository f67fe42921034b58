/** What `study up` refuses at its start, while an operator is still watching. */

import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { parseGrid } from '../../../src/cli/study/queue.ts'
import {
  checkFounderFlags,
  checkLedger,
  checkStudyFlags,
  digestInputs,
  founderAddress,
  optionsOfRuns,
  type StudyUpFlags,
} from '../../../src/cli/study/up-options.ts'
import { check } from '../../../src/cli/swarm/check.ts'
import { Ledger } from '../../../src/privacy/ledger.ts'
import { planRun } from '../../../src/privacy/spending.ts'
import { parseSwarmFile } from '../../../src/settings/swarm-file/swarm-file.ts'
import { checkFeasible } from '../../../src/study/feasibility.ts'
import { formatStudyFile } from '../../../src/study/format-study-file.ts'
import { describeVaried } from '../../../src/study/run-settings.ts'
import { parseStudyFile } from '../../../src/study/study-file.ts'
import { makeTemporaryDirectory } from '../../../src/util/temporary-directory.ts'
import { acceptedStudy, keys } from './accepted-study.ts'

const study = acceptedStudy()
const flags: StudyUpFlags = {
  ...{ file: 'study.yaml', code: import.meta.dirname, trainer: 'python train.py', data: '/' },
  ...{ listen: [], announce: [], outsideProof: false, log: 'text' },
}

test('terms that no run could use are refused', () => {
  const check = (...changes: string[]) => checkFeasible(acceptedStudy(...changes), false)
  check('study.leaveOneOut.f=0', 'study.vary={f: [0, 1], agreement.rule: [average]}')
  assert.throws(() => check('agreement.rule=average'), /AGREEMENT_/)
  assert.throws(() => check('study.leaveOneOut.f=1'), /AGREEMENT_OUTSIDE_PROOF: Change study\.leaveOneOut/)
  assert.throws(
    () => check('study.vary={agreement.rule: [avarage]}'),
    /Change agreement\.rule under study\.vary/,
  )
  assert.throws(() => check('study.vary={training.steps: {min: -1, max: 9}}'), /training\.steps is -1/)
  const privacy = ['privacy.epsilon=1', 'agreement.rule=arc>caf>clamp']
  assert.throws(() => check(...privacy, 'study.leaveOneOut.f=0'), /study\.leaveOneOut.*not private/)
})

test('the examples in a new study file work once they are uncommented', () => {
  const text = formatStudyFile(study.settings, study.settings, { ...study.terms, vary: {} })
  const opened = parseStudyFile(text.replaceAll(/^ {2}# (until:|leaveOneOut:|vary:| {2})/gm, '  $1'))
  checkFeasible(opened, false)
  assert.deepEqual([opened.terms.leaveOneOut, opened.terms.vary.seed], [{ f: 0 }, [1, 2, 3]])
  assert.throws(() => parseSwarmFile(text), /medoid study up/)
})

test('options that would fail every run are refused', () => {
  for (const wrong of [
    { code: import.meta.filename },
    { dataset: 'missing.csv' },
    { budget: 3 },
    { threads: 100_000 },
  ])
    assert.throws(() => checkStudyFlags({ ...flags, ...wrong }, study), new RegExp(`--${Object.keys(wrong)}`))
  assert.throws(
    () => checkStudyFlags({ ...flags, budget: 3 }, acceptedStudy('privacy.epsilon=1')),
    /one ledger/,
  )
  for (const listen of [[], ['/ip4/127.0.0.1/tcp/0/ws']])
    assert.throws(() => checkFounderFlags({ ...flags, listen }), /fixed port/)
})

test('a site takes its runs only from the founder of the file', () => {
  const join = '/ip4/127.0.0.1/tcp/4001'
  assert.equal(founderAddress({ ...flags, join }, study), `${join}/p2p/${keys.Bern.peer}`)
  assert.throws(
    () => founderAddress({ ...flags, join: `${join}/p2p/${keys.Geneva.peer}` }, study),
    /study's founder/,
  )
})

test('a grid takes flat values, and each setting once', () => {
  assert.deepEqual(parseGrid(['config.lr=[1e-3, 0.1]', 'config.net="1"']), {
    'config.lr': [0.001, 0.1],
    'config.net': ['1'],
  })
  for (const set of [['seed=[]'], ['seed='], ['seed=[[1]]'], ['seed=.nan'], ['seed=1', 'seed=2']])
    assert.throws(() => parseGrid(set), /COMMAND_BAD_OPTION: --set/)
})

test('the choice to stream reaches the runs', () => {
  const passed = (stream: boolean) =>
    optionsOfRuns({ ...flags, stream }).filter((word) => /stream/.test(word))
  assert.deepEqual([passed(true), passed(false)], [['--stream'], ['--no-stream']])
})

test('--no-ledger reaches the runs, unless the study is private', () => {
  const given = { ...flags, ledger: false } as const
  checkStudyFlags(given, study)
  assert.deepEqual(optionsOfRuns(given), ['--trainer', flags.trainer, '--no-ledger'])
  assert.match(optionsOfRuns({ ...given, minCount: 20 }).join(' '), /--min-count 20/)
  assert.throws(
    () => checkStudyFlags({ ...given, budget: 3 }, acceptedStudy('privacy.epsilon=1')),
    /--no-ledger/,
  )
})

test('medoid check takes a study file or its draft, and finds what study up would refuse', async () => {
  await using folder = await makeTemporaryDirectory('study-')
  const file = join(folder.path, 'study.yaml')
  const outputOf = async (text: string) => {
    const lines: string[] = []
    await writeFile(file, text)
    await check({ file, outsideProof: false, json: false }, (line) => lines.push(line))
    return lines.join('\n')
  }
  assert.match(await outputOf(study.text.replace('policy: listed', 'policy: open')), /is a draft.*^proof/ms)
  const expired = acceptedStudy('privacy.epsilon=1', 'agreement.rule=arc>caf>clamp', 'study.until=2020-01-01')
  assert.match(await outputOf(expired.text), /--budget.*study\.until is 2020-01-01, which has passed/s)
  await assert.rejects(outputOf(study.text.replace(/^n: 4/m, 'n: 5')), /n is 5/)
  await assert.rejects(outputOf(acceptedStudy('study.leaveOneOut.f=1').text), /Change study\.leaveOneOut/)
})

test('an operator sees a default that lies outside its range', () => {
  assert.equal(
    describeVaried(study, 'config.lr', { min: 1, max: 2 }),
    'a number from 1 to 2, or its default 0.01',
  )
  assert.equal(describeVaried(study, 'config.lr', { min: 0, max: 2 }), 'a number from 0 to 2')
})

test('another spelling of a path is no new dataset', async () => {
  const inputsWith = (dataset: string) => digestInputs({ ...flags, dataset })
  assert.deepEqual(await inputsWith('.'), await inputsWith(process.cwd()))
  assert.notDeepEqual(await inputsWith('.'), await inputsWith(import.meta.filename))
})

test('a budget that contradicts a charged ledger is refused', async () => {
  await using folder = await makeTemporaryDirectory('study-')
  const path = join(folder.path, 'ledger')
  const checkBudget = (budget: number) => checkLedger({ ...flags, ledger: path, budget })
  await checkBudget(5)
  const ledger = await Ledger.create(path, { budget: 3 })
  await checkBudget(5)
  const run = planRun({ epsilon: 1, delta: 1e-5, sampling: 1, steps: 1, swarm: 'a', unit: 'sample' })
  assert.ok(await ledger.charge({ ...run, counts: [100] }, 1, 1))
  await checkBudget(3)
  await assert.rejects(checkBudget(5), { code: 'PRIVACY_BUDGET_FIXED' })
})
