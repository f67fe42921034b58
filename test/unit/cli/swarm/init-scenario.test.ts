import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { init } from '../../../../src/cli/swarm/init.ts'
import { defineScenario } from '../../../../src/lab/scenarios/scenario.ts'
import { initScenario, initSettings } from '../../../../src/lab/sweeps/init-settings.ts'
import { readSwarmFile } from '../../../../src/settings/swarm-file/swarm-file.ts'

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
    () => initScenario(['task.data=own', 'weights=first.safetensors']),
    /COMMAND_BAD_OPTION: weights/,
  )
  assert.throws(() => initScenario([], 5000 as never), /must be an object, such as \{ records: 5000 \}/)
  assert.throws(() => initScenario([], { learn: 'krum' as never }), /must be mda or median/)
  assert.throws(() => initScenario([], { private: true } as never), /must be learn, script or records/)

  const { mock } = t.mock.method(process, 'emitWarning', () => {})
  initSettings(['name=mine', 'config.rate=1', 'synchrony.missLimit=5', 'n=5'])
  const named = mock.calls.map((call) => /setting (\S+):/.exec(`${call.arguments[0]}`)?.[1])
  assert.deepEqual(named, ['name', 'config', 'synchrony'])
})

test('a copy of the result has whole sections', () => {
  for (const call of [initScenario, initSettings]) {
    const { task, evaluation } = { ...call(['task.split=dirichlet', 'evaluation.everySteps=2']) }
    assert.deepEqual([task, evaluation?.everySteps], [{ split: 'dirichlet' }, 2])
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

test('the fields have the defences against equivocation and for restarts', () => {
  const { agreement, synchrony } = initScenario([], { learn: 'mda', script: true })
  assert.deepEqual([agreement.boundedTraffic, synchrony.timetable], [true, true])
})
