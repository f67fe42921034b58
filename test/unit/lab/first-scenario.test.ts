/** The advice that a new user's first scenario gets. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parse } from 'yaml'
import { sparseCurveNotes } from '../../../src/lab/report/pictures.ts'
import { runArm } from '../../../src/lab/runs/run-arm.ts'
import { defineScenario, type ScenarioInput } from '../../../src/lab/scenarios/scenario.ts'

const scenarioWith = (fields: Partial<ScenarioInput>) =>
  defineScenario({
    defaults: 'plain',
    name: 'first',
    n: 5,
    f: 1,
    attack: 'reverse:scale=2',
    task: { data: 'quadratic', dimension: 3 },
    training: { steps: 6 },
    ...fields,
  })

const run = (fields: Partial<ScenarioInput>) =>
  Promise.all(scenarioWith(fields).arms.map(({ settings }) => runArm(settings)))

test('the refusal of plain averaging names an arm that runs it under attack', async () => {
  for (const protocol of ['learn', 'local-steps', 'aggregathor']) {
    const [refused] = await run({ agreement: { protocol, rule: 'average' } })
    const [reason = '', arm = ''] = `${refused?.sentence}`.slice(0, -1).split('in arms: ')
    assert.doesNotMatch(reason, /Add members/)
    assert.match(arm, /f: 0, byzantine: 1/)
    const [advised] = await run({ agreement: { protocol }, arms: [parse(arm)] })
    assert.partialDeepStrictEqual(advised, { outcome: 'done', attackers: [{ forged: 6 }] })
  }
})

test('a short scenario is told how to get more points, unless it chose its interval', () => {
  const notesOf = (fields: Partial<ScenarioInput>) => sparseCurveNotes(scenarioWith(fields)).join()
  assert.match(notesOf({ training: { steps: 40 } }), /evaluation: \{ everySteps: 2 \}/)
  assert.equal(notesOf({ training: { steps: 200 } }), '')
  assert.equal(notesOf({ evaluation: { everySteps: 0 } }), '')
})
