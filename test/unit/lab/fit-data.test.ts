/** Simulations refuse the data that `medoid up` refuses. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { Writable } from 'node:stream'
import { test } from 'node:test'
import { simulateScenario } from '../../../src/lab/sweeps/simulate.ts'
import { defineScenario, runArm, type ScenarioInput } from '../../../src/lab.ts'
import { Screen } from '../../../src/util/terminal/terminal.ts'
import { type Files, save } from '../data/saved-files.ts'

function table(column: string, cell: (row: number) => string | number): string {
  const rows = Array.from({ length: 120 }, (_, row) => `${cell(row)},${row / 4},${row % 2 ? 'ill' : 'well'}`)
  return [`${column},x,outcome`, ...rows].join('\n')
}

const plain = table('y', (row) => row % 7)
const visits = { 'a.csv': table('patient_id', (row) => row % 30) }
const data = { kind: 'table', target: 'outcome', holdout: 0.3 } as const

function scenarioWith(input: Partial<ScenarioInput>) {
  const small = {
    n: 2,
    f: 0,
    backend: 'cpu',
    model: 'table:hidden=2',
    training: { steps: 1, batch: 8 },
  } as const
  return defineScenario({ name: 'data', ...small, data, ...input })
}

const run = (input: Partial<ScenarioInput>) => runArm(scenarioWith(input).arms[0]?.settings ?? assert.fail())

test('a simulation refuses such data, whether it divides them or gives them to one member', async () => {
  const cases: [Files, RegExp][] = [
    [visits, /"patient_id" repeats its values/],
    [{ 'a.csv': table('split', (row) => `${['train', 'test', 'external'][row % 3]}`) }, /names neither/],
    [{ 'a.csv': table('y', (row) => (row === 5 ? -999 : row)) }, /"y" has -999/],
    [{ 'visits.csv': plain, 'blood_tests.csv': plain }, /unclear whether some files are test data/],
    [{ 'a.csv': `${plain}\ndose,weight,diagnosis\n1,2,ill` }, /second header/],
  ]
  const fit = await save({ 'a.csv': plain })
  for (const [files, message] of cases) {
    const path = await save(files)
    for (const task of [{ data: path }, { datasets: [fit, path] }])
      await assert.rejects(run({ task }), message)
  }

  const names = await save({ 'a.csv': table('last_name', (row) => `Meier ${row}`) })
  const listed = { task: { data: names }, data: { ...data, inputs: ['last_name', 'x'] } }
  await assert.rejects(run(listed), { code: 'SCENARIO_UNFIT_DATA', message: /seems to identify patients/ })
})

test('with data.group, the rows of patients are simulated', async () => {
  const result = await run({ task: { data: await save(visits) }, data: { ...data, group: 'patient_id' } })
  assert.equal(result.outcome, 'done')
})

test('a private simulation reports no epsilon for the rows of patients', async () => {
  const path = await save({
    'train.csv': visits['a.csv'],
    'test.csv': table('patient_id', (row) => 30 + row),
  })
  const privacy = { epsilon: 3, delta: 1e-5, sampling: 0.1, clip: 1 }
  const input = { task: { data: path }, agreement: { protocol: 'local-steps' }, privacy }
  await assert.rejects(run(input), /epsilon would hold for each row/)
})

test('a sweep refuses once, before it writes anything', async (t) => {
  const path = await save(visits)
  const file = {
    path: join(path, 'scenario.yaml'),
    source: '',
    scenario: scenarioWith({ task: { data: path } }),
  }
  const screen = new Screen(new Writable({ write: (_chunk, _encoding, done) => done() }))
  const out = join(await save({}), 'out')
  await assert.rejects(simulateScenario(file, { out }, { screen, signal: t.signal }), {
    code: 'SCENARIO_UNFIT_DATA',
  })
  assert.equal(existsSync(out), false)
})
