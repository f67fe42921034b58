/** What `study up` refuses at its start, while an operator is still watching. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkFeasible } from '../../src/commands/study/feasibility.ts'
import { parseGrid } from '../../src/commands/study/queue.ts'
import {
  checkFounderFlags,
  checkStudyFlags,
  founderAddress,
  type StudyUpFlags,
} from '../../src/commands/study/up-options.ts'
import { parseSwarmFile } from '../../src/daemon/swarm/swarm-file.ts'
import { formatStudyFile } from '../../src/study/format-study-file.ts'
import { parseStudyFile } from '../../src/study/study-file.ts'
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
  const text = formatStudyFile(study.settings, { ...study.terms, vary: {} }, [])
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
