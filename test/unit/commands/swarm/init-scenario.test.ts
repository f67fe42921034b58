import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { init } from '../../../../src/commands/swarm/init.ts'
import { initScenario, initSettings } from '../../../../src/commands/swarm/init-settings.ts'
import { defineScenario, type ScenarioInput } from '../../../../src/research/scenarios/scenario.ts'
import { readSwarmFile } from '../../../../src/swarm-file/swarm-file.ts'

test('a scenario gets the split, the seed and the evaluation that the user has set', () => {
  const set = ['task.split=dirichlet', 'task.alpha=0.1', 'seed=5', 'evaluation={everySteps: 7}']
  const [arm] = defineScenario({ name: 'skewed', ...initScenario(set) }).arms

  assert.partialDeepStrictEqual(arm?.settings, {
    task: { split: 'dirichlet', alpha: 0.1 },
    seed: 5,
    evaluation: { everySteps: 7 },
  })
  for (const field of ['task', 'seed', 'evaluation'])
    assert.ok(!(field in initScenario(['task.data=own'])), field)
})

test('a setting that scenarios lack is refused if it changes rounds, and otherwise gets a warning', (t) => {
  assert.throws(
    () => initScenario(['task.data=own', 'weights=first.safetensors'], {}),
    /COMMAND_BAD_OPTION: weights/,
  )
  assert.throws(() => initScenario([], { learn: 'krum' as never }), /must be mda or median/)
  assert.throws(() => initScenario([], { private: true } as never), /must be learn, script or records/)

  const { mock } = t.mock.method(process, 'emitWarning', () => {})
  initSettings(['name=mine', 'config.rate=1', 'synchrony.missLimit=5', 'n=5'])
  const named = mock.calls.map((call) => /setting (\S+):/.exec(`${call.arguments[0]}`)?.[1])
  assert.deepEqual(named, ['name', 'config', 'synchrony'])
})

test('with an object of options, a copy of the result has whole sections, as in 0.10.0', () => {
  for (const call of [initScenario, initSettings]) {
    const { task, evaluation, ...rest } = { ...call(['task.split=dirichlet', 'evaluation.everySteps=2'], {}) }
    assert.deepEqual([task, evaluation?.everySteps], [{ split: 'dirichlet' }, 2])
    assert.ok(!('task.split' in rest))
  }
})

test('a call in the form of 0.9.0 only warns of a setting that scenarios lack', (t) => {
  const { mock } = t.mock.method(process, 'emitWarning', () => {})
  const settings = ['membership.waitForAbsentMs=60000', 'limits.window=16', 'weights=first.safetensors']

  for (const call of [initScenario, initSettings])
    for (const setting of settings) {
      mock.resetCalls()
      const { arms } = defineScenario({ name: 'mine', ...call(['n=7', setting]) })
      assert.equal(arms[0]?.settings.n, 7)
      const named = mock.calls.map((call) => /setting (\S+):/.exec(`${call.arguments[0]}`)?.[1])
      assert.deepEqual(named, [setting.split('=')[0]])
    }
})

test('a spread keeps the values that a program has written before it, and nothing is lost in silence', (t) => {
  const { mock } = t.mock.method(process, 'emitWarning', () => {})
  const task = { data: './images', split: 'dirichlet', alpha: 0.1 } as const
  const [path, skew] = [initScenario(['task.data=./images']), initSettings(['task.split=dirichlet'])]
  const own = initScenario(['task.data=own', 'task.split=dirichlet'])
  const often = initScenario(['evaluation.everySteps=2'])
  const assigned = Object.assign(initScenario(['task.data=./images']), { task })

  const cases: [fields: Partial<ScenarioInput>, expected: object, warning?: RegExp][] = [
    // Programs of 0.9.0.
    [{ task, ...path }, { task }],
    [{ arms: [{ task, ...path }] }, { task }],
    [{ task, ...own }, { task }],
    [assigned, { task }],
    [{ task: { data: 'quadratic' }, ...skew }, { task: { data: 'quadratic' } }],
    [{ evaluation: { samples: 50 }, ...often }, { evaluation: { samples: 50, everySteps: 2 } }],
    [
      { ...skew, task: { data: 'a.csv' } },
      { task: { data: 'a.csv', split: 'iid' } },
      /ignores .* task.split/,
    ],
    // Programs of 0.10.0.
    [path, { task: { data: './images', split: 'iid' } }],
    [JSON.parse(JSON.stringify(skew)), { task: { split: 'dirichlet' } }],
    [{ ...own, task: { ...own.task, data: 'a.csv' } }, { task: { data: 'a.csv', split: 'dirichlet' } }],
    [{ task: { split: 'shards' }, ...skew }, { task: { split: 'dirichlet' } }, /sets task.split twice/],
  ]
  for (const [fields, expected, warning = /^$/] of cases) {
    mock.resetCalls()
    assert.partialDeepStrictEqual(defineScenario({ name: 'mine', ...fields }).arms[0]?.settings, expected)
    assert.match(mock.calls.map((call) => call.arguments[0]).join(), warning)
  }
})

for (const options of [{ learn: 'median' }, { script: true }, { learn: 'mda', script: true }] as const)
  test(`with ${JSON.stringify(options)}, a scenario has the settings of init's file`, async (t) => {
    const directory = await mkdtemp(join(tmpdir(), 'medoid-init-'))
    t.after(() => rm(directory, { recursive: true }))
    const file = join(directory, 'swarm.yaml')
    const set = options.script ? ['config={rate: 0.1, widths: [8, 4]}'] : []
    await init({ file, data: join(directory, 'founder'), set, ...options }, () => {})
    const { n, f, agreement, synchrony, training, config, lookupTables } = (await readSwarmFile(file))
      .settings

    const trainer = options.script && { trainer: 'node train.ts' }
    const { arms } = defineScenario({ name: 'same', ...initScenario(set, options), ...trainer })

    const { scriptMomentum: _, ...builtIn } = training
    const own = options.script ? { training, config, lookupTables } : { training: builtIn }
    assert.equal(arms.length, 1)
    const [{ boundedTraffic, ...unbounded }, { timetable, ...untimed }] = [agreement, synchrony]
    assert.partialDeepStrictEqual(arms[0]?.settings, {
      n,
      f,
      agreement: unbounded,
      synchrony: untimed,
      ...own,
    })
  })

test("the defaults for daemons' restarts and downloads are left out unless stated, so stored results still apply", () => {
  const valuesWith = (set: readonly string[]) => {
    const fields = initScenario(set, { learn: 'mda', script: true })
    const { settings } =
      defineScenario({ name: 'same', ...fields, trainer: 'node train.ts' }).arms[0] ?? assert.fail()
    return [settings.agreement.boundedTraffic, settings.synchrony.timetable]
  }
  assert.deepEqual(valuesWith([]), [undefined, undefined])
  assert.deepEqual(valuesWith(['agreement.boundedTraffic=true', 'synchrony.timetable=true']), [true, true])
})
