import assert from 'node:assert/strict'
import { test } from 'node:test'
import { resolveUncheckedSwarm } from '../../../src/settings/swarm-file/resolve-swarm.ts'
import { acceptRun } from '../../../src/study/acceptance.ts'
import { checkFeasible } from '../../../src/study/feasibility.ts'
import type { StudyRun } from '../../../src/study/history.ts'
import { planBatch, type RunBatch } from '../../../src/study/queue.ts'
import { settingsOfRun } from '../../../src/study/run-settings.ts'
import { acceptedStudy, keys, signedDescription } from './accepted-study.ts'

const terms = [
  'study.evaluations=true',
  'study.leaveOneOut.f=0',
  'study.vary={config.lr: [1], config.net: [large], training.steps: [7]}',
]
const study = acceptedStudy(...terms)
const set = { 'config.net': 'large', 'training.steps': 7 }
const runs: StudyRun[] = [
  { number: 1, request: { set }, state: 'finished', sites: { [keys.Bern.peer]: { state: 'finished' } } },
  { number: 2, request: { set }, state: 'failed', sites: {} },
  { number: 3, request: { set, from: 1, evaluates: true }, state: 'finished', sites: {} },
]

const plan = (batch: Partial<RunBatch>, of = study) =>
  planBatch({ study: of, runs }, { grid: {}, ...batch }, false)

test('an evaluation has the settings of its run and those of --set, and no rounds', () => {
  const [run = assert.fail()] = plan({ evaluate: 1, grid: { 'config.lr': [1] } })
  const { config, training, studyRun } = settingsOfRun(study, run)
  assert.deepEqual([config?.net, config?.lr, training.steps, studyRun?.scriptSteps], ['large', 1, 0, 7])
})

test('a run with the default number of rounds can be evaluated, and so can a fold of a study that varies f', () => {
  const varied = acceptedStudy(...terms, 'study.vary={training.steps: [7], f: [0, 1]}')
  for (const request of [{ set: {} }, { set: { 'training.steps': 7 }, leftOut: keys.Lugano.peer }]) {
    const source: StudyRun = { number: 1, request, state: 'queued', sites: {} }
    const [run] = planBatch({ study: varied, runs: [source] }, { grid: {}, evaluate: 1 }, false)
    assert.deepEqual(run?.request, { set: request.set, from: 1, evaluates: true })
  }
})

test('an evaluation needs a final model, settings that matter, and the consent of the study file', () => {
  assert.throws(() => plan({ evaluate: 2 }), /Run 2 has no final model to evaluate \(failed\)/)
  assert.throws(() => plan({ evaluate: 3 }), /Run 3 only evaluates the model of run 1/)
  assert.throws(() => plan({ from: 3 }), /Run 3 only evaluates the model of run 1/)
  assert.throws(
    () => plan({ evaluate: 1, grid: { 'training.steps': [7] } }),
    /training\.steps would have no effect/,
  )
  assert.throws(() => plan({ evaluate: 1 }, acceptedStudy(...terms.slice(1))), /lacks study\.evaluations/)
})

test('a private study has no evaluations', () => {
  const secret = acceptedStudy('study.evaluations=true', 'privacy.epsilon=8', 'agreement.rule=history>clamp')
  const run = { number: 2, request: { set: {}, from: 1, evaluates: true } } as const
  assert.throws(() => checkFeasible(secret, true), /SWARM_BAD_VALUE.*study\.evaluations/)
  assert.throws(() => settingsOfRun(secret, run), /STUDY_OUTSIDE.*private/)
})

test('a site refuses an evaluation whose signed settings have rounds', () => {
  const [run = assert.fail()] = plan({ evaluate: 1 })
  const offer = (...forged: string[]) => {
    const description = signedDescription(settingsOfRun(study, run), 'weights=model.safetensors', ...forged)
    return acceptRun(study, { ...run, document: { description, founder: keys.Bern.peer } }, { runs, now: 0 })
  }
  assert.doesNotThrow(() => offer())
  assert.throws(() => offer('training.steps=1'), /STUDY_OUTSIDE: training\.steps is 1/)
})

test('no other swarm has 0 rounds', () => {
  assert.throws(() => resolveUncheckedSwarm({ training: { steps: 0 } }), /training\.steps.*from 1 to/)
})

test('single folds are queued by the names or ids of their sites', () => {
  const folds = plan({ holdOut: ['Lugano', keys.Bern.peer, 'Bern'] })
  assert.deepEqual(
    folds.map(({ request }) => request.leftOut),
    [keys.Lugano.peer, keys.Bern.peer],
  )
  assert.throws(() => plan({ holdOut: ['Basel'] }), /--hold-out is "Basel".*Bern, Geneva, Lugano, Zurich/)
})
